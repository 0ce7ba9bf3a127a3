// ControlThread: answers pvecm (cfs/control/protocol.h), for this node or through another one.
//
// It has a thread of its own so that it costs writers nothing. No request waits long for the disk.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cfs/daemon/config/config_reissue.h"
#include "cfs/daemon/control/control_peers.h"
#include "cfs/daemon/control/control_socket.h"
#include "cfs/daemon/control/saved_changes.h"
#include "cfs/daemon/control/snapshot_pages.h"
#include "cfs/daemon/control/start_check.h"
#include "cfs/daemon/history/author_relay.h"
#include "cfs/daemon/inbox.h"
#include "cfs/daemon/published.h"
#include "cfs/daemon/store_thread.h"
#include "totem/process/log.h"

namespace cfs {

class ControlThread {
  public:
    struct Options {
        bool local = false;
        std::string socket_path;
        std::string door_suffix;
        std::string corosync_conf;
        std::string database;  // its path
        std::string disk;      // that of the database, for people
        // Called in this thread: the administrator keeps this node's side of a conflict.
        std::function<void(NodeId, Files::Completion)> keep;
        // Answers the requests of cfs/control/history.h.
        std::function<control::Reply(const control::Request&)> history;
        AuthorRelay::Record record_authors;
        std::function<bool()> files_lost;  // the tree is empty only because of damage
        std::function<bool()> mount_hangs;
        std::function<bool()> holds_readers;
    };
    // `files` and `log` outlive it.
    ControlThread(Options options, SavedChanges saved, Published& files, totem::process::Log& log);
    ~ControlThread();
    ControlThread(const ControlThread&) = delete;
    ControlThread& operator=(const ControlThread&) = delete;
    ControlThread(ControlThread&&) = delete;
    ControlThread& operator=(ControlThread&&) = delete;

    // `store` must last until stop().
    void start(StoreThread& store);
    // In any thread: the store has saved divergent changes.
    void changes_were_saved(const Aside& aside);
    void begin_to_stop();
    // Waits until the thread has ended; false when that took longer.
    [[nodiscard]] bool stop(std::chrono::steady_clock::time_point deadline);

  private:
    struct Wakeup {
        enum class Kind : std::uint8_t { kKept, kStop };
        Kind kind{};
        std::uint64_t ticket = 0;  // of a keep request, with its result
        Done done{};
    };
    // A request that another node has to answer.
    struct Forwarded {
        std::uint32_t node = 0;
        Instant deadline{};
    };

    void run();
    void wait();
    void on_request(Instant now, const ControlSocket::Received& received);
    void on_message(Instant now, const ControlPeers::Message& message);
    void fail_lost_requests(Instant now);
    [[nodiscard]] std::string answer(Instant now, const control::Request& request);
    [[nodiscard]] control::Reply perform(Instant now, const control::Request& request);
    [[nodiscard]] bool take_wakeups();
    void keep(std::uint64_t ticket, std::uint32_t node);
    [[nodiscard]] control::State state(const Status& status) const;
    [[nodiscard]] std::string name_of(std::uint32_t node) const;
    [[nodiscard]] control::Reply dismiss(Instant now, const std::string& id);
    [[nodiscard]] control::Reply ask_history(const control::Request& request);
    void refresh_saved(Instant now);
    void log(totem::process::Severity severity, const std::string& text);

    const Options options_;
    StoreThread* store_ = nullptr;
    Published& files_;
    totem::process::Log& log_;
    SavedChanges saved_;
    Inbox<Aside> newly_saved_;
    std::future<control::Reply> history_;  // a request that has outlasted its time
    SnapshotPages snapshots_;
    NodeStartCheck start_check_;
    ControlSocket socket_;
    ControlPeers peers_;
    std::map<std::uint64_t, Forwarded> forwarded_;  // by ticket
    ConfigReissue reissue_{options_.corosync_conf, files_, peers_, log_};
    AuthorRelay authors_{files_.authors(), peers_, options_.local, options_.record_authors};
    Inbox<Wakeup> wakeups_;
    std::future<void> thread_;
};

}  // namespace cfs
