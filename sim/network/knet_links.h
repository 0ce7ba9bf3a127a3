// KnetLinks: which links libknet holds to be up, by its pings. It sends nothing over the others.
//
// A link goes down when no ping has been answered for its timeout, and needs one answer more than
// knet_pong_count to come back. Pings are not simulated as frames, and none is lost by chance.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/model/network_state.h"
#include "sim/model/random.h"
#include "totem/core/types.h"

namespace sim {

struct KnetPings {
    Duration interval{};
    Duration timeout{};
    std::uint32_t pong_count = 0;
};

class KnetLinks {
  public:
    // `pings` has an entry for each network. All links begin up, each at its own point of the
    // cycle.
    KnetLinks(std::uint64_t seed, std::vector<KnetPings> pings, std::uint32_t nodes)
        : pings_(std::move(pings)),
          links_(static_cast<std::uint32_t>(pings_.size()), nodes),
          sent_at_(nodes) {
        for (const Direction path :
             all_directions(static_cast<std::uint32_t>(pings_.size()), nodes)) {
            const KnetPings& own = pings_[path.network];
            const std::uint64_t h = draw(seed, Purpose::kBoot, path.from, path.network + 1);
            links_[path] = {
                totem::Instant{own.interval * below(h, 1000) / 1000}, {}, own.pong_count + 1};
        }
    }

    // Called for each frame. `answers()` says whether a ping and its answer would pass now.
    template <typename Answers>
    [[nodiscard]] bool up(totem::Instant now, Direction path, const Answers& answers) {
        const KnetPings& own = pings_[path.network];
        Link& link = links_[path];
        sent_at_[path.from] = now;
        if (now >= link.next_ping) {
            const totem::Instant ping = now - (now - link.next_ping) % own.interval;
            link.next_ping = ping + own.interval;
            if (now - sent_at_[path.to] <= kQuietMax && answers()) {
                // The file may give a timeout below the interval.
                const bool lapsed = ping - link.answered_at > std::max(own.timeout, own.interval);
                link.pongs = lapsed ? 1 : link.pongs + 1;
                link.answered_at = ping;
            }
        }
        return link.pongs > own.pong_count && now - link.answered_at <= own.timeout;
    }

  private:
    // A totemd that runs sends a heartbeat at least once a second.
    static constexpr Duration kQuietMax = std::chrono::milliseconds{1100};

    struct Link {
        totem::Instant next_ping{};
        totem::Instant answered_at{};
        std::uint32_t pongs = 0;  // since it last went down
    };

    std::vector<KnetPings> pings_;
    PerDirection<Link> links_;
    std::vector<totem::Instant> sent_at_;  // by node
};

}  // namespace sim
