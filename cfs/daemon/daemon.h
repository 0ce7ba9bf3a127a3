// One run of cfsd, from the command line to the end: opens everything, waits for signals, and ends
// in time whatever is stuck.
//
// Source: architecture.md decisions 9 and 10; cfs.md section 10.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cfs/daemon/alerts/store_alerts.h"
#include "cfs/daemon/api/api_thread.h"
#include "cfs/daemon/catch_up_wait.h"
#include "cfs/daemon/cluster_id_generator.h"
#include "cfs/daemon/config/local_config.h"
#include "cfs/daemon/control/control_thread.h"
#include "cfs/daemon/exit_codes.h"
#include "cfs/daemon/group_thread.h"
#include "cfs/daemon/history/history_thread.h"
#include "cfs/daemon/opened_store.h"
#include "cfs/daemon/options.h"
#include "cfs/daemon/pmxcfs/live_export.h"
#include "cfs/daemon/pmxcfs/takeover.h"
#include "cfs/daemon/polling_thread.h"
#include "cfs/daemon/published.h"
#include "cfs/daemon/store_thread.h"
#include "cfs/daemon/web_access.h"
#include "cfs/fuse/mount.h"
#include "totem/core/result.h"
#include "totem/process/log.h"
#include "totem/process/process.h"

namespace cfs {

class Daemon {
  public:
    // `log` outlives it.
    Daemon(CommandLine line, totem::process::Log& log);
    ~Daemon();
    Daemon(const Daemon&) = delete;
    Daemon& operator=(const Daemon&) = delete;
    Daemon(Daemon&&) = delete;
    Daemon& operator=(Daemon&&) = delete;

    // Everything that can fail, up to the mounted filesystem. Who is told to stop meanwhile stops
    // in time: run() ends at once, or the process ends in here when something is stuck.
    [[nodiscard]] totem::Result<void, totem::process::Failure> open();
    // Until told to stop; the exit status. May end the process itself, when something is stuck.
    [[nodiscard]] int run();

  private:
    using Deadline = std::chrono::steady_clock::time_point;

    [[nodiscard]] totem::Result<void, totem::process::Failure> open_all();
    void listen(const std::stop_token& opened);
    [[nodiscard]] totem::Result<void, totem::process::Failure> lock();
    [[nodiscard]] totem::Result<void, totem::process::Failure> meet_pmxcfs();
    [[nodiscard]] totem::Result<void, totem::process::Failure> open_store();
    void wait_until_ready();
    void serve_files();
    void decide_mode();
    void warn_of_dangling_links();
    [[nodiscard]] totem::Result<void, totem::process::Failure> refuse_strange_files() const;
    void make_history();
    void make_control();
    void make_group();
    void start_host_files();
    void on_signal(int signal);
    void begin_to_stop();
    [[nodiscard]] int stop();
    [[noreturn]] void leave_behind(const std::vector<std::string>& stuck, int status = kExitStuck);
    void fail(const std::string& why);
    void say(totem::process::Severity severity, const std::string& text);
    void set_debug(bool on);

    CommandLine line_;
    totem::process::Log& log_;
    std::unique_ptr<totem::process::PidFile> pid_file_;
    Takeover takeover_;
    StoreAlerts store_alerts_{log_};
    std::unique_ptr<Store> opened_;  // until its thread has it
    Replay replay_;                  // likewise
    SavedChanges saved_;             // until the control thread has them
    std::optional<Loaded> loaded_;
    bool local_ = false;
    bool disk_full_ = false;  // at the start
    std::unique_ptr<Published> published_;
    std::optional<WebAccess> web_access_;
    std::optional<ClusterIdGenerator> cluster_id_;
    std::unique_ptr<Mount> mount_;
    std::atomic<bool> files_lost_{false};  // with the database; nothing shows the empty tree
    Deadline fetch_by_;                    // then their lack is reported, once
    std::optional<CatchUpWait> catch_up_;  // if the mount is not served at once
    std::atomic<bool> holds_readers_{false};
    std::unique_ptr<ApiThread> api_;
    std::unique_ptr<HistoryThread> history_;
    std::unique_ptr<ControlThread> control_;  // the next two threads call it, so it outlives them
    std::unique_ptr<StoreThread> store_;
    std::unique_ptr<GroupThread> group_;
    std::optional<LocalConfig> local_config_;
    std::optional<LiveExport> config_db_;
    PollingThread host_files_;
    std::atomic<bool> failed_{false};
    std::atomic<const char*> opening_{""};  // what is under way
    std::atomic<bool> stopping_{false};
    Deadline leave_at_{};  // set before stopping_
};

// Why this daemon is, or is not, in local mode; an empty line: nothing to say.
struct Mode {
    bool local = false;
    std::string line;
};
struct ModeFacts {
    bool asked = false;            // -l
    bool host_config = false;      // the host has a corosync.conf
    bool tree_config = false;      // the tree has one
    bool was_in_cluster = false;   // the history has an epoch, or one was promised
    bool written_locally = false;  // since it was last in a cluster
    bool separated = false;        // see LocalConfig
};
[[nodiscard]] Mode mode_of(const ModeFacts& facts);

}  // namespace cfs
