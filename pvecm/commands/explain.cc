// `pvecm explain` says why the membership changed and what is wrong now. `pvecm metrics` prints the
// same state for Prometheus.
#include <filesystem>
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/diagnosis/explanation.h"
#include "pvecm/diagnosis/metrics.h"
#include "pvecm/membership/local_state.h"

namespace pvecm {

namespace {

int run_explain(Context& context, const Values& values) {
    constexpr std::uint32_t kChangesShown = 10;
    if (!require_cluster(context)) {
        return kFailed;
    }
    const Snapshot snapshot = SnapshotSource(context).take();
    const auto write = values.flag("json") ? explanation_json : explanation_text;
    context.out << write(snapshot, values.number("last", kChangesShown));
    return snapshot.exit_status();
}

// The collector must never read half of a file.
std::optional<std::string> replace_metrics_file(const std::string& name, const std::string& text) {
    std::error_code error;
    const std::filesystem::path path = std::filesystem::absolute(name, error);
    const auto status = std::filesystem::symlink_status(path, error);
    if (name.empty() || (exists(status) && !is_regular_file(status))) {
        return "--output '" + name + "': must name a regular file";
    }
    if (!std::filesystem::is_directory(path.parent_path(), error)) {
        return "--output '" + name + "': its directory does not exist";
    }
    return membership::overwrite_file(path, 0644, text);
}

// A daemon that is down is a value to report, not a failure.
int run_metrics(Context& context, const Values& values) {
    const std::string text = metrics_text(SnapshotSource(context).take());
    const std::string* path = values.find("output");
    if (path == nullptr) {
        context.out << text;
    } else if (const auto error = replace_metrics_file(*path, text)) {
        context.err << *error << '\n';
        return kFailed;
    }
    return kDone;
}

}  // namespace

Command explain_command() {
    return {"explain",
            "Say why the membership changed, why there is no quorum, and what to look at.",
            {.options = {{"json", Format::kFlag, "Print JSON."},
                         {"last", Format::kInteger, "Show so many changes. The default is 10."}}},
            run_explain};
}

Command metrics_command() {
    return {"metrics",
            "Print the state of the cluster in the Prometheus text format.",
            {.options = {{"output", Format::kText, "Replace this file atomically instead."}}},
            run_metrics};
}

}  // namespace pvecm
