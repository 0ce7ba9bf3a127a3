// N7: whatever state the networks are in, a node sends the ring's frames somewhere, alone or with
// the token of their visit, and does not spin. N13: a node without the
// link layer is never sent one of its frames, nor a token with riders.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/trace/checker.h"
#include "totem/core/text.h"

namespace sim {

class LinkSending : public Checker {
  public:
    LinkSending(Findings& findings, const Options& options)
        : Checker("link-sending", findings),
          options_(&options),
          link_layer_(migrates(options) ? 0 : options.networks.link_layer),
          everybody_(all_nodes(options.nodes)),
          wakes_max_(100 + 4 * options.nodes),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override {
        const Where& where = event.where;
        nodes_[where.node] = {};
        link_layer_ |= runs_totemd(*options_, where.node, where.life) ? mask_of(where.node) : 0;
    }
    void on(const Spoke& event) override {
        Node& node = nodes_[event.where.node];
        const auto kind = static_cast<totem::FrameType>(event.kind);
        if (node.spoke == totem::FrameType::kData &&
            (kind == totem::FrameType::kData || kind == totem::FrameType::kOrfToken)) {
            node.waiting += std::exchange(node.unsent, false) ? 1 : 0;
        } else {
            check_sent(event.where);
        }
        node.spoke = kind;
        node.unsent = runs_totemd(*options_, event.where.node, event.where.life);
    }
    void on(const DatagramSent& event) override {
        Node& node = nodes_[event.where.node];
        node.unsent = false;
        node.waiting -= std::min(node.waiting, event.own_riders);
        const NodeMask to =
            event.to == totem::kNoNode ? everybody_ : mask_of(totem::raw(event.to) - 1);
        if ((event.kind == kLinkFrame || event.riders != 0) && (to & ~link_layer_) != 0) {
            violate(event.where, "N13",
                    "sent a link layer frame to " + members_text(to & ~link_layer_) +
                        ", which would not understand it");
        }
    }
    void on(const Woke& event) override {
        check_sent(event.where);
        Node& node = nodes_[event.where.node];
        if (event.where.at - node.counted_since > kWindow) {
            node.counted_since = event.where.at;
            node.wakes = 0;
        }
        if (++node.wakes > wakes_max_) {
            violate(event.where, "N7",
                    totem::text("spins: woke {} times in {}", node.wakes, text(kWindow)));
        }
    }

  private:
    static constexpr std::chrono::milliseconds kWindow{10};

    struct Node {
        bool unsent = false;        // the ring's last frame has not been put on any network
        totem::FrameType spoke{};   // the type of that frame
        std::uint32_t waiting = 0;  // messages before it that have not either, and must ride
        Instant counted_since{};
        std::uint32_t wakes = 0;
    };

    void check_sent(const Where& where) {
        if (nodes_[where.node].unsent || nodes_[where.node].waiting != 0) {
            violate(where, "N7", "a frame of the ring was sent on no network");
        }
    }

    const Options* options_;
    NodeMask link_layer_;  // have run it; a corosync that replaces it may still get heartbeats
    NodeMask everybody_;
    std::uint32_t wakes_max_;
    std::vector<Node> nodes_;
};

}  // namespace sim
