#include "pvecm/backup/running_ha.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <map>
#include <ostream>
#include <set>
#include <span>
#include <sys/stat.h>
#include <thread>

#include "cfs/core/tree/ha_status.h"
#include "pvecm/history/file_history.h"
#include "pvecm/offline/node_check.h"

namespace pvecm {

namespace running_ha {
namespace {

// HA rewrites its status files and renews its locks every 10 s.
constexpr std::chrono::seconds kRoundAtMost{15};
constexpr std::chrono::milliseconds kPollInterval{200};
// Older ones are not watched. The margin is for the clocks of other nodes.
constexpr std::time_t kRecentSeconds = 120;

bool has_resources(const cfs::TreeView& tree) {
    const cfs::EntryRef file = tree.resolve("/ha/resources.cfg");
    if (!file) {
        return false;
    }
    std::string text(file->content.size(), '\0');
    file->content.read(0, std::as_writable_bytes(std::span(text)));
    return offline::lists_ha_resources(text);
}

// Their times, by path.
std::map<std::string, std::time_t> recent_traces(const cfs::TreeView& tree) {
    std::map<std::string, std::time_t> traces;
    const std::time_t oldest = std::time(nullptr) - kRecentSeconds;
    tree.visit_entries(cfs::kRootInode, [&](const cfs::EntryRef& entry) {
        const auto time = static_cast<std::time_t>(entry->mtime);
        const std::string path = time >= oldest ? tree.path_of(entry->inode) : "";
        if (cfs::is_ha_status(path) || path.starts_with("/priv/lock/ha_")) {
            traces[path] = time;
        }
        return true;
    });
    return traces;
}

// Empty if none is renewed within a round.
std::string first_renewed(const std::string& mount,
                          const std::map<std::string, std::time_t>& traces) {
    const auto is_renewed = [&mount](const auto& trace) {
        struct stat status {};
        return ::stat((mount + trace.first).c_str(), &status) == 0 &&
               status.st_mtime != trace.second;
    };
    const auto deadline = std::chrono::steady_clock::now() + kRoundAtMost;
    while (std::chrono::steady_clock::now() < deadline) {
        if (const auto found = std::ranges::find_if(traces, is_renewed); found != traces.end()) {
            return found->first;
        }
        std::this_thread::sleep_for(kPollInterval);
    }
    return {};
}

}  // namespace
}  // namespace running_ha

bool would_mislead_ha(const cfs::TreeView& current, const RestoreScope& scope,
                      const std::vector<SavedFile>& plan) {
    std::set<std::string> guests;
    for (const cfs::Guest& guest : current.guests()) {
        guests.insert(current.path_of(guest.file->inode));
    }
    return scope.covers("") || std::ranges::any_of(plan, [&](const SavedFile& step) {
               return step.current == SavedFile::kPresent && guests.contains(step.file.path);
           });
}

std::string sign_of_ha(const Context& context, const cfs::TreeView& backup,
                       const cfs::TreeView& current) {
    if ((!running_ha::has_resources(backup) && !running_ha::has_resources(current)) ||
        offline::ha_disarm_state(context) == "disarmed") {
        return {};
    }
    if (offline::ha_runs_here()) {
        return "it runs on this node";
    }
    const auto traces = running_ha::recent_traces(current);
    if (traces.empty()) {
        return {};
    }
    if (context.terminal) {
        context.err << "Waiting " << running_ha::kRoundAtMost.count()
                    << " s to see whether HA has stopped on all nodes.\n"
                    << std::flush;
    }
    const std::string path = running_ha::first_renewed(Cfsd(context).mount(), traces);
    return path.empty() ? "" : "it has just written " + file_label(path);
}

}  // namespace pvecm
