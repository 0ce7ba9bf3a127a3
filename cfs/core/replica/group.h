// Group: what a replica knows of its surroundings: the members, the ring, quorum and the votes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/names.h"
#include "cfs/core/replica/voting.h"

namespace cfs::replication {

class Group {
  public:
    explicit Group(Context& context) : context_(&context) {}

    // `newcomer`: this replica's database has never been in an open epoch.
    void enter(const View& view, bool newcomer);
    void leave();
    void on(const QuorumIs& input);
    void on(const DeviceIs& input) { device_votes_ = input.voting; }
    void on(ForeignAre& input);
    // Returns whether voting(), two_node() or follows_quorum() have changed.
    bool set_voting(VotingIs input);
    // The member has sent a message in this replica's format.
    void understood(NodeId node) { understood_.insert(node); }
    // A member uses a later format, so the order of this view is not known here.
    void met_newer_format() { newer_format_ = true; }
    void set_older(std::vector<NodeId> nodes) { older_ = std::move(nodes); }
    void set_established(bool established) noexcept { established_ = established; }
    // This replica is synced in an open epoch, with these members.
    void shares_epoch(const Voting& votes, const std::vector<NodeId>& synced);

    [[nodiscard]] bool joined() const { return nodes_.contains(context_->self()); }
    [[nodiscard]] ViewName view_name() const noexcept { return view_name_; }
    [[nodiscard]] std::uint64_t ring_number() const noexcept { return ring_ ? ring_->seq : 0; }
    [[nodiscard]] Instant view_since() const noexcept { return view_since_; }
    // The members that take part: those with exactly one process in the group.
    [[nodiscard]] const std::set<NodeId>& nodes() const noexcept { return nodes_; }
    [[nodiscard]] const Voting& voting() const noexcept { return voting_; }
    [[nodiscard]] bool two_node() const noexcept { return configured_.two_node; }
    [[nodiscard]] bool follows_quorum() const noexcept { return configured_.follows_quorum; }
    [[nodiscard]] bool listed(NodeId node) const { return voting_.listed(node); }
    [[nodiscard]] const QuorumIs& quorum() const noexcept { return quorum_; }
    [[nodiscard]] bool device_votes() const { return voting_.has_device() && device_votes_; }
    [[nodiscard]] const std::vector<NodeId>& foreign() const noexcept { return foreign_; }
    // As Status::established.
    [[nodiscard]] bool established() const noexcept { return established_; }
    [[nodiscard]] bool yields_to_foreign() const { return !foreign_.empty() && !established_; }
    [[nodiscard]] bool newer_format() const noexcept { return newer_format_; }
    // The members whose release is too old to write with, ascending.
    [[nodiscard]] const std::vector<NodeId>& older() const noexcept { return older_; }
    [[nodiscard]] bool is_understood(NodeId node) const { return understood_.contains(node); }
    // Whether the replica may propose, promise, order and acknowledge.
    [[nodiscard]] bool may_act() const {
        return quorum_.quorate && !yields_to_foreign() && !newer_format_ && older_.empty() &&
               joined();
    }

    // Whether half of the votes may be a replica quorum: the ring has exactly half and a quorum
    // device is configured, or the group has and two_node is in force.
    [[nodiscard]] bool may_act_as_half() const;
    [[nodiscard]] bool alone_in_ring() const noexcept { return ring_nodes_.size() == 1; }
    // Whether the ring is too small for a replica quorum, whichever cfsd runs on it.
    [[nodiscard]] bool is_cut_off() const;
    // Whether quorum has lasted since this replica was in an open epoch without an override.
    // With two_node, that epoch must have had both nodes.
    [[nodiscard]] bool kept_quorum() const noexcept { return kept_quorum_; }
    // The nodes that have not shared an epoch with this one since they joined the ring, and when
    // they joined it.
    [[nodiscard]] const std::map<NodeId, Instant>& unmet() const noexcept { return unmet_; }

  private:
    [[nodiscard]] Voting votes_in_force() const;

    Context* context_;
    std::optional<RingId> ring_;
    std::vector<NodeId> ring_nodes_;
    ViewName view_name_{};
    Instant view_since_;
    std::set<NodeId> nodes_;
    std::set<NodeId> understood_;
    std::map<NodeId, Instant> unmet_;
    bool newer_format_ = false;
    std::vector<NodeId> older_;
    QuorumIs quorum_;
    bool kept_quorum_ = false;
    bool device_votes_ = false;
    VotingIs configured_;
    bool newcomer_ = false;  // when it entered the view
    Voting voting_;          // votes_in_force()
    std::vector<NodeId> foreign_;
    bool established_ = false;
};

}  // namespace cfs::replication
