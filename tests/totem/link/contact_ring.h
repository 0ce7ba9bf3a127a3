// A fabric whose nodes form a ring with fast exclusion, and the faults that tests give it.
#pragma once

#include <algorithm>
#include <chrono>
#include <set>
#include <variant>

#include "tests/totem/link/fabric.h"

namespace link_test {

using totem::TraceKind;
using Nodes = std::set<unsigned>;

inline constexpr std::chrono::milliseconds kTimeout = 1000ms;

inline auto between(unsigned node, const Nodes& peers) {
    return [=](const Packet& p) {
        return (p.from == node && peers.contains(p.to)) || (p.to == node && peers.contains(p.from));
    };
}

// A ring with fast exclusion.
class Ring : public Fabric {
  public:
    explicit Ring(unsigned nodes, std::chrono::milliseconds detection = kTimeout,
                  unsigned networks = 1)
        : Fabric(nodes, networks), nodes_(nodes) {
        for (unsigned node = 1; node <= nodes; ++node) {
            at(node).config.token = detection == 0ms ? kTimeout : 20 * kTimeout;
            at(node).config.detection = detection;
            restart(node);
        }
        form_ring(true);
        settle();
    }

    // Those that `node` has told its ring to exclude.
    Nodes excluded(unsigned node) {
        Nodes nodes;
        for (const auto& [when, input] : at(node).inputs) {
            const auto* exclude = std::get_if<totem::Exclude>(&input);
            for (const NodeId peer : exclude != nullptr ? exclude->nodes : std::vector<NodeId>{}) {
                nodes.insert(raw(peer));
            }
        }
        return nodes;
    }
    bool undisturbed() {
        bool calm = true;
        for (unsigned node = 1; node <= nodes_; ++node) {
            calm = calm && at(node).inputs.empty();
        }
        return calm;
    }
    bool receives(unsigned node, const totem::FrameRef& frame) {
        return std::ranges::any_of(at(node).frames, [&frame](const totem::Received& received) {
            return std::ranges::equal(received.frame.bytes(), frame.bytes());
        });
    }
    void set_detection(unsigned node, std::chrono::milliseconds detection) {
        at(node).config.detection = detection;
        step(node, [&](auto& layer, auto& out) { layer.reconfigure(now(), at(node).config, out); });
    }
    void isolate(unsigned node) {
        delay_of = dropping([node](const Packet& p) { return p.from == node || p.to == node; });
    }
    void lose(unsigned node, std::uint32_t percent) {
        delay_of = dropping([this, node, percent](const Packet& p) {
            return (node == 0 || p.from == node || p.to == node) && dice_.below(100) < percent;
        });
    }

  private:
    unsigned nodes_;
    Dice dice_;
};

}  // namespace link_test
