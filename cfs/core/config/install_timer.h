// InstallTimer: when cfsd copies the tree's corosync.conf to its host, and when it asks the ring
// daemons to reload.
//
// Only the tree of an open epoch counts, since any other may still be replaced, and only a durable
// change, since a power cut may undo any other. A file that arrived by a rename is copied at once;
// any other after a second without change, since it may be half-written. The node that made the
// change asks for the reload once the others have had a second to write theirs. Any other node asks
// if its ring daemon still runs an old version some seconds later. So does the first, if the tree
// has another file by then that it does not copy.
//
// The ring daemon may give up the host's file for an older one, in order to join other nodes. If
// this tree outlasts that merge, those nodes install its file, so this one must look at it again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/tree/tree_view.h"
#include "totem/core/types.h"

namespace cfs {

using totem::Instant;

class InstallTimer {
  public:
    // Whenever a tree was published. Cheap when the file is as before.
    // `renamed`: the last change to the file was a rename.
    void look(Instant now, const TreeView& tree, NodeId self, bool renamed);
    // Status::in_sync of the replica.
    void set_in_sync(bool in_sync) noexcept { in_sync_ = in_sync; }
    // Status::members, likewise.
    void set_members(Instant now, const std::vector<NodeId>& members);
    // Replica::durable_version(), after each step and before look().
    void set_durable(std::uint64_t version) noexcept { durable_ = version; }
    // Member::ring_number(), likewise.
    void set_ring(std::uint64_t number) noexcept { ring_ = number; }
    // The host's file was replaced by one with this version. `leaving`: it removes this node,
    // which needs time to stop. After the reload the others would drop its leave message.
    void on_replaced(Instant now, std::uint64_t version, bool leaving = false);
    // The host had the tree's file already. The cfsd that put it there may have ended too soon to
    // ask for the reload.
    void on_found(Instant now, std::uint64_t version);
    // The version that the ring daemon runs with.
    void on_running(std::uint64_t version);
    // The ring daemon did not take the request, or did not answer in time.
    void reload_again(Instant now);
    // The connection was refused or lost. A daemon that starts reads the file by itself, so the
    // request is repeated only for as long as the old version is known to run.
    void reload_later(Instant now);

    // The text to copy, if that is due.
    [[nodiscard]] std::optional<std::string> take_copy(Instant now);
    [[nodiscard]] bool take_reload(Instant now);
    [[nodiscard]] std::optional<Instant> copy_at() const;
    [[nodiscard]] std::optional<Instant> reload_at() const noexcept { return reload_at_; }
    // The ring that wrote the host's file. 0 if this replica has only caught up with it.
    [[nodiscard]] std::uint64_t written_in() const noexcept { return host_written_in_; }
    // Whether the text that was taken last is still the cluster's, so that a copy may be repeated.
    [[nodiscard]] bool copy_is_current() const noexcept { return in_sync_ && taken_; }

  private:
    bool in_sync_ = false;
    std::uint64_t durable_ = 0;
    std::uint64_t changed_in_ = 0;  // the version of the first tree with this file
    std::uint64_t ring_ = 0;
    std::uint64_t tree_written_in_ = 0;
    std::uint64_t host_written_in_ = 0;
    bool looked_ = false;
    std::uint64_t seen_version_ = 0;  // of the tree's entry
    Digest seen_content_;             // two histories may give the entry the same version
    bool mine_ = false;               // this node made the change
    EntryRef file_;                   // the tree's, unless it is empty
    std::optional<Instant> copy_at_;
    bool taken_ = false;
    std::vector<NodeId> members_;
    Instant members_since_{};
    std::vector<NodeId> taken_with_;     // the members when a text was taken last
    std::uint64_t highest_running_ = 0;  // version of the ring daemon since then

    std::uint64_t host_version_ = 0;  // config_version of the host's file, once it was replaced
    std::uint64_t running_version_ = 0;
    bool same_version_ = false;  // the ring daemon's version cannot tell whether it has reloaded
    bool only_found_ = false;    // this cfsd has not replaced the host's file
    std::optional<Instant> reload_at_;
};

}  // namespace cfs
