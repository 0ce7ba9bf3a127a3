// Views of the list of problems: `pvecm explain` for people, `pvecm health` for monitoring plugins,
// `pvecm metrics` for Prometheus, and `pvecm link status` and `qdevice status` for one part.
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/diagnosis/sources.h"
#include "pvecm/diagnosis/views.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/metrics.h"
#include "totemctl/health/verdicts.h"

namespace pvecm {

namespace {

constexpr Parameter kPrintJson{"json", Format::kFlag, "Print JSON."};

totemctl::health::Snapshot take_snapshot(Context& context) {
    return totemctl::health::SnapshotSource(sources_of(context)).take();
}

int run_explain(Context& context, const Values& values) {
    constexpr std::uint32_t kChangesShown = 10;
    const totemctl::health::Snapshot snapshot = take_snapshot(context);
    // A host without corosync.conf may have lost it, or have trouble with its own files.
    const bool troubled = snapshot.facts.config.lost || snapshot.facts.host.move.unfinished ||
                          !snapshot.facts.host.unfinished_join.empty() ||
                          (!snapshot.facts.replicas.empty() && snapshot.health.level() != 0);
    if (!troubled && !require_cluster(context)) {
        context.err << "A join replaces this host's /etc/pve, and the guests in it, with the "
                       "cluster's. MEMBER is any running node. With several links, also give this "
                       "host's addresses as -link0, -link1 and so on.\n"
                       "If this host was reinstalled, and its cluster still lists it, run: pvecm "
                       "add MEMBER -force\n";
        return kFailed;
    }
    if (const std::string* node = values.find("without")) {
        const auto verdict = reboot_verdict(snapshot, *node, values.flag("json"));
        if (!verdict) {
            context.err << verdict.error() << '\n';
            return kFailed;
        }
        context.out << verdict->text;
        context.err << verdict->note;
        return verdict->exit_status;
    }
    const auto write = values.flag("json") ? totemctl::health::explanation_json
                                           : totemctl::health::explanation_text;
    context.out << write(snapshot, values.number("last", kChangesShown));
    return snapshot.exit_status();
}

int run_health(Context& context, const Values& values) {
    const auto verdict = health_verdict(take_snapshot(context), values.flag("json"));
    context.out << verdict.text;
    return verdict.exit_status;
}

// A daemon that is down is a value to report, not a failure.
int run_metrics(Context& context, const Values& values) {
    const std::string text = metrics_text(take_snapshot(context));
    const std::string* path = values.find("output");
    if (path == nullptr) {
        context.out << text;
    } else if (const auto written = totemctl::health::replace_metrics_file(*path, text); !written) {
        context.err << written.error() << '\n';
        return kFailed;
    }
    return kDone;
}

template <auto Show, auto ShowJson>
int run_view(Context& context, const Values& values) {
    if (!require_cluster(context)) {
        return kFailed;
    }
    const totemctl::health::Snapshot snapshot = take_snapshot(context);
    if (!snapshot.ring.view) {
        context.err << "the ring daemon does not run or does not answer: see pvecm explain\n";
        return kRefused;
    }
    if (values.flag("json")) {
        context.out << ShowJson(snapshot);
        return kDone;
    }
    // The terminal wraps the lines, so that a command in them can be copied.
    context.out << Screen{.colour = Screen::of_stdout(context.terminal).colour}.printed(
        Show(snapshot));
    return kDone;
}

}  // namespace

Command link_status_command() {
    return {"link status",
            "Show state, round trip and loss of each link from this node, and what to do about a "
            "bad one.",
            {.options = {kPrintJson}},
            run_view<links_view, links_view_json>};
}

Command qdevice_status_command() {
    return {"qdevice status",
            "Show for which members the quorum device votes, and what to do if it does not.",
            {.options = {kPrintJson}},
            run_view<device_view, device_view_json>};
}

Command explain_command() {
    return {"explain",
            "Say what is wrong now and what to do, and why the membership changed.",
            {.options = {kPrintJson,
                         {"last", Format::kInteger, "Show so many changes. The default is 10."},
                         {"without", Format::kText,
                          "Say only whether the named node can be rebooted now; exit 0 if so."}}},
            run_explain};
}

Command health_command() {
    return {"health",
            "Print one line for monitoring, and exit with 0 (OK), 1 (warning) or 2 (critical).",
            {.options = {kPrintJson}},
            run_health};
}

Command metrics_command() {
    return {"metrics",
            "Print the state of the cluster in the Prometheus text format.",
            {.options = {{"output", Format::kText,
                          "Write the metrics to this file, and replace it atomically."}}},
            run_metrics};
}

}  // namespace pvecm
