#include "pvecm/change/device_repair.h"

#include <algorithm>
#include <deque>
#include <ostream>
#include <vector>

#include "pvecm/change/device_section.h"
#include "pvecm/change/node_sessions.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/review.h"
#include "pvecm/change/staged_change.h"
#include "totem/config/device.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/process/wait_until.h"
#include "totemctl/health/device_probe.h"
#include "totemctl/health/host_file.h"

namespace pvecm {

namespace {

bool gets_device_vote(const Member& member) {
    return (member.flags & totemctl::kDeviceCastsVote) != 0;
}

bool all_get_device_vote(Context& context) {
    const auto view = context.cluster.look();
    return view && device_votes_for_all(*view);
}

std::string new_setup_command(const totem::config::ClusterConfig& config) {
    return "pvecm qdevice setup " + totem::shell_word(device_net_option(config, "host")) +
           " -force";
}

bool resumes_device(const reconfig::change::Request& request) {
    return !request.written && request.to.device_votes != 0;
}

// Whether a member's corosync-qdevice waits for qnetd's decision, or cannot be told from one that
// does.
bool device_may_wait(const View& view) {
    return std::ranges::any_of(view.members, [&view](const Member& member) {
        return totemctl::health::device_of(member) == health::Device::kSilent &&
               (member.id != view.self ||
                totemctl::health::ask_silent_device() == health::Device::kWaiting);
    });
}

// Its label; empty if the file does not show that a node is qnetd's host.
std::string listed_qnetd_node(const ClusterNodes& cluster) {
    const auto* listed = totemctl::health::node_with_qnetd(cluster.config);
    const auto node = std::ranges::find_if(cluster.nodes, [listed](const auto& one) {
        return listed != nullptr && one.pos == listed->pos;
    });
    return node == cluster.nodes.end() ? "" : label_of(*node);
}

// One run. A step that fails on one member does not keep the others from theirs, since each member
// that is right makes the cluster safer.
class DeviceRepair {
  public:
    DeviceRepair(Context& context, std::ostream& steps, bool key_only,
                 const std::optional<FreshJoin>& join)
        : context_(context), steps_(steps), key_only_(key_only), join_(join) {}

    [[nodiscard]] Result<void> run() {
        StagedChange change{context_, "qdevice repair"};
        const auto cluster = ClusterNodes::read(context_);
        auto draft = cluster ? ConfigChange::begin(context_) : std::unexpected{cluster.error()};
        const auto seen =
            draft ? observe(context_, cluster->config) : std::unexpected{draft.error()};
        if (!seen) {
            return std::unexpected{seen.error()};
        }
        const auto file = layout_of(context_, draft->text());
        if (device_kind(draft->config()) == totem::config::DeviceKind::kNone) {
            return std::unexpected{
                "No QDevice configured! To add one: pvecm qdevice setup ADDRESS"};
        }
        if (const auto why = why_device_is_manual(file)) {
            return std::unexpected{manual_device_text(*why)};
        }
        // Without quorum there is no lock, and starting the daemons may bring quorum back.
        if (!change.locked() && seen->writable) {
            return change.locked();
        }
        const auto request = plan_device_repair(file, draft->config().totem.config_version);
        all_online_ = cluster->offline.empty();
        will_vote_ = request.to.device_votes != 0;
        reach_members(*cluster, resumes_device(request));
        share_certificates(draft->config());
        if (!qnetd_node_.empty()) {
            return std::unexpected{
                failures_ + "The QDevice stays paused, because qnetd's host is the node " +
                qnetd_node_ +
                ". Its vote would be lost with that node.\nTo move it to a machine outside the "
                "cluster, run: pvecm qdevice setup ADDRESS -force\nTo do without it, run: pvecm "
                "qdevice remove"};
        }
        if (will_vote_) {
            check_packages();
        }
        note(change_file(change, *draft, request));
        follow_file();
        if (failures_.empty()) {
            change.finish();
            return {};
        }
        return std::unexpected{failures_ + "When that is mended, run: pvecm qdevice repair"};
    }

  private:
    struct Reached {
        std::string name;
        std::string authority;  // of its certificates; empty if that is unknown
        RemoteHost* session = nullptr;
        bool has_package = false;
        bool has_certificates = false;
        bool has_vote = false;
    };

    void note(const Result<void>& done) { failures_ += done ? "" : done.error() + '\n'; }

    // None after a failure, which it notes.
    std::optional<Message> call(RemoteHost& session, const char* step, Message request = {}) {
        request.set("step", step);
        Reply reply = session.call("qdevice", std::move(request), kDeviceStepTimeout);
        const bool is_old = !reply && reply.error().contains("unknown step");
        note(reply ? Result<void>{}
                   : std::unexpected{is_old ? session.name() + " has an older Quorate. Upgrade it"
                                            : reply.error()});
        return reply ? std::optional{std::move(*reply)} : std::nullopt;
    }

    RemoteHost* log_in(const ClusterNodes& cluster, const totem::config::ResolvedNode& node) {
        if (join_ && join_->member == node.id) {
            return join_->session;
        }
        const bool is_optional = node.witness && !will_vote_;
        auto session =
            log_in_to_member(context_, cluster, node, {.key_only = key_only_ || is_optional});
        note(session || is_optional ? Result<void>{} : std::unexpected{session.error()});
        return session ? &sessions_.emplace_back(std::move(*session)) : nullptr;
    }

    void reach_members(const ClusterNodes& cluster, bool resumes) {
        const auto view = context_.cluster.look();
        const Message inspection{
            {"data", resumes ? device_net_option(cluster.config, "host") : ""}};
        // A member that is off, or has an older release, does not say that it is qnetd's host.
        if (resumes) {
            qnetd_node_ = listed_qnetd_node(cluster);
        }
        for (const totem::config::ResolvedNode& node : cluster.nodes) {
            const bool offline = std::ranges::contains(cluster.offline, node.id);
            RemoteHost* session = offline ? nullptr : log_in(cluster, node);
            const auto state =
                session != nullptr ? call(*session, "inspect", inspection) : std::nullopt;
            if (!state || (node.witness && !will_vote_ && !state->has("package"))) {
                continue;
            }
            if (state->has("qnetd")) {
                qnetd_node_ = label_of(node);
            }
            const bool has_vote = view && std::ranges::any_of(view->members, [&](const auto& one) {
                                      return one.id == node.id && gets_device_vote(one);
                                  });
            const bool is_new =
                join_ && !join_->took_certificates && &node == &cluster.nodes.front();
            members_.push_back({label_of(node), state->text("authority"), session,
                                state->has("package"),
                                state->has("certificates") && (!is_new || has_vote), has_vote});
        }
    }

    void share_certificates(const totem::config::ClusterConfig& config) {
        // The vote proves that qnetd accepts that member's certificate.
        const auto donor = std::ranges::max_element(members_, {}, [](const Reached& one) {
            return std::pair{one.has_certificates, one.has_vote};
        });
        if (donor == members_.end() || !uses_tls(config)) {
            return;
        }
        if (!donor->has_certificates) {
            note(std::unexpected{
                failures_.empty() ? "no member has the QDevice's certificates. If they are lost, "
                                    "make new ones: " +
                                        new_setup_command(config)
                                  : "no member that was reached has the QDevice's certificates"});
            return;
        }
        for (Reached& member : members_) {
            const bool is_stale =
                donor->has_vote && !member.has_vote && member.authority != donor->authority;
            if (member.has_certificates && !is_stale) {
                continue;
            }
            step("copying the QDevice's certificates from " + donor->name + " to " + member.name);
            // A running daemon would keep the old ones.
            const auto files = !member.has_certificates || call(*member.session, "stop")
                                   ? call(*donor->session, "read-store")
                                   : std::nullopt;
            member.has_certificates = files && call(*member.session, "write-store", *files);
        }
    }

    void check_packages() {
        for (const Reached& member : members_) {
            if (!member.has_package) {
                note(std::unexpected{member.name + ": install the package corosync-qdevice there"});
            }
        }
    }

    Result<void> change_file(StagedChange& change, ConfigChange& draft,
                             const reconfig::change::Request& request) {
        const bool resumes = resumes_device(request);
        // A device that is expected but does not vote would keep `pvecm expected` from helping.
        if (resumes && !failures_.empty()) {
            return std::unexpected{"The QDevice stays paused."};
        }
        if (!request.written) {
            switch_device(draft, request.to);
        }
        auto done = change.plan(draft, {.request = request});
        done = !done || !resumes ? done : check_qnetd_can_vote(draft.config());
        if (!done && !request.written) {
            return std::unexpected{
                done.error() +
                (all_online_ ? ""
                             : "\nStart that node. If it is gone for good, remove it with pvecm "
                               "delnode.") +
                (resumes ? "\nThe QDevice stays paused." : "\nThe QDevice is not paused yet.")};
        }
        if (done && !request.written) {
            step(resumes ? "resuming the QDevice" : "pausing the QDevice");
        }
        done = done ? change.run() : done;
        if (done && resumes) {
            step("After a join through Proxmox's web interface, run: pvecm qdevice repair");
        }
        return done;
    }

    // The file that this node has installed decides, as it would at a boot.
    void follow_file() {
        const auto config = installed_config(context_);
        if (!config) {
            note(std::unexpected{config.error()});
            return;
        }
        const bool paused = config->quorum.device.model.empty();
        for (const Reached& member : members_) {
            if (member.has_package && (paused || member.has_certificates || !uses_tls(*config))) {
                call(*member.session, paused ? "stop" : "start");
            }
        }
        if (failures_.empty() && !paused && !all_get_device_vote(context_)) {
            const auto can_vote = check_qnetd_can_vote(*config);
            note(can_vote ? await_device_votes(context_, qnetd_at({}, *config).port) : can_vote);
        }
        if (failures_.empty()) {
            step(result_text(*config));
        }
    }

    static std::string result_text(const totem::config::ClusterConfig& config) {
        if (config.quorum.device.model.empty()) {
            return config.nodes.size() == 1
                       ? "The QDevice stays paused until a second node joins."
                       : totem::text(
                             "The QDevice is paused, because {} nodes need no deciding vote.",
                             config.nodes.size());
        }
        return config.nodes.size() == 1
                   ? "The QDevice votes, and this node needs that vote for quorum. Add a node, or "
                     "run: pvecm qdevice remove"
                   : "The QDevice votes for all nodes that are online.";
    }

    static bool uses_tls(const totem::config::ClusterConfig& config) {
        return device_tls(config) != totem::config::DeviceTls::kOff;
    }

    static Result<void> check_qnetd_can_vote(const totem::config::ClusterConfig& config) {
        const QnetdAddress qnetd = qnetd_at(device_net_option(config, "host"), config);
        if (const auto answers = check_qnetd_answers(qnetd); !answers) {
            return std::unexpected{"cannot reach qnetd on " + totem::printable_text(qnetd.host) +
                                   ": " + answers.error() +
                                   "\nIf qnetd is gone for good, run: pvecm qdevice remove"};
        }
        // A database that was made by hand may name its authority otherwise.
        const auto authority = uses_tls(config) ? device_authority() : std::nullopt;
        if (authority && check_qnetd(qnetd, *authority).error_or("") == kQnetdHasOtherDatabase) {
            return std::unexpected{std::string{kQnetdHasOtherDatabase} +
                                   ". Make new certificates: " + new_setup_command(config)};
        }
        return {};
    }

    void step(const std::string& line) { steps_ << line << '\n' << std::flush; }

    Context& context_;
    std::ostream& steps_;
    bool key_only_;
    std::optional<FreshJoin> join_;
    std::deque<RemoteHost> sessions_;
    std::vector<Reached> members_;
    bool all_online_ = true;
    bool will_vote_ =
        false;  // the device. Otherwise a witness needs neither a login nor the package
    std::string qnetd_node_;  // that is qnetd's host, if the device would resume
    std::string failures_;    // lines
};

}  // namespace

Result<void> repair_device(Context& context, std::ostream& steps) {
    return DeviceRepair(context, steps, false, {}).run();
}

void fit_device_to_nodes(Context& context, std::ostream& steps,
                         const std::optional<FreshJoin>& join) {
    const auto text = read_text(context.shared_config_path);
    if (!text) {
        context.err << text.error()
                    << "\nIf the cluster has a quorum device, run: pvecm qdevice repair\n";
        return;
    }
    const auto file = layout_of(context, *text);
    const auto why = why_device_is_manual(file);
    if (!why) {
        if (const auto done = DeviceRepair(context, steps, true, join).run(); !done) {
            context.err << "the node list is changed, but the QDevice's repair is unfinished:\n"
                        << done.error() << '\n';
        }
    } else if (reconfig::change::needs_device_by_hand(file)) {
        context.err << manual_device_text(*why) << '\n';
    }
}

std::optional<std::size_t> nodes_of_resumed_device(Context& context) {
    const auto draft = ConfigChange::begin(context);
    if (!draft || totemctl::health::node_with_qnetd(draft->config()) != nullptr) {
        return std::nullopt;
    }
    const auto file = layout_of(context, draft->text());
    const bool resumes =
        !why_device_is_manual(file) &&
        resumes_device(plan_device_repair(file, draft->config().totem.config_version));
    return resumes ? std::optional{file.nodes.size()} : std::nullopt;
}

bool start_device_with(Context& context, const Message& files) {
    const auto config = installed_config(context);
    if (!config || device_kind(*config) != totem::config::DeviceKind::kFfsplit ||
        has_paused_device(*config) || !has_device_package()) {
        return false;
    }
    if (device_tls(*config) != totem::config::DeviceTls::kOff &&
        (!files.has("certificates") || !write_device_store(files))) {
        return false;
    }
    return context.daemons.start(Daemon::kQdevice).has_value();
}

bool device_votes_for_all(const View& view) {
    return std::ranges::all_of(view.members, gets_device_vote);
}

Result<void> await_device_votes(Context& context, const std::string& port) {
    if (totem::process::wait_until([&] { return all_get_device_vote(context); },
                                   std::chrono::seconds{30})) {
        return {};
    }
    if (const auto view = context.cluster.look(); view && device_may_wait(*view)) {
        return std::unexpected{
            "The QDevice does not vote for every node. Where 'corosync-qdevice-tool -sv' says "
            "Connected, it waits for qnetd's decision. Is a node that was removed still "
            "switched on? Then switch it off, and restart nothing before: it could get the "
            "vote, and both sides would write"};
    }
    return std::unexpected{
        "The QDevice is configured, but does not vote for every node. Check that TCP port " +
        totem::printable_text(port) + " is open; corosync-qdevice-tool -s has details"};
}

}  // namespace pvecm
