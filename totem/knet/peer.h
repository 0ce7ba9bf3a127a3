// Peer: the links to one other node. It pings them, answers that node's pings and probes, and
// chooses among them where the link layer leaves that to the pings.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "totem/knet/config.h"
#include "totem/knet/effects.h"
#include "totem/knet/inbound.h"
#include "totem/knet/link.h"

namespace totem::knet {

// What a port shares with its peers. An `index` argument is a place in config.links.
struct Shared {
    Config config;
    FramePool* pool = nullptr;
    Host* host = nullptr;
    std::uint16_t number = 0;  // of the last frame that was sent; never 0
};

// Bit i stands for config.links[i].
using LinkSet = std::bitset<8>;

class Peer {
  public:
    // `shared` must outlive the peer.
    Peer(NodeId node, const Shared& shared) : node_(node), shared_(&shared) {}
    // Follows the configuration. Links that stay keep their state.
    void reconfigure(Effects& out);

    void ping(Instant now, std::size_t index, bool timed, Effects& out);
    void on_ping(Instant now, std::size_t index, const Ping& ping, Effects& out);
    void on_probe(Instant now, std::size_t index, const Probe& probe, Effects& out);
    // As Inbound::add().
    [[nodiscard]] FrameRef on_data(Instant now, std::size_t index, const Data& data,
                                   FrameRef payload);
    // Takes down the links whose pings have timed out.
    void expire(Instant now, Effects& out);
    [[nodiscard]] std::optional<Instant> deadline() const;

    // The links for the next frame, by the link mode. Empty: none answers.
    [[nodiscard]] LinkSet choose();

    // What libknet reports as a link's MTU: the payload of a packet with the largest header.
    // An `mtu` of 0 is the least one of the link's address family.
    [[nodiscard]] std::size_t payload(std::size_t index, std::uint32_t mtu) const;

    [[nodiscard]] NodeId node() const noexcept { return node_; }
    [[nodiscard]] std::span<const Link> links() const noexcept { return links_; }
    [[nodiscard]] std::span<Link> links() noexcept { return links_; }

  private:
    void on_pong(Instant now, std::size_t index, const Ping& pong, Effects& out);
    void continue_search(Instant now, std::size_t index, Effects& out);
    void set_mtu(std::size_t index, std::uint32_t mtu, Effects& out);
    void send(std::size_t index, Packet packet, Traffic& traffic, Effects& out) const;
    [[nodiscard]] std::size_t best_of(LinkSet set) const;
    void report_links(Effects& out) const;

    NodeId node_;
    const Shared* shared_;
    std::vector<Link> links_;  // parallel to config.links
    Inbound inbound_;
    bool knows_of_start_ = false;  // it has answered a ping with the number 0
    bool starting_ = false;        // its last timed ping had the number 0
    std::size_t turn_ = 0;         // the link last used in the round-robin mode
    LinkId heard_on_{};            // the link of its last frame
    Instant heard_on_since_{};
};

}  // namespace totem::knet
