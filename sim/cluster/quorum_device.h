// QuorumDevice: a client like corosync-qdevice on each node, and the way to their arbiter.
//
// A client registers with its daemon through votequorum's IPC, reports each ring to the arbiter and
// passes the verdict on in polls. When it has not reached the arbiter for
// QuorumOptions::client_timeout(), it withdraws its vote.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/cluster/arbiter.h"
#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class QuorumDevice {
  public:
    // `nodes` must outlive it. Without a configured device it does nothing.
    QuorumDevice(const Surroundings& world, const SimNodes& nodes);

    // Faults of other kinds are ignored.
    void begin(const Fault& fault) { faults_.push_back(fault); }
    void end(const Fault& fault);
    void heal() { faults_.clear(); }
    // The clients of `stopped` do not run.
    void on_tick(Instant now, NodeMask stopped);

  private:
    struct Client {
        std::uint32_t life = 0;  // of the daemon that it serves
        Instant contact{};       // with the arbiter
        RingId judged;           // the ring that `verdict` is about
        Arbiter::Verdict verdict = Arbiter::Verdict::kWait;
        RingId polled;
        Instant polled_at{};
        bool votes = false;    // in its last poll
        bool expired = false;  // QuorumInput::Kind::kVoteExpired was published since then
        bool dismissed = false;
    };

    // The fault of this kind that the node suffers now, or null.
    template <typename Kind>
    [[nodiscard]] const Kind* find(std::uint32_t node) const;
    void run_client(Instant now, std::uint32_t index, bool stopped);
    void poll_late(Instant now, std::uint32_t index);
    void stop_client(Instant now, std::uint32_t index);
    void end_dismissed_client(Instant now, std::uint32_t index);
    void ask_arbiter(Instant now, std::uint32_t index);
    void poll(Instant now, std::uint32_t index, bool votes);

    Surroundings world_;
    const SimNodes* nodes_;
    Arbiter arbiter_;
    std::vector<Client> clients_;
    std::vector<Fault> faults_;  // in force
};

}  // namespace sim
