// LibknetLinks: a model of the link that libknet chooses, for the members that are a corosync.
//
// A link goes down when no ping has been answered for its timeout, and needs one answer more than
// knet_pong_count to come back. When it goes down its timeout is multiplied by ten, and that factor
// falls by one each second. Pings and answers are packets, so they are late or lost like any other.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "sim/model/network_state.h"
#include "sim/model/options.h"
#include "totem/core/types.h"
#include "totem/knet/config.h"

namespace sim {

class LibknetLinks {
  public:
    LibknetLinks(const Options& options, totem::knet::Config config)
        : config_(std::move(config)),
          nodes_(options.nodes),
          links_(options.networks.count, options.nodes) {
        const Duration tick = options.host.libknet_tick;
        for (totem::knet::LinkConfig& link : config_.links) {
            link.ping_interval += (tick - link.ping_interval % tick) % tick;
            // The file may give a timeout below the interval.
            link.ping_timeout = std::max(link.ping_timeout, link.ping_interval * 5 / 4);
        }
    }

    // For the port that sends the pings.
    [[nodiscard]] const totem::knet::Config& config() const noexcept { return config_; }

    // A corosync begins with all its links up.
    void start(totem::Instant now, std::uint32_t node) {
        for (std::uint32_t network = 0; network < config_.links.size(); ++network) {
            for (std::uint32_t to = 0; to < nodes_; ++to) {
                links_[{network, node, to}] = {now, config_.links[network].pong_count + 1U};
            }
        }
    }

    // `path.from` gets the answer to a ping. One that is too late keeps a link up, but does not
    // count towards its return.
    void on_pong(totem::Instant now, Direction path, Duration round_trip) {
        Link& link = links_[path];
        if (const totem::Instant end = expiry(path); now > end) {
            link.down_at = end;
            link.pongs = 0;
        }
        link.answered_at = now;
        link.pongs += round_trip <= config_.links[path.network].ping_timeout ? 1U : 0U;
    }

    // The best link that is up. Without one, libknet neither sends to the node nor takes its data.
    [[nodiscard]] std::optional<std::uint32_t> choose(totem::Instant now, std::uint32_t from,
                                                      std::uint32_t to) const {
        std::optional<std::uint32_t> best;
        for (std::uint32_t network = 0; network < config_.links.size(); ++network) {
            const Direction path{network, from, to};
            if (links_[path].pongs > config_.links[network].pong_count && now <= expiry(path) &&
                (!best || config_.precedence(network) > config_.precedence(*best))) {
                best = network;
            }
        }
        return best;
    }

  private:
    struct Link {
        totem::Instant answered_at{};
        std::uint32_t pongs = 0;  // since it last went down
        std::optional<totem::Instant> down_at{};
    };

    // When the link goes down, unless another ping is answered.
    [[nodiscard]] totem::Instant expiry(Direction path) const {
        constexpr int kBackoff = 10;
        const Link& link = links_[path];
        const Duration timeout = config_.links[path.network].ping_timeout;
        totem::Instant end = totem::Instant::max();
        for (int factor = 1; link.down_at && factor <= kBackoff; ++factor) {
            const totem::Instant from = *link.down_at + std::chrono::seconds{kBackoff - factor};
            end = std::min(end, std::max(from, link.answered_at + timeout * factor));
        }
        return link.down_at ? end : link.answered_at + timeout;
    }

    totem::knet::Config config_;
    std::uint32_t nodes_;
    PerDirection<Link> links_;
};

}  // namespace sim
