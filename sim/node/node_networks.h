// The networks of one run of a simulated node: it tells the node's link layer what totemd would.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/model/options.h"
#include "sim/network/packet_network.h"
#include "totem/group/stack.h"
#include "totem/link/fragments.h"

namespace sim {

class NodeNetworks {
  public:
    // `ring` is the node's own configuration. `network` must outlive this.
    NodeNetworks(const Options& options, const totem::RingConfig& ring, std::uint32_t life,
                 const PacketNetwork& network);

    // The next input that brings the link layer up to date: a reload, or news of an interface.
    // The first is the configuration that it needs before Start.
    [[nodiscard]] std::optional<totem::group::StackInput> next_change();
    // The node list, from the next change on.
    void set_nodes(NodeMask listed);
    // Likewise the timeouts, as a share of the run's own, and the network of the highest priority.
    void set_token(std::uint32_t percent);
    void prefer(fault::Network network);
    // The node has a socket on this network.
    [[nodiscard]] bool has(totem::LinkId link) const;
    // The frame that the ring may get from `frame`: itself, the one whose last missing fragment it
    // is, in `pool`, or the one in an envelope for this node. Empty for all other frames.
    [[nodiscard]] totem::FrameRef for_the_ring(totem::Instant now, const totem::FrameRef& frame,
                                               totem::FramePool& pool);

  private:
    const PacketNetwork* network_;
    std::uint32_t node_;
    std::size_t overhead_;
    decltype(Networks::priorities) priorities_;
    std::optional<totem::knet::Config> knet_;
    totem::link::Config config_;
    totem::RingConfig ring_;               // as at the start
    std::chrono::milliseconds detection_;  // likewise
    std::uint32_t token_percent_ = 100;
    fault::Network preferred_;
    bool ring_changed_ = false;
    bool config_changed_ = false;
    totem::FramePool pool_;  // before what refers to it
    totem::link::Reassembler reassembler_{pool_};
};

}  // namespace sim
