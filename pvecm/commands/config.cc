// `pvecm config check FILE` and `pvecm config apply FILE`.
//
// Exit status: 0; 1 if a member has not applied a file that was written; 255 for a problem.
#include <algorithm>
#include <csignal>
#include <ostream>

#include "pvecm/change/observe.h"
#include "pvecm/change/report.h"
#include "pvecm/change/running_config.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/offline/offline_change.h"
#include "totem/host/follow_quorum.h"

namespace pvecm {

namespace {

const char* check_verdict(const ConfigReview& review) {
    if (!review.compared) {
        return "This node has no usable configuration to compare the file with.";
    }
    if (!review.comparison.refusals.empty()) {
        return "The file is valid, but pvecm config apply needs -offline, which restarts all "
               "nodes' daemons.";
    }
    return review.warnings.empty() ? "The file has no problems."
                                   : "The file is valid, but see the warnings above.";
}

int run_config_check(Context& context, const Values& values) {
    const std::string& path = values.text("file");
    const auto text = read_text(path);
    if (!text) {
        return refuse_change(context, text.error());
    }
    const ConfigReport report{review_config(context, *text, path)};
    context.out << report_text(report, values.flag("json"));
    if (!report.review.problems.empty()) {
        return kFailed;
    }
    if (!values.flag("json")) {
        const auto file = totem::config::parse(*text, path).draft;
        const auto* const key = file ? file->find("quorum.files_follow_quorum") : nullptr;
        const auto setting = totem::host::follow_quorum(
            key != nullptr ? std::optional(key->text == "yes") : std::nullopt);
        const std::string& paused = report.review.device_note;
        context.out << paused << (paused.empty() ? "" : "\n")
                    << follow_quorum_line(setting.on, setting.why) << check_verdict(report.review)
                    << '\n';
    }
    return kDone;
}

// A node that is offline cannot fetch a file that is sealed with another key.
bool changes_key(Context& context, const std::string& running, const ConfigChange& draft) {
    const auto old = candidate_of(context, running, "corosync.conf").loaded.draft;
    const auto& next = draft.config().totem;
    return old && next.secauth && old->totem.key != next.key;
}

// Once the file is written, the report says which nodes have applied it.
Result<WrittenConfig> write_config(Context& context, StagedChange& change, const Values& values,
                                   const std::string& text, bool live) {
    constexpr std::chrono::seconds kReloadTimeout{15};
    const bool force = values.flag("force");
    auto draft = ConfigChange::replace(context, text, values.text("file"));
    if (!draft) {
        return std::unexpected{draft.error()};
    }
    if (in_local_mode(context)) {
        return draft->commit();  // it reaches no other node
    }
    const std::string running = config_in_use(context).text;
    auto done = change.plan(
        *draft, {.request = {.concerns_all = changes_key(context, running, *draft), .force = force},
                 .base = running,
                 .reload_timeout = live ? kReloadTimeout : std::chrono::seconds{0}});
    done = done ? change.run() : done;
    if (!change.written()) {
        return std::unexpected{done.error_or("") + "\nNothing was changed."};
    }
    change.finish();
    return *change.written();
}

int apply_offline(Context& context, const Values& values, const std::string& text) {
    if (values.flag("force")) {
        return refuse_change(context, "-force skips no check of -offline: leave one of them out");
    }
    const bool json = values.flag("json");
    ConfigReport report{review_for_restart(context, text, values.text("file"))};
    if (!json || !report.review.problems.empty()) {
        context.out << report_text(report, json);
    }
    if (!report.review.problems.empty()) {
        return refuse_change(context, "Nothing was changed.");
    }
    // A lost terminal must not leave all daemons stopped. ssh inherits the ignored SIGHUP.
    std::signal(SIGHUP, SIG_IGN);
    std::signal(SIGPIPE, SIG_IGN);
    offline::OfflineChange change{context, json ? context.err : context.out};
    if (const auto done = change.plan(text, values.text("file"), values.flag("yes")); !done) {
        return refuse_change(context, done.error() + "\nNothing was changed.");
    }
    if (const auto done = change.run(); !done) {
        return refuse_change(context, done.error());
    }
    report = {json ? report.review : ConfigReview{}, change.file().version,
              uptake_of(context, change.file())};
    context.out << report_text(report, json);
    return all_members_applied(report.nodes) ? kDone : kRefused;
}

std::uint64_t config_version_in(const std::string& text) {
    const auto file = totem::config::parse(text, "corosync.conf").draft;
    return file ? file->totem.config_version : 0;
}

std::uint64_t shared_version(const Context& context) {
    const auto text = read_text(context.shared_config_path);
    return text ? config_version_in(*text) : 0;
}

int run_config_apply(Context& context, const Values& values) {
    const std::string& path = values.text("file");
    const auto text = read_text(path);
    if (!text) {
        return refuse_change(context, text.error());
    }
    if (values.flag("offline")) {
        return apply_offline(context, values, *text);
    }
    // The newest version that the file's author can have seen. A change that holds the lock may
    // have written already.
    std::uint64_t known = shared_version(context);
    if (ClusterLock::is_taken(change_lock(context))) {
        known = std::min(known, config_version_in(*text));
    }
    StagedChange change{context, "config apply"};
    ConfigReport report{review_config(context, *text, path)};
    if (report.review.problems.empty() && change.locked() && shared_version(context) > known) {
        context.out << report_text(report, values.flag("json"));
        return refuse_change(context, "Nothing was changed: another change ran meanwhile, and " +
                                          path + " may undo it. Edit a new copy of " +
                                          context.shared_config_path);
    }
    const bool live = report.review.comparison.refusals.empty();
    if (!report.review.problems.empty() || (!live && !values.flag("force"))) {
        context.out << report_text(report, values.flag("json"));
        return refuse_change(
            context,
            live ? "Nothing was changed."
                 : "Nothing was changed. pvecm link move changes addresses without a restart. "
                   "To install the file and restart the daemons on all nodes, give -offline; to "
                   "only install it, -force");
    }
    const auto written = write_config(context, change, values, *text, live);
    if (!written) {
        return refuse_change(context, written.error());
    }
    report.version = written->version;
    report.nodes = uptake_of(context, *written);
    context.out << report_text(report, values.flag("json"));
    if (report.review.needs_restart() && !values.flag("json")) {
        context.out
            << "Some changes need a restart. On each node in turn: systemctl restart totemd\n"
               "For a new port or transport, restart all at once: repeat the command with "
               "-offline\n";
    }
    return !live || all_members_applied(report.nodes) ? kDone : kRefused;
}

constexpr Parameter kConfigFile{"file", Format::kText, "A whole corosync.conf."};
constexpr Parameter kConfigJson{"json", Format::kFlag, "Print the result as JSON."};

}  // namespace

Command config_check_command() {
    return {"config check",
            "Show a file's problems, and whether each change is live or needs a restart.",
            {.arguments = {kConfigFile}, .options = {kConfigJson}},
            run_config_check};
}

Command config_apply_command() {
    return {
        "config apply",
        "Make a file the cluster's configuration, with a higher version.",
        {.arguments = {kConfigFile},
         .options = {{"force", Format::kFlag,
                      "Install a file that running nodes would refuse, or that may cost quorum."},
                     kConfigJson,
                     {"offline", Format::kFlag,
                      "Install it over ssh and restart the daemons on all nodes. Needs no quorum."},
                     {"yes", Format::kFlag,
                      "With -offline, confirm that any node which the new file no longer lists is "
                      "switched off for good."}}},
        run_config_apply};
}

}  // namespace pvecm
