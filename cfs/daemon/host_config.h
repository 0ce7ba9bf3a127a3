// The cluster's corosync.conf in the tree and the host's own copy of it, which the ring daemon
// reads.
//
// A copy in the tree with a higher config_version replaces the host's (config_copy.h), in a thread
// of its own: at once if it arrived by a rename, otherwise after a second without change, since it
// may be half-written. Then the ring daemons are asked to read their files again, by the node that
// made the change, once the others have had a second to write theirs; and by any other node that
// finds its ring daemon still on an old version some seconds later.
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

#include "cfs/core/tree/tree_view.h"
#include "cfs/daemon/config_copy.h"
#include "totem/client/group_client.h"

namespace cfs {

using totem::Instant;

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

    void plan(Instant at);
    void start_copy();

    std::shared_ptr<Shared> shared_;
    std::uint64_t seen_version_ = 0;  // of the tree's entry
    bool mine_ = false;               // this node made the change
    std::uint64_t host_version_ = 0;  // config_version of the host's file, once it was replaced
    std::uint64_t running_version_ = 0;
    bool same_version_ = false;  // the ring daemon's version cannot tell whether it has reloaded
    bool looked_ = false;
    NodeId self_ = totem::kNoNode;
    EntryRef waiting_;  // the tree's file, to be copied at `copy_at_`
    std::optional<Instant> copy_at_;
    std::optional<Instant> ask_at_;
    Asking asking_ = Asking::kNo;
    totem::client::Bytes request_;
};

}  // namespace cfs
