// N17: rounds of heartbeats that come early stay within their token bucket. Where the number of
// datagrams causes loss, more of them would only add to it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/model/network_state.h"
#include "sim/model/options.h"
#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"

namespace sim {

class HeartbeatRate : public Checker {
  public:
    HeartbeatRate(Findings& findings, const Options& options)
        : Checker("heartbeat-rate", findings),
          interval_(heartbeat_interval(options)),
          redundant_(options.networks.count > 1),
          knet_(options.networks.knet.has_value()),
          failing_(redundant_ && may_be_late(options.latency) ? 1 : 0),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override { nodes_[event.where.node] = {}; }
    void on(const FaultChanged& event) override {
        if (redundant_ && loses_rounds(*event.fault)) {
            failing_ += event.begins ? 1 : -1;
            failing_until_ = event.where.at + kRefill;
        }
    }
    // On knet a regular round may come after half of the interval. When a node there shifts its
    // phase, a single one comes at any time.
    void on(const DatagramSent& event) override {
        Node& node = nodes_[event.where.node];
        const Instant now = event.where.at;
        if (event.round <= node.round) {
            return;
        }
        node.round = event.round;
        const bool soon = now - std::exchange(node.round_at, now) < interval_ * 9 / 20;
        const bool early = (std::exchange(node.came_soon, soon) || !knet_) && soon;
        const bool excused = failing_ > 0 || now < failing_until_;
        if (!early ||
            !applies("N17", excused ? "a path that may have missed two rounds" : nullptr)) {
            return;
        }
        node.full_at = std::max(node.full_at, now) + kRefill;
        if (node.full_at - now > kRefill * (kRounds + kByChance)) {
            violate(event.where, "N17", "sends more early rounds than its bucket holds");
        }
    }

  private:
    static constexpr Duration kRefill = std::chrono::seconds{1};
    static constexpr int kRounds = 16;
    // A healthy path may miss two rounds too.
    static constexpr int kByChance = 4;

    struct Node {
        std::uint64_t round = 0;
        Instant round_at{};
        bool came_soon = false;
        Instant full_at{};
    };

    // A round is missed if it comes 5 ms later than on another network.
    static bool may_be_late(const Latency& latency) {
        return latency.tail == Tail::kPareto || (latency.tail == Tail::kExponential &&
                                                 latency.scale > std::chrono::microseconds{500});
    }
    static bool loses_rounds(const Fault& fault) {
        const auto* const loss = fault.as<fault::Loss>();
        const auto* const slow = fault.as<fault::Latency>();
        return !fault.is<fault::Mtu, fault::NoMulticast, fault::Burst, fault::LargeMessage>() &&
               (loss == nullptr || loss->per_mille > kLightLossPerMille) &&
               (slow == nullptr || slow->delay > kSkewMax);
    }

    Duration interval_;
    bool redundant_;
    bool knet_;
    int failing_;  // causes of missed rounds that last now
    Instant failing_until_{};
    std::vector<Node> nodes_;
};

}  // namespace sim
