// StateLog: follows each node of an experiment, and keeps the changes of its NodeState.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "sim/experiment/observation.h"
#include "sim/node/sim_node.h"
#include "sim/trace/checker.h"

namespace sim {

class StateLog : public Checker {
  public:
    // `nodes` and `network` must outlive it.
    StateLog(Findings& findings, const SimNodes& nodes, const PacketNetwork& network);

    using Checker::on;
    void on(const TokenTaken& event) override;
    void on(const ContactChanged& event) override;
    void on(const Started& event) override;

    // After an event of this node.
    void look(Instant now, std::uint32_t node);
    // After a fault has begun or ended, which may have broken any ring.
    void look_at_all(Instant now);
    // Time 0: states are kept from here on.
    void start(Instant now);

    // These nodes are one ring, and all can write.
    [[nodiscard]] bool formed(NodeMask nodes) const;
    [[nodiscard]] std::vector<std::vector<NodeState>> take() { return std::move(states_); }

  private:
    // A NodeState that is cheap to make and to compare.
    struct Reading {
        bool up = false;
        bool frozen = false;
        bool operational = false;
        bool quorate = false;
        bool writable = false;
        RingId ring{};
        NodeMask members = 0;
        const char* read_only = "";
        Cause cause = Cause::kNone;
        bool quarantined = false;
        std::uint32_t device_votes = 0;
        friend bool operator==(const Reading&, const Reading&) = default;
    };
    struct Followed {
        Reading reading;
        bool stalled = false;    // a fault broke its ring, and no token has come since
        RingId known_to_cfsd{};  // before that, cfsd's status is about an earlier ring
        NodeMask quarantined_by = 0;
    };

    [[nodiscard]] Reading read(std::uint32_t index);
    [[nodiscard]] Cause cause_of(std::uint32_t index, const Reading& reading) const;
    // Frames can pass both ways between it and a running node that is not among `members`.
    [[nodiscard]] bool reaches_outsider(std::uint32_t node, NodeMask members) const;
    void follow(Instant now, std::uint32_t node);
    // One of these members does not run, or no relay connects it with the others.
    [[nodiscard]] bool broken(NodeMask members) const;
    // That, or the token needs a relay, which takes a moment to begin.
    [[nodiscard]] bool hindered(NodeMask members) const;
    void keep(Instant now, std::uint32_t node);

    const SimNodes* nodes_;
    const PacketNetwork* network_;
    std::vector<Followed> followed_;
    NodeMask reported_ = 0;  // another node has changed its mind on their quarantine
    std::optional<Instant> started_;
    std::map<RingId, std::uint64_t> ring_numbers_;
    std::vector<std::vector<NodeState>> states_;
};

// A node was not writable while a write of its own waited in vain, or far longer than the links
// explain, even if its cfsd saw no obstacle. That happens beside a slow disk or a hung cfsd.
void discount_waiting_writes(Observation& seen);

}  // namespace sim
