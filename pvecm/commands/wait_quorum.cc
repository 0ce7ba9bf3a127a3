// `pvecm wait-quorum` returns when this node has quorum and its files are writable.
#include <chrono>
#include <ostream>
#include <thread>

#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"
#include "totemctl/health/sentences.h"

namespace pvecm {

namespace {

// What is still missing; empty if nothing is. A node without a cluster needs only its files.
std::string missing_for_quorum(const totemctl::health::Snapshot& snapshot) {
    if (const health::Finding* problem = snapshot.health.blocker()) {
        const totemctl::health::Sentences say(snapshot);
        return problem->cause == health::Cause::kNoQuorum ? "no quorum" : say.problem(*problem);
    }
    // A short exchange between the replicas is no problem, but writes wait for it.
    const FilesStatus& files = snapshot.files;
    return files.writable || files.reason == kCfsdUnused ? "" : files.reason_text;
}

int run_wait_quorum(Context& context, const Values& values) {
    constexpr std::chrono::milliseconds kPause{200};
    const std::chrono::seconds timeout{values.number("timeout")};
    const auto deadline = values.find("timeout") != nullptr
                              ? std::chrono::steady_clock::now() + timeout
                              : std::chrono::steady_clock::time_point::max();
    totemctl::health::SnapshotSource source(sources_of(context),
                                            {.ask_members = false, .check_starts = false});
    for (std::string shown;; std::this_thread::sleep_for(kPause)) {
        const std::string missing = missing_for_quorum(source.take());
        if (missing.empty()) {
            return kDone;
        }
        if (std::chrono::steady_clock::now() >= deadline) {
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
