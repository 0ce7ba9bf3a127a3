// The cluster's corosync.conf in the tree and the host's own copy of it, which the ring daemon
// reads.
//
// A copy in the tree with a higher config_version replaces the host's (config_copy.h), in a thread
// of its own. Then the ring daemons are asked to read their files again. InstallTimer says when.
//
// Source: cfs.md 4.3.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "cfs/core/config/install_timer.h"
#include "cfs/core/tree/tree_view.h"
#include "cfs/daemon/config_copy.h"
#include "totem/client/group_client.h"

namespace cfs {

class HostConfig {
  public:
    // The outcome of one look, for the owner's thread.
    using Written = ConfigCopied;
    // `done` is called in the thread of this.
    HostConfig(std::string path, std::function<void(Written)> done, std::string root = {});
    ~HostConfig();  // waits for nothing: a write that hangs is left to the process's end
    HostConfig(const HostConfig&) = delete;
    HostConfig& operator=(const HostConfig&) = delete;
    HostConfig(HostConfig&&) = delete;
    HostConfig& operator=(HostConfig&&) = delete;

    // At the start: a ring daemon without a valid file cannot run, and no epoch would ever open.
    void repair(const TreeView& tree);
    // Status::in_sync and Status::members, whenever they may have changed.
    void on_status(Instant now, bool in_sync, const std::vector<NodeId>& members);
    // Replica::durable_version(), after each step. `regular`: Status::commits_config.
    void on_durable(std::uint64_t version, bool regular = false) noexcept {
        timer_.set_durable(version);
        regular_ = regular;
    }
    void on_ring(std::uint64_t number) noexcept { timer_.set_ring(number); }
    // See CopyTarget.
    void set_disk_wait(std::optional<totem::Duration> wait);
    // Whenever something was published. Cheap when the file is as before.
    // `renamed`: the last change to the file was a rename.
    void look(Instant now, const TreeView& tree, NodeId self, bool renamed = false);
    void on_written(Instant now, const Written& written);
    // The version that the ring daemon runs with.
    void on_running(Instant now, std::uint64_t version);

    // As a client of cfg: asks for the reload when it is due. Actions and inputs as in
    // group_client.h.
    [[nodiscard]] std::optional<Instant> wake_at() const;
    void wake(Instant now, std::vector<totem::client::Action>& actions);
    // A line about how it went, or nothing.
    [[nodiscard]] std::string on_door(Instant now, const totem::client::Input& input,
                                      std::vector<totem::client::Action>& actions);

  private:
    enum class Asking : std::uint8_t { kNo, kConnecting, kAsked };
    struct Shared;

    void follow_timer(Instant now);

    std::shared_ptr<Shared> shared_;
    InstallTimer timer_;
    NodeId self_ = totem::kNoNode;
    bool regular_ = false;
    bool logged_silence_ = false;  // since the last copy
    Asking asking_ = Asking::kNo;
    totem::client::Bytes request_;
};

}  // namespace cfs
