// Neighbours: the ARP caches of the simulated hosts, with Linux's default times.
//
// A host that keeps sending into a cut sooner or later finds its entry for the peer unconfirmed,
// and drops it. From then on it asks for the address once a second, which delays a heal by up to
// that second. Requests and replies are not simulated as frames.
#pragma once

#include <chrono>
#include <cstdint>

#include "sim/model/network_state.h"
#include "sim/model/random.h"
#include "totem/core/types.h"

namespace sim {

class Neighbours {
  public:
    // The hosts have been up for long, so each is at a random point of its cycle.
    Neighbours(std::uint64_t seed, std::uint32_t networks, std::uint32_t nodes)
        : entries_(networks, nodes) {
        for (const Direction path : all_directions(networks, nodes)) {
            const std::uint64_t h = draw(seed, Purpose::kNetworks, path.from, path.network);
            Entry& entry = entries_[path];
            entry.lifetime = kBaseLifetime / 2 + kBaseLifetime * below(h, 1000) / 1000;
            const Duration request = (entry.lifetime + kFirstProbe) * below(mix(h), 1000) / 1000;
            entry.probing = request < kFirstProbe;
            entry.next = totem::Instant{entry.probing ? request : request - kFirstProbe};
        }
    }

    // Whether the sender of a unicast frame has the receiver's address. `answers()` says whether a
    // request for it would be answered now.
    template <typename Answers>
    [[nodiscard]] bool knows(totem::Instant now, Direction path, const Answers& answers) {
        Entry& entry = entries_[path];
        if (now < entry.next) {
            return entry.valid();
        }
        if (!entry.probing) {
            entry = {entry.lifetime, now + kFirstProbe, true};
        } else if (answers()) {
            entry = {entry.lifetime, now + entry.lifetime};
            // The peer learns the sender's address from the request.
            if (Entry& back = entries_[path.reversed()]; !back.valid()) {
                back = {back.lifetime, now};
            }
        } else {
            const std::int64_t requests = 1 + (now - entry.next) / kRetransmit;
            entry.unanswered += requests;
            entry.next += requests * kRetransmit;
        }
        return entry.valid();
    }

    // The sender's interface has no carrier. Linux then drops its entries at once.
    void evict(totem::Instant now, Direction path) {
        if (Entry& entry = entries_[path]; entry.valid()) {
            entry = {entry.lifetime, now, true, kProbes + 1};
        }
    }

  private:
    // base_reachable_time_ms, delay_first_probe_time, retrans_time_ms and ucast_solicit of arp(7).
    static constexpr Duration kBaseLifetime = std::chrono::seconds{30};
    static constexpr Duration kFirstProbe = std::chrono::seconds{5};
    static constexpr Duration kRetransmit = std::chrono::seconds{1};
    static constexpr std::int64_t kProbes = 3;

    struct Entry {
        Duration lifetime{};
        totem::Instant next{};  // when probing, of the next request; otherwise, when it is stale
        bool probing = false;
        std::int64_t unanswered = 0;

        [[nodiscard]] bool valid() const { return unanswered <= kProbes; }
    };

    PerDirection<Entry> entries_;
};

}  // namespace sim
