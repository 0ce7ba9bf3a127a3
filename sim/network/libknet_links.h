// LibknetLinks: a model of the link that libknet chooses, for the members that are a corosync.
//
// A link goes down when no ping has been answered for its timeout, and needs one answer more than
// knet_pong_count to come back. When it goes down its timeout is multiplied by ten, and that factor
// falls by one each second. The model's pings are no frames, and none is lost by chance.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "sim/model/network_state.h"
#include "sim/model/options.h"
#include "sim/model/random.h"
#include "totem/core/types.h"
#include "totem/knet/config.h"

namespace sim {

class LibknetLinks {
  public:
    // `config` must outlive this. All links begin up, each at its own point of the cycle.
    LibknetLinks(const Options& options, const totem::knet::Config& config)
        : config_(&config), links_(options.networks.count, options.nodes) {
        for (const Direction path : all_directions(options.networks.count, options.nodes)) {
            const totem::knet::LinkConfig& own = config.links[path.network];
            const std::uint64_t h = draw(options.seed, Purpose::kBoot, path.from, path.network + 1);
            links_[path] = {
                totem::Instant{own.ping_interval * below(h, 1000) / 1000}, {}, own.pong_count + 1U};
        }
    }

    // The best link that is up. Without one, libknet neither sends to the node nor takes its data.
    // `answers(path)` says whether a ping and its answer would pass now.
    template <typename Answers>
    [[nodiscard]] std::optional<std::uint32_t> choose(totem::Instant now, std::uint32_t from,
                                                      std::uint32_t to, const Answers& answers) {
        std::optional<std::uint32_t> best;
        for (std::uint32_t network = 0; network < config_->links.size(); ++network) {
            if (up(now, {network, from, to}, answers) &&
                (!best || config_->precedence(network) > config_->precedence(*best))) {
                best = network;
            }
        }
        return best;
    }

  private:
    struct Link {
        totem::Instant next_ping{};
        totem::Instant answered_at{};
        std::uint32_t pongs = 0;  // since it last went down
        bool answered = true;     // the last ping
        std::optional<totem::Instant> down_at{};
    };

    // When the link goes down, unless another ping is answered.
    [[nodiscard]] static totem::Instant expiry(const Link& link, Duration timeout) {
        constexpr int kBackoff = 10;
        totem::Instant end = totem::Instant::max();
        for (int factor = 1; link.down_at && factor <= kBackoff; ++factor) {
            const totem::Instant from = *link.down_at + std::chrono::seconds{kBackoff - factor};
            end = std::min(end, std::max(from, link.answered_at + timeout * factor));
        }
        return link.down_at ? end : link.answered_at + timeout;
    }

    // The pings since the last call fare as the newest one does, if the one before them did too.
    template <typename Answers>
    [[nodiscard]] bool up(totem::Instant now, Direction path, const Answers& answers) {
        const totem::knet::LinkConfig& own = config_->links[path.network];
        // The file may give a timeout below the interval.
        const Duration timeout = std::max(own.ping_timeout, own.ping_interval);
        Link& link = links_[path];
        if (now >= link.next_ping) {
            const auto skipped = (now - link.next_ping) / own.ping_interval;
            const totem::Instant ping = link.next_ping + skipped * own.ping_interval;
            const bool steady = std::exchange(link.answered, answers(path));
            link.next_ping = ping + own.ping_interval;
            if (link.answered) {
                const bool lapsed = !steady && ping > expiry(link, timeout);
                link.down_at = lapsed ? expiry(link, timeout) : link.down_at;
                link.pongs = lapsed ? 1 : link.pongs + 1 + static_cast<std::uint32_t>(skipped);
                link.answered_at = ping;
            }
        }
        return link.pongs > own.pong_count && now <= expiry(link, timeout);
    }

    const totem::knet::Config* config_;
    PerDirection<Link> links_;
};

}  // namespace sim
