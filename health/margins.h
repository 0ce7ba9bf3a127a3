// Margins: how near the ring has recently come to the limits at which nodes are excluded or reset.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "health/event.h"
#include "health/peak.h"
#include "health/repeats.h"
#include "totem/link/path.h"

namespace health {

// A write takes about eight round trips. A busy host alone can cause shorter ones than this.
inline constexpr std::chrono::milliseconds kSlowRoundTripMin{100};

class Margins {
  public:
    // The state of the ring at one moment.
    struct Sample {
        Instant now{};
        bool operational = false;
        bool quorate = false;
        std::uint64_t rings = 0;   // formed so far
        std::uint64_t tokens = 0;  // received so far
        std::uint64_t missed = 0;  // messages that this node has asked for again
        std::uint64_t resent = 0;  // and those that it has sent again
        Instant last_token{};
        Duration hold{};       // for which an idle ring keeps the token
        Duration detection{};  // after which silence excludes a node
        bool device_votes = false;
    };

    // Twice a second or more often.
    void on_tick(const Sample& sample, const std::vector<totem::link::PathStatus>& paths);

    // Of the kind Margin.
    [[nodiscard]] std::vector<Event> events() const;

  private:
    // For how long something has kept happening.
    struct Streak {
        Instant first{};
        std::optional<Instant> last;
        Peak length;

        void extend(Instant now);
    };

    Sample last_;
    Streak missed_;
    Streak resent_;
    // The last token of a ring with quorum. The wait for the first quorum is no gap.
    std::optional<Instant> served_;
    Repeats device_losses_;
    Peak gap_;
    Peak rotation_;
    std::map<NodeId, Peak> round_trips_;
};

}  // namespace health
