// Arbiter: the third machine of a quorum device, in the place of corosync-qnetd.
//
// It votes for one ring at most. A node of another ring must have withdrawn its vote, or have been
// silent for its timeout, before the chosen ring gets it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/model/cluster_config.h"
#include "sim/trace/record.h"

namespace sim {

class Arbiter {
  public:
    enum class Verdict : std::uint8_t { kWait, kNo, kYes };
    struct Report {
        RingId ring;
        NodeMask members = 0;
        bool holds_vote = false;  // the client's last poll said yes
    };

    Arbiter(std::uint32_t nodes, const QuorumOptions& quorum)
        : options_(quorum.arbiter), timeout_(quorum.arbiter_timeout()), clients_(nodes) {}

    // `config` is the asking node's.
    [[nodiscard]] Verdict ask(Instant now, std::uint32_t node, const Report& report,
                              const ClusterConfig& config);

  private:
    struct Client {
        Report report;
        Instant heard{};
    };
    // No connected member of a reported ring reports another ring.
    [[nodiscard]] bool reports_agree() const;
    [[nodiscard]] RingId choose(const ClusterConfig& config) const;

    ArbiterOptions options_;
    Duration timeout_;
    std::vector<std::optional<Client>> clients_;  // absent: not connected
    RingId chosen_;
};

}  // namespace sim
