// Relay: carries the ring's frames through other nodes to a peer without direct contact, as in
// Nifty (Alfatafta et al., 2020).
//
// The frame travels in an envelope, which each hop seals like any frame. It is a copy: the original
// still takes the direct path, and the ring drops whichever comes second.
#pragma once

#include <optional>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/contact_table.h"
#include "totem/link/router.h"

namespace totem::link {

class Relay {
  public:
    // All must outlive the relay.
    Relay(const Settings& settings, const ContactTable& table, Router& router, FramePool& pool)
        : settings_(&settings), table_(&table), router_(&router), pool_(&pool) {}

    // After anything that may have changed a route, and in each round.
    void plan(Instant now);
    // Appends a copy for each receiver of `datagram` that needs one.
    void send(const Datagram& datagram, std::vector<Datagram>& out);
    [[nodiscard]] bool carries(NodeId to) const;
    // Returns the ring's frame if the envelope is for this node, and forwards it otherwise.
    [[nodiscard]] std::optional<Received> receive(Instant now, const Received& received,
                                                  std::vector<Datagram>& out);

  private:
    struct Route {
        NodeId to = kNoNode;
        NodeId via = kNoNode;
    };

    void send_envelope(const Envelope& envelope, NodeId next, FrameRef frame,
                       std::vector<Datagram>& out);

    const Settings* settings_;
    const ContactTable* table_;
    Router* router_;
    FramePool* pool_;
    std::vector<Route> routes_;  // only those that need a relay
};

}  // namespace totem::link
