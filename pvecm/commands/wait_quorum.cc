// `pvecm wait-quorum` returns when this node has quorum and its files are writable.
#include <chrono>
#include <ostream>
#include <thread>

#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"

namespace pvecm {

namespace {

// What is still missing; empty if nothing is. A node without a cluster needs only its files.
std::string missing_for_quorum(Context& context) {
    const FilesStatus files = Cfsd(context).status();
    if (files.reason != kCfsdUnused && !files.writable) {
        return files.reason_text.empty() ? files.reason : files.reason_text;
    }
    if (!context.config.exists()) {
        return files.writable ? "" : "this node is in no cluster, and cfsd is not running";
    }
    const auto view = context.cluster.look();
    if (!view) {
        return view.error().text;
    }
    return view->quorate ? "" : "no quorum";
}

int run_wait_quorum(Context& context, const Values& values) {
    using Clock = std::chrono::steady_clock;
    constexpr std::chrono::milliseconds kPause{200};
    const std::chrono::seconds timeout{values.number("timeout")};
    const auto deadline =
        values.find("timeout") != nullptr ? Clock::now() + timeout : Clock::time_point::max();
    for (std::string shown;; std::this_thread::sleep_for(kPause)) {
        const std::string missing = missing_for_quorum(context);
        if (missing.empty()) {
            return kDone;
        }
        if (Clock::now() >= deadline) {
            context.err << "gave up after " << timeout.count() << " s: " << missing << '\n';
            return kNotQuorate;
        }
        if (missing != shown) {
            context.err << "waiting: " << missing << '\n';
            shown = missing;
        }
    }
}

}  // namespace

Command wait_quorum_command() {
    return {"wait-quorum",
            "Wait until this node has quorum and /etc/pve is writable.",
            {.options = {{"timeout", Format::kInteger, "Give up after so many seconds."}}},
            run_wait_quorum};
}

}  // namespace pvecm
