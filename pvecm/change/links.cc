#include "pvecm/change/links.h"

#include <algorithm>
#include <array>
#include <ostream>

#include "pvecm/change/observe.h"
#include "pvecm/network_options.h"
#include "totem/config/local_node.h"
#include "totem/config/networks.h"
#include "totem/core/text.h"

namespace pvecm {

namespace config = totem::config;
using config::ConfigEditor;
using reconfig::change::Stage;

namespace {

std::string ring_key(std::uint32_t position, std::uint8_t link) {
    return totem::text("nodelist.node.{}.ring{}_addr", position, link);
}

std::string interface_path(std::uint8_t link) { return totem::text("totem.interface.{}", link); }

// Lets the file use both address families if `address` is of the one that it excludes.
void allow_family(ConfigEditor& editor, config::IpVersion version, const std::string& address) {
    const auto numeric = config::IpAddress::parse(address);
    if (numeric && !choose_address({*numeric}, version)) {
        editor.set("totem.ip_version", numeric->is_v4() ? "ipv6-4" : "ipv4-6");
    }
}

std::string link_subject(Links::Verb verb, std::uint8_t link) {
    constexpr std::array kVerbs{"link add ", "link remove ", "link move ", "link priority "};
    return totem::text("{}{}", kVerbs.at(static_cast<std::size_t>(verb)), link);
}

std::string spare_port(const config::ClusterConfig& cluster, std::uint8_t link) {
    const auto* section = find_interface(cluster, link);
    return std::to_string((section != nullptr ? section->mcastport.value_or(5405) : 5405) + 2);
}

// What a reload from one text to the other would do.
ConfigReview review_step(Context& context, const std::string& before, const std::string& after) {
    const auto old =
        examine_for_cluster(candidate_of(context, before, "corosync.conf"), resolve_options());
    const auto next = candidate_of(context, after, "corosync.conf");
    ConfigReview review;
    if (old.config && next.loaded.config) {
        review.compared = true;
        review.comparison = compare_configs({*old.config, *old.resolved}, *next.loaded.config,
                                            next.facts, resolve_options(), {});
    }
    return review;
}

}  // namespace

Links::Links(Context& context, Verb verb, std::uint8_t link, bool force)
    : context_(context),
      verb_(verb),
      link_(link),
      spare_(static_cast<std::uint8_t>(reconfig::change::spare_link(totem::LinkId{link}))),
      interrupted_(StagedChange::was_interrupted(context, link_subject(verb, link))),
      change_(context, link_subject(verb, link)),
      options_{.request = {.force = force}} {}

Result<void> Links::run(const std::vector<std::string>& assignments,
                        std::optional<std::uint8_t> priority) {
    priority_ = priority;
    if (auto done = load(); !done) {
        return done;
    }
    auto done = verb_ == Verb::kAdd      ? plan_add(assignments)
                : verb_ == Verb::kRemove ? plan_remove()
                : verb_ == Verb::kMove   ? plan_move(assignments)
                                         : Result<void>{};
    set_priority(draft_->editor());
    done = done ? change_.plan(*draft_, options_) : done;
    done = done ? check_steps_are_live() : done;
    done = done ? change_.run() : done;
    if (done) {
        change_.finish();
    }
    return done;
}

Result<void> Links::load() {
    auto draft = ConfigChange::begin(context_);
    const auto view = context_.cluster.look();
    if (!draft || !view) {
        return std::unexpected{draft ? view.error().text : draft.error()};
    }
    draft_.emplace(std::move(*draft));
    config_ = draft_->config();
    nodes_ = nodes_of(context_, draft_->text());
    const auto self = std::ranges::find(nodes_, view->self, &config::ResolvedNode::id);
    if (self == nodes_.end() || config_.nodes_are_members) {
        return std::unexpected{
            "pvecm link needs a nodelist that totemd accepts: pvecm config check " +
            context_.shared_config_path};
    }
    own_position_ = self->pos;
    const bool exists = std::ranges::contains(config_.networks, link_);
    options_.request.written =
        interrupted_ && ((verb_ == Verb::kAdd && exists) || (verb_ == Verb::kRemove && !exists));
    if (!options_.request.written && exists == (verb_ == Verb::kAdd)) {
        return std::unexpected{
            totem::text("link {}{}", link_,
                        exists ? " exists already. pvecm link move changes its addresses"
                               : " does not exist. totemctl cfg -s lists the links")};
    }
    options_.stages[Stage::kOrigin] = draft_->text();
    // An id that is derived from an address would change with it.
    for (const config::ResolvedNode& node : nodes_) {
        if (config_.nodes[node.pos].nodeid == 0) {
            draft_->editor().set(totem::text("nodelist.node.{}.nodeid", node.pos),
                                 std::to_string(raw(node.id)));
        }
    }
    return {};
}

Result<void> Links::assign(const std::vector<std::string>& words, Addresses& addresses) {
    Addresses given;
    for (const std::string& word : words) {
        const auto equals = word.find('=');
        const std::string name = word.substr(0, equals);
        const auto [address, priority] =
            equals == std::string::npos ? LinkOption{} : parse_link(word.substr(equals + 1));
        if (address.empty()) {
            return std::unexpected{"'" + word + "' is not NODE=ADDRESS, such as " +
                                   label_of(nodes_.front()) + "=192.0.2.1"};
        }
        const auto node = std::ranges::find(nodes_, name, label_of);
        if (node == nodes_.end() || !given.emplace(node->pos, address).second) {
            return std::unexpected{"node '" + name +
                                   (node == nodes_.end()
                                        ? "' is not in the cluster; pvecm nodes lists them"
                                        : "' is given twice")};
        }
        if (priority && priority_.value_or(*priority) != *priority) {
            return std::unexpected{"'" + word +
                                   "' gives a second priority. A link has one, for all nodes"};
        }
        priority_ = priority ? priority : priority_;
        addresses[node->pos] = address;
    }
    return check_complete(addresses).and_then([&] { return leave_out_witnesses(addresses); });
}

bool Links::may_repeat_address(const config::NodeConfig& node) const {
    return node.witness && config_.totem.transport == config::Transport::kKnet;
}

// A witness that repeats an address is not on the link's network, so that cannot be tested.
Result<void> Links::leave_out_witnesses(const Addresses& addresses) {
    for (const config::ResolvedNode& node : nodes_) {
        const config::NodeConfig& entry = config_.nodes[node.pos];
        if (!may_repeat_address(entry) ||
            std::ranges::none_of(entry.addresses, [&](const auto& other) {
                return other.link != link_ && other.link != spare_ &&
                       other.text == addresses.at(node.pos);
            })) {
            continue;
        }
        if (node.pos == own_position_) {
            return std::unexpected{"this witness has no address of its own on link " +
                                   std::to_string(link_) +
                                   ", so it cannot test that link. Run the command on a node"};
        }
        options_.request.untested.push_back(node.id);
    }
    std::ranges::sort(options_.request.untested);
    return {};
}

Result<void> Links::check_complete(const Addresses& addresses) {
    for (const config::ResolvedNode& node : nodes_) {
        if (!addresses.contains(node.pos)) {
            return std::unexpected{"every node needs an address: " + label_of(node) +
                                   "=ADDRESS is missing"};
        }
    }
    const auto own = config::IpAddress::parse(addresses.at(own_position_));
    if (own && !options_.request.force &&
        !is_local_address(context_.host.facts_for(config_), *own)) {
        return std::unexpected{"cannot use IP '" + addresses.at(own_position_) +
                               "': configure it on this node first"};
    }
    return {};
}

Links::Addresses Links::addresses_on(std::uint8_t link) const {
    Addresses addresses;
    for (const config::NodeConfig& node : config_.nodes) {
        if (const auto* address = find_address(node, link)) {
            addresses[node.pos] = address->text;
        }
    }
    return addresses;
}

Result<void> Links::plan_add(const std::vector<std::string>& assignments) {
    Addresses addresses;
    for (const config::NodeConfig& node : config_.nodes) {
        if (may_repeat_address(node)) {
            addresses[node.pos] = node.addresses.front().text;
        }
    }
    if (auto done = assign(assignments, addresses); !done) {
        return done;
    }
    for (const config::NodeConfig& node : config_.nodes) {
        const auto same =
            std::ranges::find(node.addresses, addresses.at(node.pos), &config::RingAddress::text);
        if (same != node.addresses.end() && same->link != link_ && !options_.request.force &&
            !may_repeat_address(node)) {
            return std::unexpected{shared_address_error(same->link, link_, same->text)};
        }
    }
    options_.request.tested_link = totem::LinkId{link_};
    ConfigEditor& editor = draft_->editor();
    if (options_.request.written) {
        if (addresses != addresses_on(link_)) {
            return std::unexpected{totem::text(
                "link {} exists already. pvecm link move changes its addresses", link_)};
        }
        ConfigEditor origin = editor;
        drop_link(origin, link_);
        return set_stage(Stage::kOrigin, origin);
    }
    set_addresses(editor, link_, addresses);
    // Tools that read such a file expect a section for every network.
    if (!config_.totem.interfaces.empty()) {
        ensure_section(editor, link_);
    }
    if (std::ranges::any_of(config_.totem.interfaces,
                            [](const auto& one) { return !one.bindnetaddr.empty(); })) {
        editor.set(interface_path(link_) + ".bindnetaddr", addresses.at(own_position_));
    }
    return {};
}

Result<void> Links::plan_remove() {
    if (!options_.request.written && config_.networks.size() == 1) {
        return std::unexpected{
            totem::text("link {} is the only one. pvecm link move changes its addresses", link_)};
    }
    drop_link(draft_->editor(), link_);
    // corosync can run the file again, but refuses a priority on udp and udpu.
    if (config_.networks.size() == 2 && !config_.totem.secauth &&
        config_.totem.transport != config::Transport::kKnet) {
        for (const std::uint8_t link : config_.networks) {
            draft_->editor().remove_key(interface_path(link) + ".knet_link_priority");
        }
    }
    return {};
}

// A reload must leave one network unchanged. So if there is only one, a spare link with the new
// addresses and another port carries the ring while the addresses of `link_` change.
Result<void> Links::plan_move(const std::vector<std::string>& assignments) {
    Addresses addresses = addresses_on(link_);
    if (auto done = assign(assignments, addresses); !done) {
        return done;
    }
    options_.request.tested_link = totem::LinkId{link_};
    const bool moved = addresses == addresses_on(link_);
    const bool has_spare = config_.networks.size() == 2 && addresses == addresses_on(spare_);
    options_.request.written = interrupted_ && moved && !has_spare;
    ConfigEditor& editor = draft_->editor();
    if (has_spare) {
        drop_link(editor, spare_);
    }
    const ConfigEditor origin = editor;
    set_addresses(editor, link_, addresses);
    if (config_.networks.size() != 1 && !has_spare) {
        return {};
    }
    options_.before_write = [this](Stage stage) { announce(stage); };
    auto done = set_stage(Stage::kSpareAdded, with_spare_link(origin, addresses));
    done = done ? set_stage(Stage::kMoved, with_spare_link(editor, addresses)) : done;
    return !done || !has_spare || moved ? done : set_stage(Stage::kOrigin, origin);
}

Result<void> Links::check_steps_are_live() {
    const auto target = draft_->preview();
    if (!target) {
        return std::unexpected{target.error()};
    }
    options_.stages[Stage::kTarget] = target->text;
    const std::string* before = &draft_->text();
    for (const reconfig::change::Write& step : change_.steps()) {
        const std::string& after = options_.stages.at(step.stage);
        if (const auto review = review_step(context_, *before, after); review.needs_restart()) {
            return std::unexpected{
                report_text({review}, false) +
                "This needs a restart: edit the file and use pvecm config apply"};
        }
        before = &after;
    }
    return {};
}

void Links::set_addresses(Editor& editor, std::uint8_t link, const Addresses& addresses) const {
    for (const auto& [position, address] : addresses) {
        editor.set(ring_key(position, link), address);
        allow_family(editor, config_.totem.ip_version, address);
    }
    if (config_.find("totem.interface.ringnumber") != nullptr) {
        ensure_section(editor, link);
    }
    const std::string bind = interface_path(link) + ".bindnetaddr";
    if (editor.find(bind) != nullptr) {
        editor.set(bind, addresses.at(own_position_));
    }
    if (const auto* mode = editor.find("totem.rrp_mode"); mode != nullptr && *mode != "passive") {
        editor.set("totem.rrp_mode", "passive");
    }
}

// It follows the file's spelling, except that knet ignores ringnumber.
void Links::ensure_section(Editor& editor, std::uint8_t link) const {
    if (editor.has_section(interface_path(link))) {
        return;
    }
    const bool old_spelling =
        config_.totem.transport != config::Transport::kKnet &&
        std::ranges::any_of(config_.totem.interfaces, [&](const auto& one) {
            return editor.find(interface_path(one.number) + ".ringnumber") != nullptr;
        });
    const config::Item number{.name = old_spelling ? "ringnumber" : "linknumber",
                              .value = std::to_string(link)};
    editor.add_section("totem", {.name = "interface", .section = true, .items = {number}});
}

void Links::set_priority(Editor& editor) const {
    const std::string key = interface_path(link_) + ".knet_link_priority";
    if (priority_.value_or(0) > 1) {
        ensure_section(editor, link_);
        editor.set(key, std::to_string(priority_.value_or(0)));
    } else if (priority_) {
        editor.remove_key(key);
    }
}

void Links::drop_link(Editor& editor, std::uint8_t link) const {
    for (const config::NodeConfig& node : config_.nodes) {
        editor.remove_key(ring_key(node.pos, link));
    }
    editor.remove_section(interface_path(link));
}

Links::Editor Links::with_spare_link(Editor editor, const Addresses& addresses) const {
    set_addresses(editor, spare_, addresses);
    editor.set(interface_path(spare_) + ".mcastport", spare_port(config_, link_));
    if (const auto* section = find_interface(config_, link_); section != nullptr && section->ttl) {
        editor.set(interface_path(spare_) + ".ttl", std::to_string(*section->ttl));
    }
    return editor;
}

// The origin is set only when an interrupted run has left it behind.
Result<void> Links::set_stage(Stage stage, const Editor& editor) {
    const auto text = editor.text();
    if (!text) {
        return std::unexpected{text.error()};
    }
    options_.stages[stage] = *text;
    if (stage == Stage::kOrigin) {
        options_.request.origin = layout_of(context_, *text);
    }
    return {};
}

void Links::announce(Stage stage) const {
    if (stage == Stage::kSpareAdded) {
        context_.err << "Using the temporary link " << int{spare_} << " on port "
                     << spare_port(config_, link_) << '\n';
    } else if (stage == Stage::kMoved) {
        context_.err << "Moving link " << int{link_} << '\n';
    } else {
        context_.err << "Removing the temporary link\n";
    }
}

ConfigReport Links::report() {
    const WrittenConfig last =
        change_.written().value_or(WrittenConfig{draft_->text(), config_.totem.config_version});
    ConfigReport report{review_step(context_, draft_->text(), last.text), last.version,
                        uptake_of(context_, last)};
    // Every step was live, also where a single reload could not have made the whole change.
    report.review.comparison.refusals.clear();
    for (auto& difference : report.review.comparison.differences) {
        difference.effect = config::Difference::Effect::kLive;
    }
    return report;
}

}  // namespace pvecm
