// The thread that owns the replica: it moves bytes between the ring daemon's doors, the store's
// thread, the mount and the cores that decide (Member, ClusterWatch), and keeps their time.
//
// Nothing here waits for a disk, the ring daemon or the kernel. Before the ring daemon has told
// which node this is, what was loaded is shown and nothing can be written.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "cfs/core/replica/member.h"
#include "cfs/daemon/alerts/disk_alerts.h"
#include "cfs/daemon/alerts/invariant_alert.h"
#include "cfs/daemon/first_config.h"
#include "cfs/daemon/host_config.h"
#include "cfs/daemon/inbox.h"
#include "cfs/daemon/pmxcfs/pmxcfs_watch.h"
#include "cfs/daemon/published.h"
#include "cfs/daemon/status_log.h"
#include "cfs/daemon/status_text.h"
#include "cfs/daemon/store_thread.h"
#include "cfs/fuse/mount.h"
#include "totem/client/cluster_watch.h"
#include "totem/ipc/client_transport.h"
#include "totem/process/log.h"

namespace cfs {

class HistoryThread;

class GroupThread {
  public:
    struct Options {
        bool local = false;
        bool disk_full = false;  // the store could be opened for reading only
        std::string disk;        // its name, for the log
        Life life{};
        std::string door_suffix;
        std::string corosync_conf;  // the host's
        std::string root;           // of the host's paths
        // Its text, to begin a new tree with. Empty: not to.
        std::string first_corosync_conf;
        // Called in this thread: it cannot go on, for this reason.
        std::function<void(const std::string&)> on_failure;
        // Called in this thread with what the service manager shows.
        std::function<void(const std::string&)> on_status;
    };
    // All of these outlive it.
    struct Around {
        Published& published;
        Mount& mount;
        HistoryThread& history;
        totem::process::Log& log;
    };
    GroupThread(Options options, Around around);
    ~GroupThread();
    GroupThread(const GroupThread&) = delete;
    GroupThread& operator=(const GroupThread&) = delete;
    GroupThread(GroupThread&&) = delete;
    GroupThread& operator=(GroupThread&&) = delete;

    // The store's thread, which must outlive run(), and what was in the store.
    void start(StoreThread& store, Loaded loaded);
    // In any thread.
    void stored(StoreThread::Answer answer);
    [[nodiscard]] bool submit(Wish& wish, Files::Completion& completion);
    void tell(Published::CallerNews news) { static_cast<void>(inbox_.push(news)); }
    // Ends a conflict in favour of `node`'s side; see Keep.
    void keep(NodeId node, Files::Completion completion);
    // Leaves the group and ends; false when that took longer.
    [[nodiscard]] bool stop(std::chrono::steady_clock::time_point deadline);
    // Grows as long as it is not stuck.
    [[nodiscard]] std::uint64_t rounds() const noexcept { return rounds_; }
    // It wakes at least that often.
    static constexpr std::chrono::milliseconds kRoundAtLeast{500};

  private:
    struct Asked {
        Wish wish;
        Files::Completion completion;
    };
    struct KeepAsked {
        NodeId node;
        Files::Completion completion;
    };
    struct StopAsked {};
    using Item = std::variant<Asked, Published::CallerNews, KeepAsked, StoreThread::Answer,
                              StopAsked, HostConfig::Written>;

    void run();
    void wait();
    void do_what_is_due(Instant now);
    void on(Instant now, Asked& item);
    void on(Instant now, Published::CallerNews& item) {
        if (member_) {
            std::visit([&](auto news) { step(now, news); }, item);
        }
    }
    void on(Instant now, StoreThread::Answer& item);
    void on(Instant now, KeepAsked& item);
    void on(Instant now, StopAsked& item);
    void on(Instant now, HostConfig::Written& item);
    void on_door(Instant now, const totem::client::Input& input);
    void step(Instant now, ReplicaInput input);
    void perform(Instant now);
    void watch(Instant now, const totem::client::Input& input);
    void on_cluster(Instant now, const totem::client::Cluster& cluster);
    void become_member(Instant now, NodeId self);
    void show_tree(Instant now);
    void show_status(Instant now);
    void tell_of_status(Instant now);
    void show_cluster();
    void tell_of_silence(Instant now);
    void tell_of_trouble(Instant now, const std::string& text);
    void import_host_config();
    void say(const Line& line);
    [[nodiscard]] std::string name_of(NodeId node) const;

    const Options options_;
    // Looked up before the thread starts, since that reads the disk.
    const totem::host::FollowQuorum host_default_ = totem::host::follow_quorum({}, options_.root);
    Around around_;
    totem::ipc::ClientTransport transport_;
    totem::client::ClusterWatch watch_;
    totem::client::ClusterEffects watch_effects_;
    std::optional<Instant> watch_wake_;
    std::optional<Loaded> loaded_;  // until there is a member
    std::optional<Member> member_;
    MemberEffects effects_;
    std::optional<Instant> member_wake_;
    NodeId self_ = totem::kNoNode;
    bool stopping_ = false;
    bool over_ = false;

    StoreThread* store_ = nullptr;
    std::optional<totem::Duration> disk_wait_;  // absent without files_follow_quorum
    DiskAlerts disk_alerts_{around_.published.alerts(), around_.log};
    InvariantAlert invariant_alert_{around_.published.alerts(), around_.log};

    // Of the tree that the mount shows.
    Position shown_position_;
    Digest shown_state_;

    std::uint64_t next_ticket_ = 1;
    std::map<std::uint64_t, Files::Completion> waiting_;
    Inbox<Item> inbox_;
    HostConfig host_config_;                   // its thread may use the inbox as long as this lives
    std::optional<FirstConfig> first_config_;  // once there is a member
    bool importing_ = false;                   // an operation of it is asked for
    StatusLog status_log_;
    Words words_;
    PmxcfsWatch pmxcfs_{options_.door_suffix, around_.published, around_.log, words_};
    Instant began_{};
    bool told_of_silence_ = false;
    std::set<totem::client::Door> closed_doors_;    // could not be connected to when last tried
    std::map<std::string, Instant> told_troubles_;  // when

    std::atomic<std::uint64_t> rounds_{0};
    std::mutex mutex_;
    std::condition_variable ended_changed_;
    bool ended_ = false;  // by mutex_
    std::thread thread_;
};

}  // namespace cfs
