// N7: whatever state the networks are in, a node sends the ring's frames somewhere, unless it has
// withdrawn, and does not spin. N13: a node without the link layer is never sent one of its frames.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"

namespace sim {

class LinkSending : public Checker {
  public:
    LinkSending(Findings& findings, const Options& options)
        : Checker("link-sending", findings),
          link_layer_(options.networks.link_layer),
          everybody_(all_nodes(options.nodes)),
          wakes_max_(100 + 4 * options.nodes),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override { nodes_[event.where.node] = {}; }
    void on(const Spoke& event) override {
        check_sent(event.where);
        Node& node = nodes_[event.where.node];
        node.unsent = (link_layer_ & mask_of(event.where.node)) != 0 && !node.withdrawn;
    }
    void on(const ContactChanged& event) override {
        Node& node = nodes_[event.where.node];
        node.withdrawn = event.withdraws().value_or(node.withdrawn);
    }
    void on(const DatagramSent& event) override {
        nodes_[event.where.node].unsent = false;
        const NodeMask to =
            event.to == totem::kNoNode ? everybody_ : mask_of(totem::raw(event.to) - 1);
        if (event.kind == kLinkFrame && (to & ~link_layer_) != 0) {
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
                    "spins: woke " + std::to_string(node.wakes) + " times in " + text(kWindow));
        }
    }

  private:
    static constexpr std::chrono::milliseconds kWindow{10};

    struct Node {
        bool unsent = false;  // the ring's last frame has not been put on any network
        bool withdrawn = false;
        Instant counted_since{};
        std::uint32_t wakes = 0;
    };

    void check_sent(const Where& where) {
        if (nodes_[where.node].unsent) {
            violate(where, "N7", "a frame of the ring was sent on no network");
        }
    }

    NodeMask link_layer_;
    NodeMask everybody_;
    std::uint32_t wakes_max_;
    std::vector<Node> nodes_;
};

}  // namespace sim
