// `pvecm config check FILE` and `pvecm config apply FILE`.
//
// Exit status: 0; 1 if a member has not applied a file that was written; 255 for a problem.
#include <ostream>

#include "pvecm/change/observe.h"
#include "pvecm/change/report.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"

namespace pvecm {

namespace {

const char* check_verdict(const ConfigReview& review) {
    if (!review.compared) {
        return "This node has no usable configuration to compare the file with.";
    }
    if (!review.comparison.refusals.empty()) {
        return "The file is valid, but pvecm config apply needs -force, and every node a restart.";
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
        context.out << check_verdict(report.review) << '\n';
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
totem::Result<WrittenConfig, std::string> write_config(Context& context, const std::string& text,
                                                       const std::string& path, bool force,
                                                       bool live) {
    constexpr std::chrono::seconds kReloadTimeout{15};
    StagedChange change{context, "config apply"};
    auto draft = ConfigChange::replace(context, text, path);
    if (!draft) {
        return totem::Unexpected{draft.error()};
    }
    if (in_local_mode(context)) {
        return draft->commit();  // it reaches no other node
    }
    const std::string running = running_text(context);
    auto error = change.plan(
        *draft, {.request = {.concerns_all = changes_key(context, running, *draft), .force = force},
                 .base = running,
                 .reload_timeout = live ? kReloadTimeout : std::chrono::seconds{0}});
    error = error ? error : change.run();
    if (!change.written()) {
        return totem::Unexpected{error.value_or("") + "\nNothing was changed."};
    }
    change.finish();
    return *change.written();
}

int run_config_apply(Context& context, const Values& values) {
    const std::string& path = values.text("file");
    const auto text = read_text(path);
    if (!text) {
        return refuse_change(context, text.error());
    }
    ConfigReport report{review_config(context, *text, path)};
    const bool live = report.review.comparison.refusals.empty();
    if (!report.review.problems.empty() || (!live && !values.flag("force"))) {
        context.out << report_text(report, values.flag("json"));
        return refuse_change(
            context,
            live ? "Nothing was changed."
                 : "Nothing was changed. pvecm link move changes addresses without a restart. "
                   "To install the file and then restart every node, give -force");
    }
    const auto written = write_config(context, *text, path, values.flag("force"), live);
    if (!written) {
        return refuse_change(context, written.error());
    }
    report.version = written->version;
    report.nodes = uptake_of(context, *written);
    context.out << report_text(report, values.flag("json"));
    if (report.review.needs_restart() && !values.flag("json")) {
        context.out
            << "Some changes need a restart. On each node in turn: systemctl restart totemd\n";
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
                     kConfigJson}},
        run_config_apply};
}

}  // namespace pvecm
