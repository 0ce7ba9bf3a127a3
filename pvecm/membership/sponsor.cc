#include "pvecm/membership/sponsor.h"

#include <chrono>
#include <limits>
#include <ostream>
#include <utility>

#include "pvecm/change/device_repair.h"
#include "pvecm/change/device_store.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/membership/udp_probe.h"
#include "pvecm/membership/witness.h"
#include "pvecm/sleep/sleep_change.h"
#include "totem/core/text.h"
#include "totem/process/wait_until.h"

namespace pvecm::membership {

namespace {

// Longer than the joining node waits for quorum and files.
constexpr std::chrono::minutes kJoinStepTimeout{5};

// The request comes from another machine, and its values go into corosync.conf.
Result<NewNode> node_of_request(const Message& request) {
    NewNode node{request.text("name")};
    node.witness = request.has("witness");
    bool valid = is_node_name(node.name);
    for (const auto& [field, value] :
         {std::pair{"nodeid", &node.id}, std::pair{"votes", &node.votes}}) {
        const auto number = request.number(field);
        if (number && *number <= std::numeric_limits<std::uint32_t>::max()) {
            *value = static_cast<std::uint32_t>(*number);
        }
        valid = valid && request.has(field) == value->has_value();
    }
    for (unsigned network = 0; network <= totem::config::kLinkMax; ++network) {
        const std::string text = request.text(totem::text("ring{}", network));
        if (!text.empty()) {
            valid = valid && parse_link(text).address == text;
            node.addresses.emplace(network, text);
        }
    }
    if (!valid || node.id == 0U) {
        return std::unexpected<std::string>{"the request has an invalid name, address or number"};
    }
    return node;
}

// The answer to the question of a witness may have taken long.
Result<void> check_for_witnesses(Context& context, const Message& request) {
    const auto file = read_shared_config(context);
    if (file && !request.has("hides_witnesses") && !witnesses_in(file->text).empty()) {
        return std::unexpected{
            "the cluster has a witness, and the new node's Quorate is too old for that. Upgrade "
            "it"};
    }
    return request.has("witness") ? check_witness_may_join(context, request.text("name"))
                                  : Result<void>{};
}

// It takes the cluster's lock itself, and so precedes the Admission.
Result<void> make_room_for(Context& context, const NewNode& node) {
    const auto file = read_shared_config(context);
    const bool is_new = file && place_node(context.host, file->config, node, false);
    return is_new ? make_room_for_votes(context, node.votes.value_or(1)) : Result<void>{};
}

// One node's admission. Nothing is written before commit().
class Admission {
  public:
    // What to do about a node that is listed with the same values.
    enum class IfListed : std::uint8_t { kRefuse, kAccept, kAcceptIfOffline, kResume };

    Admission(Context& context, NewNode node)
        : context_(context), node_(std::move(node)), change_(context, "add " + node_.name) {}

    [[nodiscard]] Reply prepare(IfListed if_listed) {
        const auto view = view_of_cluster(context_);
        const auto file = view ? read_shared_config(context_) : std::unexpected{view.error()};
        const auto placement =
            file ? place_node(context_.host, file->config, node_, if_listed != IfListed::kRefuse)
                 : std::unexpected{file.error()};
        if (!placement) {
            return std::unexpected{placement.error()};
        }
        context_.err << ignored_priorities(file->config, node_);
        placement_ = *placement;
        text_ = file->text;
        auto done = placement_.listed ? Result<void>{} : plan();
        // A listed node changes nothing, and the cluster may need its vote.
        if (placement_.listed && if_listed != IfListed::kResume &&
            !only_missing_node(*view, placement_.id)) {
            done = change_.locked();
        }
        if (done && placement_.listed && if_listed == IfListed::kAcceptIfOffline) {
            done = check_offline();
        }
        if (!done) {
            return std::unexpected{done.error()};
        }
        Message offer{{"config", text_},
                      {"nodeid", std::to_string(placement_.id)},
                      {"listed", placement_.listed ? "1" : "0"}};
        if (placement_.listed && assumes_knet(file->config)) {
            // The node only checks itself against this text. It installs that of commit().
            totem::config::ConfigEditor editor{text_, "corosync.conf"};
            editor.set("totem.transport", "knet");
            const auto with_line = editor.text();
            offer.set("config", with_line ? *with_line : text_);
            offer.set("assumes_knet", "1");
        }
        return offer;
    }

    [[nodiscard]] Reply probe(const std::string& token) {
        const auto resolved = resolve_here(context_, text_);
        const auto silent = resolved
                                ? silent_networks(*resolved, totem::NodeId{placement_.id}, token)
                                : std::unexpected{resolved.error()};
        if (!silent) {
            return std::unexpected{silent.error()};
        }
        std::string digits;
        for (const unsigned network : *silent) {
            digits += std::to_string(network);
        }
        return Message{{"silent", digits}};
    }

    [[nodiscard]] Reply commit() {
        const auto file = parse_config(text_);
        const std::string key_path = file ? key_path_of(context_, file->config) : "";
        const auto key = key_path.empty() ? std::string{} : read_text(key_path);
        if (!key) {
            return std::unexpected{key.error()};
        }
        if (const auto done = placement_.listed ? wait_until_listed() : change_.run(); !done) {
            return std::unexpected{done.error()};
        }
        if (change_.written()) {
            text_ = change_.written()->text;
            context_.host.log("adding node " + node_.name + " to cluster");
        }
        // If they cannot be read, the repair that ends the join says so.
        const bool has_device = file && !file->config.quorum.device.model.empty();
        const Reply certificates = has_device ? read_device_store() : Message{};
        Message files = certificates ? *certificates : Message{};
        files.set("config", text_);
        files.set("key", *key);
        return files;
    }

    [[nodiscard]] bool listed() const { return placement_.listed; }

    // The node starts only after the command has ended.
    void expect_late_start() { starts_late_ = true; }

    void finish() { change_.finish(); }

  private:
    Result<void> plan() {
        auto draft = ConfigChange::begin(context_);
        if (!draft || draft->text() != text_) {
            return std::unexpected{draft ? "corosync.conf was changed meanwhile: repeat the command"
                                         : draft.error()};
        }
        add_entry(draft->editor(), draft->config(), node_, placement_.id);
        if (node_.witness) {
            keep_follow_quorum(context_, draft->editor());
        }
        const auto preview = draft->preview();
        if (!preview) {
            return std::unexpected{preview.error()};
        }
        text_ = preview->text;
        return change_.plan(*draft, {.request = {.joining = totem::NodeId{placement_.id}},
                                     .may_end_without_quorum = starts_late_});
    }

    // After an interrupted join, the members may not run the file that lists the node yet.
    Result<void> wait_until_listed() {
        auto draft = ConfigChange::begin(context_);
        if (!draft) {
            return std::unexpected{draft.error()};
        }
        const auto done = change_.plan(
            *draft, {.request = {.written = true, .joining = totem::NodeId{placement_.id}}});
        return done ? change_.run() : done;
    }

    // A node that has just been switched off is a member until the token times out.
    Result<void> check_offline() {
        const auto offline = [&] {
            const auto view = context_.cluster.look();
            return view && !is_member(*view, placement_.id);
        };
        if (totem::process::wait_until(offline, std::chrono::seconds{10})) {
            return {};
        }
        return std::unexpected{"can't add existing node '" + node_.name +
                               "'\nIt is online in this cluster"};
    }

    Context& context_;
    NewNode node_;
    Placement placement_;
    std::string text_;
    bool starts_late_ = false;
    StagedChange change_;
};

}  // namespace

Message to_message(const NewNode& node) {
    Message message{{"name", node.name}};
    if (node.id) {
        message.set("nodeid", std::to_string(*node.id));
    }
    if (node.votes) {
        message.set("votes", std::to_string(*node.votes));
    }
    if (node.witness) {
        message.set("witness", "1");
    }
    for (const auto& [network, text] : node.addresses) {
        message.set(totem::text("ring{}", network), text);
    }
    return message;
}

std::string release_of_pvecm() { return QUORATE_RELEASE; }

std::int64_t clock_milliseconds() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

std::string key_path_of(const Context& context, const totem::config::ClusterConfig& config) {
    const auto& totem = config.totem;
    if (!totem.secauth || (totem.keyfile.empty() && !totem.key.empty())) {
        return {};
    }
    return totem.keyfile.empty() ? context.key_path : totem.keyfile;
}

Result<totem::config::ResolvedConfig> resolve_here(Context& context, const std::string& text) {
    auto file = candidate_of(context, text, "corosync.conf");
    auto verdict = totem::config::examine(std::move(file.loaded), file.facts, resolve_options());
    if (verdict.resolved) {
        return std::move(*verdict.resolved);
    }
    return std::unexpected{problem_lines(verdict.problems)};
}

Reply answer_cluster_info(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    const auto view = view_of_cluster(context);
    const auto file = view ? read_shared_config(context) : std::unexpected{view.error()};
    if (!file) {
        return std::unexpected{file.error()};
    }
    Message info{{"config", file->text},
                 {"nodeid", std::to_string(totem::raw(view->self))},
                 {"time", std::to_string(clock_milliseconds())},
                 {"release", release_of_pvecm()}};
    for (const ListedNode& node : view->listed) {
        if (!is_member(*view, totem::raw(node.id))) {
            info.set(totem::text("offline:{}", totem::raw(node.id)), "1");
        }
    }
    if (!device_votes_for_all(*view)) {
        info.set("device_silent", "1");
    }
    return info;
}

Reply answer_join(Context& context, const Message& request, Channel& caller) {
    using IfListed = Admission::IfListed;
    auto node = node_of_request(request);
    if (!node) {
        return std::unexpected{node.error()};
    }
    if (const auto done = check_for_witnesses(context, request).and_then([&] {
            return make_room_for(context, *node);
        });
        !done) {
        return std::unexpected{done.error()};
    }
    Admission admission(context, std::move(*node));
    const IfListed forced = request.has("force") ? IfListed::kAcceptIfOffline : IfListed::kRefuse;
    Reply reply = admission.prepare(request.has("resume") ? IfListed::kResume : forced);
    if (!reply) {
        return reply;
    }
    while (caller.send(reply ? *reply : Message{{"error", reply.error()}})) {
        const auto step = caller.receive(kJoinStepTimeout);
        const std::string name = step ? step->text("request") : "";
        if (name == "probe") {
            reply = admission.probe(step->text("token"));
        } else if (name == "commit") {
            reply = admission.commit();
        } else if (name == "done") {
            admission.finish();
            return Message{};
        } else {
            break;
        }
    }
    return std::unexpected<std::string>{"the join was interrupted"};
}

Reply answer_withdraw(Context& context, const Message& request, Channel& /*caller*/) {
    const auto node = node_of_request(request);
    if (!node) {
        return std::unexpected{node.error()};
    }
    const Removal removal{node->name, true, count_node_files(context, node->name) == 0};
    return reply_of(remove_node(context, removal));
}

Result<void> add_node(Context& context, const NewNode& node, bool force) {
    using IfListed = Admission::IfListed;
    if (auto done = make_room_for(context, node); !done) {
        return done;
    }
    Admission admission(context, node);
    admission.expect_late_start();
    if (const Reply reply = admission.prepare(force ? IfListed::kAccept : IfListed::kRefuse);
        !reply) {
        return std::unexpected{reply.error()};
    }
    if (admission.listed()) {
        context.out << "forcing overwrite of configured node '" << node.name << "'\n";
        return {};
    }
    const auto made = make_node_directory(context, node.name);
    const Reply reply = made ? admission.commit() : std::unexpected{made.error()};
    if (!reply) {
        return std::unexpected{reply.error()};
    }
    admission.finish();
    return {};
}

}  // namespace pvecm::membership
