// OwnFile: whether this node's running corosync.conf is confirmed, forced or a draft, and which
// nodes its majority has gone on without. It yields the standing that the rules compare.
#pragma once

#include <optional>

#include "reconfig/rejoin/origin.h"
#include "reconfig/rejoin/peers.h"

namespace reconfig::rejoin {

class OwnFile {
  public:
    OwnFile(const Setup& setup, Origin stored);

    void load(const Setup& setup);
    // Whenever the ring or a peer's standing may have changed.
    void follow(Instant now, const Setup& setup, const RingState& ring, const Peers& peers);
    // The ring has lacked quorum for so long that HA has reset its nodes.
    void on_long_loss() noexcept { before_loss_.clear(); }
    // The file of `donor` is about to replace the running one. Returns whether that discards an
    // edit, as the last resort always may.
    [[nodiscard]] bool yield_to(const Standing& donor, bool last_resort);

    [[nodiscard]] const Standing& standing() const noexcept { return own_; }
    [[nodiscard]] const Origin& origin() const noexcept { return origin_; }
    // A node that this keeper had gone on without, and has heard with an override since its start;
    // else kNoNode. Both then have files that the other lacks.
    [[nodiscard]] NodeId taken_over_by() const noexcept { return taken_over_by_; }
    // A node that has taken the votes of this node's ring away while that was gone; else kNoNode.
    // The ring must not write, even when that node falls silent.
    [[nodiscard]] NodeId replaced_by() const noexcept { return replaced_by_; }

    friend bool operator==(const OwnFile&, const OwnFile&) = default;

  private:
    void follow_rollback(const FileId& file);
    void force(const Confirmed& base, std::uint64_t name);
    [[nodiscard]] bool follows_own_rescue(NodeId self) const;
    void keep(const Confirmed& record);
    void take_forks(std::vector<Fork> forks);
    void learn(const Standing& theirs);
    void notice_rival(const Standing& theirs);
    void confirm(const Setup& setup, const RingState& ring, const Peers& peers);
    void follow_members(const Setup& setup, const RingState& ring);
    void follow_quorum(const RingState& ring, const Peers& peers);
    [[nodiscard]] bool is_lone_keeper(const Setup& setup) const;
    void follow_contest(const Setup& setup, const Peers& peers);
    void notice_replacement(Instant now, const Setup& setup, const Peers& peers);
    void stop_ignoring(Instant now, const Peers& peers);
    void ignore_outvoted(Instant now, const Peers& peers);
    void notice_takeover(Instant now, const Peers& peers);
    void update_standing();

    Origin origin_;
    Standing own_;
    Confirmed running_;  // the record that the running file would get
    // The file before the running one, if this node has not seen it confirmed. Others may have.
    std::optional<Confirmed> predecessor_;
    // A file with a higher version, that builds on one before the running one.
    FileId rival_;
    FileId coming_;  // a fetched edit that is not confirmed for all, until the node has loaded it
    bool loaded_in_majority_ = false;  // see Candidate
    bool had_majority_ = false;        // since the start
    // Since the start, its ring has been a majority of several nodes' votes, or has had a sole
    // majority and lost a member. So the others cannot have gone on while it was off.
    bool was_present_ = false;
    // With a device: all nodes that have been members since the ring last gained quorum; ascending.
    std::vector<NodeId> quorate_with_;
    std::vector<NodeId> before_loss_;  // the same without quorum; it counts again when that returns
    bool rolled_back_ = false;         // the running file is older than one that was confirmed
    // The confirmed file that a rollback has put aside. It counts again for a later file.
    std::optional<Confirmed> before_rollback_;
    // It has started with a stored origin, as a new disk does not, and has had no quorum since.
    bool returning_ = !origin_.seen.empty();
    NodeId taken_over_by_ = kNoNode;
    NodeId replaced_by_ = kNoNode;
};

}  // namespace reconfig::rejoin
