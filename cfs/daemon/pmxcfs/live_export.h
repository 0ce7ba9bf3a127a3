// LiveExport: keeps config.db equal to the tree while cfsd runs, for jobs that back that file up.
//
// Each export is a new file that replaces the last by a rename, so a reader has a whole database
// and holds up nothing. Calls block for as long as the disk does.
//
// Source: docs/internals/files.md, "The import of config.db".
#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "cfs/daemon/alerts/alerts.h"
#include "cfs/daemon/pmxcfs/takeover_files.h"
#include "totem/core/result.h"
#include "totem/process/log.h"

namespace cfs {

class LiveExport {
  public:
    using Log = std::function<void(totem::process::Severity, const std::string&)>;

    // After take_over(), with the tree at the start. `alerts` outlives it.
    LiveExport(CommandLine line, const TreeView& tree, Alerts& alerts, Log log);

    // About once a second, and a `last` time at a clean stop.
    void poll(totem::Instant now, const TreeView& tree, bool last);
    // In any thread, just before the process ends, while the last poll() may still wait for the
    // disk. Unless that has finished, it lets the next start see what is done to config.db next.
    void end();

  private:
    [[nodiscard]] totem::Result<void> refresh(totem::Instant now, const TreeView& tree);
    [[nodiscard]] totem::Result<void> save_previous(totem::Instant now, TakeoverFiles::Found found,
                                                    const TreeView& tree);
    [[nodiscard]] totem::Instant charge_budget(totem::Instant now);
    [[nodiscard]] bool export_is_newer() const;
    void warn_of_deletion(totem::Instant now);
    void warn_of_lost_files(totem::Instant now, const std::string& saved, const TreeView& tree);
    void report(const totem::Result<void>& done);

    CommandLine line_;
    TakeoverFiles files_;
    Alerts* alerts_;
    Log log_;
    std::uint64_t first_version_;  // of the tree at the start
    bool started_empty_;           // and config.db may be the only copy of the files
    bool in_place_;                // config.db was there, and cfsd has not moved it away since
    std::string stamp_;  // of the last export, like the next two; empty: there has been none
    std::string fingerprint_;
    Digest compared_;  // the last tree that was found to need no export
    totem::Instant next_at_{};
    totem::Instant paid_until_{};  // when the disk's budget has covered all exports so far
    totem::Result<void> last_result_;
    std::atomic<bool> finished_{false};  // the last poll() has left a true export
    // Taken by save_previous() or by end(), so that config.db never looks deleted by moving away.
    std::atomic<bool> claimed_{false};
};

}  // namespace cfs
