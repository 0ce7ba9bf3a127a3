// RollbackWatch: decides when a node that was rolled back with its memory starts a new sealed
// session.
//
// Such a node repeats the salt and the counters of its session, so its peers drop its frames. Their
// heartbeats still echo the last send time that they accepted, which lies in this node's future.
// A clone of a running node sees such echoes too, but they keep advancing. So the session is
// renewed only once the peers report that they no longer hear the other sender, and never upon
// silence.
//
// Source: decision 0003, "Live snapshots".
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "totem/link/config.h"
#include "totem/link/frames.h"

namespace totem::link {

class RollbackWatch {
  public:
    // No peer may have heard the other sender for this long.
    static constexpr std::chrono::seconds kSilence{3};

    // With each configuration that the layer gets. Like the layer, it keeps the first incarnation.
    void configure(const Config& config);
    // `heartbeat` is authentic. True: the session must be renewed now.
    [[nodiscard]] bool on_heartbeat(Instant now, const Heartbeat& heartbeat);

  private:
    std::optional<std::uint64_t> incarnation_;
    Duration reports_within_{};                      // every peer in reach reports within this time
    std::map<NodeId, std::uint64_t> future_echoes_;  // the last of each peer
    std::optional<Instant> renew_from_;              // absent: no echo has shown a rollback
};

}  // namespace totem::link
