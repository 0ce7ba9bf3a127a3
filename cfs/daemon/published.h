// What the threads of the mount see of the replica: the newest tree, the status, the cluster, and a
// way to ask for changes. The group thread publishes; everybody else reads, and nobody waits for
// more than a pointer.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "cfs/core/backlog/backlog.h"
#include "cfs/core/pmxcfs/state.h"
#include "cfs/daemon/alerts/alerts.h"
#include "cfs/daemon/api/shared_status.h"
#include "cfs/daemon/history/authors.h"
#include "cfs/fuse/files.h"
#include "health/write_watch.h"
#include "totem/host/follow_quorum.h"

namespace cfs {

class Published final : public Files {
  public:
    // Takes a wish to the group thread. False: there is none any more, and nothing was taken.
    using Forward = std::function<bool(Wish& wish, Completion& completion)>;
    using CallerNews = std::variant<CallerGone, LookedUp>;

    // `view` is what there is before anything is published; `set_debug` may be called in any
    // thread.
    Published(std::string node_name, TreeView view, std::function<void(bool)> set_debug);

    // Before the first reader.
    void set_forward(Forward forward) { forward_ = std::move(forward); }
    void set_on_caller(std::function<void(CallerNews)> tell) { on_caller_ = std::move(tell); }
    // `follows_quorum` holds until publish_setting().
    void set_host(bool proxmox, bool follows_quorum) {
        proxmox_ = proxmox;
        follows_quorum_ = follows_quorum;
    }

    [[nodiscard]] std::shared_ptr<const TreeView> snapshot() const override;
    [[nodiscard]] bool writable() const override;
    // The mount asks only on behalf of a change, so a no counts as a failed write.
    [[nodiscard]] bool accepting() const override;
    [[nodiscard]] bool defers_files() const override;
    [[nodiscard]] Status status() const override;
    [[nodiscard]] std::string date_and_time(Instant instant) const override;
    [[nodiscard]] ClusterInfo cluster() const override;
    [[nodiscard]] std::string node_name() const override { return node_name_; }
    void submit(Wish wish, Completion completion) override;
    void abandon(std::uint64_t caller) override { on_caller_(CallerGone{caller}); }
    void note_lookup(std::uint32_t thread) override;
    [[nodiscard]] AuthorId identify(std::uint32_t thread, std::uint32_t uid,
                                    std::string_view path) override {
        return authors_.identify(thread, uid, path);
    }
    [[nodiscard]] bool remembers(AuthorId author) const override {
        return authors_.find(author) != nullptr;
    }
    [[nodiscard]] BacklogSize backlog() const override;
    [[nodiscard]] AccessRules access_rules() const override {
        return proxmox_ || follows_quorum_ ? AccessRules::kProxmox : AccessRules::kPlain;
    }
    [[nodiscard]] IdProtection id_protection() const override { return id_protection_; }
    void set_id_protection(IdProtection protection) { id_protection_ = protection; }
    [[nodiscard]] bool debug() const override { return debug_; }
    void set_debug(bool on) override;
    [[nodiscard]] std::string cluster_log() const override;
    // Without the entries of witnesses.
    [[nodiscard]] std::string log_text(std::size_t count, std::string_view user) const;
    [[nodiscard]] std::string metrics() const override;
    [[nodiscard]] StatusVersions status_versions() const override;
    [[nodiscard]] SharedStatus& shared_status() const noexcept { return shared_status_; }
    [[nodiscard]] Alerts& alerts() noexcept { return alerts_; }
    [[nodiscard]] Authors& authors() noexcept { return authors_; }
    [[nodiscard]] health::WriteReport writes() const;
    // How long the store has been busy with its present commit.
    [[nodiscard]] totem::Duration storing() const;
    [[nodiscard]] PmxcfsStates pmxcfs() const;

    // By the group thread.
    void publish_storing(const DiskLag& lag) noexcept {
        storing_since_ = lag.open_since.value_or(Instant::max());
        backlog_since_ = lag.reported_since.value_or(Instant::max());
        backlog_changes_ = lag.changes;
    }
    void publish(std::shared_ptr<const TreeView> view);
    void publish(Status status);
    void publish_pmxcfs(const PmxcfsStates& states);
    [[nodiscard]] totem::host::FollowQuorum follow_quorum() const;
    void publish_setting(const totem::host::FollowQuorum& setting);
    // From then on nothing is shown as writable, even if the group thread has not run since.
    void publish_lease_end(Instant end) noexcept { lease_end_ = end; }
    // Counts its version up when it is another one.
    void publish(ClusterInfo cluster);
    // By the API thread: the address that a node gives for itself, shown in place of the node
    // list's from now on.
    void publish_address(NodeId node, const std::string& address);
    // By the API thread: the ids that the node list has given to a node since the last call. The
    // values and the address that are known under them may be those of a removed node.
    [[nodiscard]] std::set<NodeId> take_new_nodes();

  private:
    [[nodiscard]] bool renews_lock_of_ha(const Wish& wish) const;

    void show(ClusterInfo cluster);  // with the mutex held

    const std::string node_name_;
    const std::function<void(bool)> tell_debug_;
    Forward forward_;
    std::function<void(CallerNews)> on_caller_ = [](CallerNews /*news*/) {};
    std::atomic<bool> writable_{false};
    std::atomic<Instant> lease_end_{Instant::max()};
    std::atomic<Instant> storing_since_{Instant::max()};
    std::atomic<Instant> backlog_since_{Instant::max()};
    std::atomic<std::uint64_t> backlog_changes_{0};
    std::atomic<bool> accepting_{false};
    std::atomic<bool> migrating_{false};  // status_ has such processes
    std::atomic<bool> debug_{false};
    bool proxmox_ = false;  // Proxmox VE is installed
    std::atomic<bool> follows_quorum_{false};
    std::atomic<IdProtection> id_protection_{IdProtection::kNone};

    mutable std::mutex mutex_;
    std::shared_ptr<const TreeView> view_;  // by mutex_, as the rest
    Status status_;
    ClusterInfo cluster_;
    PmxcfsStates pmxcfs_;
    totem::host::FollowQuorum follow_quorum_;
    std::map<NodeId, std::string> addresses_;
    std::map<NodeId, std::string> names_;  // of the last node list; it outlasts the ring daemon
    std::vector<std::string> witnesses_;   // their host names, of the same list
    std::set<NodeId> new_nodes_;           // until they are taken, their values are not shown

    mutable std::mutex writes_mutex_;
    mutable health::WriteWatch writes_;  // by writes_mutex_, as the next
    std::uint64_t submitted_ = 0;

    mutable SharedStatus shared_status_{node_name_};  // has its own lock
    Alerts alerts_;                                   // likewise
    Authors authors_;                                 // likewise
};

}  // namespace cfs
