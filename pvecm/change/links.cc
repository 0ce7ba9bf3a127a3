#include "pvecm/change/links.h"

#include <algorithm>
#include <ostream>

#include "pvecm/system/wait_until.h"
#include "totem/config/local_node.h"
#include "totem/config/networks.h"

namespace pvecm {

namespace config = totem::config;
using config::ConfigEditor;

namespace {

std::string ring_key(std::uint32_t position, std::uint8_t link) {
    return "nodelist.node." + std::to_string(position) + ".ring" + std::to_string(link) + "_addr";
}

std::string interface_path(std::uint8_t link) { return "totem.interface." + std::to_string(link); }

// Lets the file use both address families if `address` is of the one that it excludes.
void allow_family(ConfigEditor& editor, config::IpVersion version, const std::string& address) {
    const auto numeric = config::IpAddress::parse(address);
    if (numeric && !choose_address({*numeric}, version)) {
        editor.set("totem.ip_version", numeric->is_v4() ? "ipv6-4" : "ipv4-6");
    }
}

// By default, libknet's pings bring a link up within the token timeout.
std::chrono::seconds time_to_connect(const config::ClusterConfig& cluster) {
    const bool knet = cluster.totem.transport == config::Transport::kKnet;
    return std::chrono::seconds{8 + (knet ? config::effective_timers(cluster).token / 1000 : 0)};
}

}  // namespace

Links::Error Links::load(std::uint8_t link, bool must_exist) {
    const auto change = ConfigChange::begin(context_);
    const auto view = context_.cluster.look();
    if (!change || !view) {
        return change ? view.error().text : change.error();
    }
    first_text_ = text_ = change->text();
    config_ = change->config();
    nodes_ = nodes_of(context_, text_);
    const auto self = std::ranges::find(nodes_, view->self, &config::ResolvedNode::id);
    if (self == nodes_.end() || config_.nodes_are_members) {
        return "pvecm link needs a nodelist that totemd accepts: pvecm config check " +
               context_.shared_config_path;
    }
    own_position_ = self->pos;
    if (must_exist != (std::ranges::count(config_.networks, link) != 0)) {
        return "link " + std::to_string(link) +
               (must_exist ? " does not exist. totemctl cfg -s lists the links"
                           : " exists already. pvecm link move changes its addresses");
    }
    for (const config::ResolvedNode& node : nodes_) {
        if (must_exist && !force_ && !is_member(*view, node.id)) {
            return "node " + label_of(node) +
                   " is offline and might not find the cluster again. Start it, or give -force";
        }
    }
    return std::nullopt;
}

Links::Error Links::assign(const std::vector<std::string>& words, Addresses& addresses) {
    Addresses given;
    for (const std::string& word : words) {
        const auto equals = word.find('=');
        const std::string name = word.substr(0, equals);
        const std::string address =
            equals == std::string::npos ? "" : address_of_link(word.substr(equals + 1));
        if (address.empty()) {
            return "'" + word + "' is not NODE=ADDRESS, such as " + label_of(nodes_.front()) +
                   "=192.0.2.1";
        }
        const auto node = std::ranges::find(nodes_, name, label_of);
        if (node == nodes_.end() || !given.emplace(node->pos, address).second) {
            return "node '" + name +
                   (node == nodes_.end() ? "' is not in the cluster; pvecm nodes lists them"
                                         : "' is given twice");
        }
        addresses[node->pos] = address;
    }
    for (const config::ResolvedNode& node : nodes_) {
        if (!addresses.contains(node.pos)) {
            return "every node needs an address: " + label_of(node) + "=ADDRESS is missing";
        }
    }
    const auto own = config::IpAddress::parse(addresses[own_position_]);
    if (own && !force_ && !is_local_address(context_.host.facts_for(config_), *own)) {
        return "cannot use IP '" + addresses[own_position_] + "': configure it on this node first";
    }
    return std::nullopt;
}

std::string Links::unreached(const std::vector<std::uint8_t>& links) {
    const auto view = context_.cluster.look();
    const bool knet = config_.totem.transport == config::Transport::kKnet;
    const std::string prefix = knet ? "stats.knet." : "stats.path.";
    const auto paths = context_.cluster.keys(prefix);
    if (!view || !paths) {
        return "any node (totemd does not answer)";
    }
    for (const config::ResolvedNode& node : nodes_) {
        const auto works = [&](std::uint8_t link) {
            const auto found =
                paths->find(prefix + "node" + std::to_string(raw(node.id)) + ".link" +
                            std::to_string(link) + (knet ? ".connected" : ".state"));
            return found != paths->end() &&
                   (found->second == "up" || found->second == "degraded" || found->second == "1");
        };
        if (node.id != view->self && is_member(*view, node.id) &&
            std::ranges::none_of(links, works)) {
            return label_of(node);
        }
    }
    return {};
}

Links::Error Links::can_spare(std::uint8_t link) {
    std::vector<std::uint8_t> others = config_.networks;
    std::erase(others, link);
    const std::string node = force_ ? "" : unreached(others);
    return node.empty() ? Error{}
                        : "no other link reaches " + node +
                              " now; totemctl cfg -s shows the paths. Repair one, or give -force";
}

Links::Error Links::step(const Edit& edit) {
    auto change = ConfigChange::begin(context_);
    if (!change || change->text() != text_) {
        return change ? "the configuration was changed meanwhile: repeat the command"
                      : change.error();
    }
    // An id that is derived from an address would change with it.
    for (const config::ResolvedNode& node : nodes_) {
        if (config_.nodes[node.pos].nodeid == 0) {
            change->editor().set("nodelist.node." + std::to_string(node.pos) + ".nodeid",
                                 std::to_string(raw(node.id)));
        }
    }
    edit(change->editor());
    const auto planned = change->preview();
    if (!planned) {
        return planned.error();
    }
    if (const auto review = review_config(context_, planned->text, "corosync.conf");
        review.needs_restart()) {
        return report_text({review}, false) +
               "This needs a restart: edit the file and use pvecm config apply";
    }
    const auto written = change->commit();
    if (!written) {
        return written.error();
    }
    text_ = written->text;
    report_.version = written->version;
    report_.nodes = uptake_of(context_, *written);
    if (!all_members_applied(report_.nodes)) {
        return report_text(report_, false) + "Not every node has applied the change";
    }
    return std::nullopt;
}

Links::Error Links::try_addresses(std::uint8_t link, const Addresses& addresses, const Edit& more) {
    const std::string before = text_;
    const auto edit = [&](ConfigEditor& editor) {
        for (const auto& [position, address] : addresses) {
            editor.set(ring_key(position, link), address);
            allow_family(editor, config_.totem.ip_version, address);
        }
        // The editor would follow the file's spelling, but knet ignores ringnumber.
        if (config_.find("totem.interface.ringnumber") != nullptr &&
            !editor.has_section(interface_path(link))) {
            const config::Item number{.name = "linknumber", .value = std::to_string(link)};
            editor.add_section("totem", {.name = "interface", .section = true, .items = {number}});
        }
        const std::string bind = interface_path(link) + ".bindnetaddr";
        if (editor.find(bind) != nullptr) {
            editor.set(bind, addresses.at(own_position_));
        }
        if (const auto* mode = editor.find("totem.rrp_mode");
            mode != nullptr && *mode != "passive") {
            editor.set("totem.rrp_mode", "passive");
        }
        more(editor);
    };
    Error error = step(edit);
    if (!error && !force_ &&
        !wait_until([&] { return unreached({link}).empty(); }, time_to_connect(config_))) {
        error =
            "the new addresses do not reach " + unreached({link}) + ". Check them and the firewall";
    }
    if (!error || text_ == before) {
        return error;
    }
    const Error stuck = step([&](ConfigEditor& editor) { editor = ConfigEditor{before}; });
    return *error + (stuck ? "\nUndoing the change failed: " + *stuck : "\nThe change was undone.");
}

Links::Error Links::drop(std::uint8_t link) {
    return step([&](ConfigEditor& editor) {
        for (const config::NodeConfig& node : config_.nodes) {
            editor.remove_key(ring_key(node.pos, link));
        }
        editor.remove_section(interface_path(link));
    });
}

Links::Error Links::add(std::uint8_t link, const std::vector<std::string>& assignments) {
    Addresses addresses;
    Error error = load(link, false);
    error = error ? error : assign(assignments, addresses);
    return error ? error : try_addresses(link, addresses, [&](ConfigEditor& editor) {
        // Tools that read such a file expect a section for every network.
        if (std::ranges::any_of(config_.totem.interfaces,
                                [](const auto& one) { return !one.bindnetaddr.empty(); })) {
            editor.set(interface_path(link) + ".bindnetaddr", addresses.at(own_position_));
        }
    });
}

Links::Error Links::remove(std::uint8_t link) {
    Error error = load(link, true);
    if (!error && config_.networks.size() == 1) {
        return "link " + std::to_string(link) +
               " is the only one. pvecm link move changes its addresses";
    }
    error = error ? error : can_spare(link);
    return error ? error : drop(link);
}

Links::Error Links::move(std::uint8_t link, const std::vector<std::string>& assignments) {
    if (Error error = load(link, true)) {
        return error;
    }
    Addresses addresses;
    Addresses temporary;  // those of the last link, which an interrupted move may have left
    for (const config::NodeConfig& node : config_.nodes) {
        if (const auto* address = find_address(node, link)) {
            addresses[node.pos] = address->text;
        }
        if (const auto* address = find_address(node, config::kLinkMax)) {
            temporary[node.pos] = address->text;
        }
    }
    if (Error error = assign(assignments, addresses)) {
        return error;
    }
    const auto& networks = config_.networks;
    const bool interrupted =
        link != config::kLinkMax && networks.size() == 2 && temporary == addresses;
    if (networks.size() == 1 || interrupted) {
        return move_only_link(link, addresses);
    }
    const Error error = can_spare(link);
    return error ? error : try_addresses(link, addresses, [](ConfigEditor&) {});
}

// A reload must leave one network unchanged. So a temporary one, with the new addresses and another
// port, carries the ring while the addresses of `link` change.
Links::Error Links::move_only_link(std::uint8_t link, const Addresses& addresses) {
    const std::uint8_t temporary = link == config::kLinkMax ? 0 : config::kLinkMax;
    const auto* given = find_interface(config_, link);
    const config::InterfaceConfig section = given != nullptr ? *given : config::InterfaceConfig{};
    const std::string port = std::to_string(section.mcastport.value_or(5405) + 2);
    context_.err << "Adding the temporary link " << int{temporary} << " on port " << port << '\n';
    Error error = try_addresses(temporary, addresses, [&](ConfigEditor& editor) {
        editor.set(interface_path(temporary) + ".mcastport", port);
        if (section.ttl) {
            editor.set(interface_path(temporary) + ".ttl", std::to_string(*section.ttl));
        }
    });
    if (error) {
        return error;
    }
    context_.err << "Moving link " << int{link} << '\n';
    error = try_addresses(link, addresses, [](ConfigEditor&) {});
    context_.err << "Removing the temporary link\n";
    const Error left = drop(temporary);
    return error ? error : left;
}

ConfigReport Links::report() {
    const auto before = candidate_of(context_, first_text_, "corosync.conf");
    const auto after = candidate_of(context_, text_, "corosync.conf");
    const auto old = examine_for_cluster(before, resolve_options());
    if (old.config && after.loaded.config) {
        report_.review.compared = true;
        report_.review.comparison.differences =
            compare_configs({*old.config, *old.resolved}, *after.loaded.config, after.facts,
                            resolve_options(), {})
                .differences;
    }
    // Every step was live, also where a single reload could not have made the whole change.
    for (auto& difference : report_.review.comparison.differences) {
        difference.effect = config::Difference::Effect::kLive;
    }
    return report_;
}

}  // namespace pvecm
