// Network: the machines, the rings that they form, and what votequorum tells their replicas.
//
// Each change runs the rings that it touches until they are at rest. A ring delivers every message
// at once, and the disks commit when no message is left.
#pragma once

#include <vector>

#include "cfs/core/replica/messages.h"
#include "tests/cfs/explorer/machine.h"

namespace cfs::explorer {

class Network {
  public:
    // What the ring daemon of a node knows. All of it is 0 while the node is off.
    struct Membership {
        NodeSet ring = 0;
        bool has_device = false;
        bool overridden = false;  // until the ring changes
        bool has_seen_all = false;
        std::uint64_t ring_number = 0;
    };

    explicit Network(const Configuration& configuration);

    // As Move::Kind::kConnect.
    void connect(NodeSet together, NodeSet device);
    // Boots all nodes, and forms a new ring of them even if they are in one.
    void connect_all();
    // Needs nodes of one ring, or a node that is off.
    void power_off(NodeSet nodes);
    void override_votes(NodeSet ring);
    void request(unsigned node, ReplicaInput input);
    // The ring loses power when only `node` has stored what follows from the request.
    void interrupt_request(unsigned node, ReplicaInput input);
    // The ring receives what `node` has sent, and is cut off from it before any reply arrives. A
    // device votes for `node`, which then also reboots.
    void cut_off_sender(unsigned node);
    // Begins a new view for the node, and returns its Hello. Only connect_all() may follow.
    [[nodiscard]] Hello take_hello(unsigned node);

    [[nodiscard]] const Configuration& configuration() const { return configuration_; }
    [[nodiscard]] const std::vector<Machine>& machines() const { return machines_; }
    [[nodiscard]] Machine& machine(unsigned node) { return machines_[node - 1]; }
    [[nodiscard]] const Machine& machine(unsigned node) const { return machines_[node - 1]; }
    [[nodiscard]] const Membership& membership(unsigned node) const { return members_[node - 1]; }
    // Whether the node's wait for an automatic override is over. A loss of quorum keeps that.
    [[nodiscard]] bool is_override_due(unsigned node) const { return (due_ & only(node)) != 0; }
    // Whether a ring has gone on sending without end.
    [[nodiscard]] bool is_restless() const { return restless_; }

  private:
    template <typename Action>
    void for_each(NodeSet nodes, const Action& action);
    [[nodiscard]] bool is_quorate(unsigned node) const;
    [[nodiscard]] View view_of(unsigned node) const;
    [[nodiscard]] VotingIs votes_of(unsigned node) const;
    void form_ring(NodeSet ring, bool has_device);
    void set_device_vote(NodeSet ring, bool has_device);
    void announce_quorum(NodeSet ring);
    bool deliver(NodeSet ring);
    void run(NodeSet ring, NodeSet working_disks, totem::Duration time);
    void settle(NodeSet ring);

    Configuration configuration_;
    std::vector<Machine> machines_;
    std::vector<Membership> members_;
    NodeSet due_ = 0;
    std::uint64_t ring_number_ = 0;
    bool restless_ = false;
};

}  // namespace cfs::explorer
