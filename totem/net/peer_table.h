// PeerTable: the other nodes of the node list and their addresses on one link.
//
// A node that the configuration gives no address gets the one that its frames come from.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/types.h"
#include "totem/net/address.h"
#include "totem/net/send_queue.h"

namespace totem::net {

// A node of the node list and its address on this link. An empty address is learnt.
struct Peer {
    NodeId node = kNoNode;
    IpAddress address;
};

// The node that an unsealed frame names as its sender.
struct Claim {
    enum class Kind : std::uint8_t {
        kNone,         // not a totem frame
        kData,         // any member may repeat it, so it says nothing about its source
        kControl,      // a token or a hold cancel
        kMergeDetect,  // this kind and the next are how a node introduces itself to a ring
        kJoin,
        kLinkLayer,
    };
    Kind kind = Kind::kNone;
    NodeId node = kNoNode;

    [[nodiscard]] static Claim of(std::span<const std::byte> frame);
};

class PeerTable {
  public:
    using Clock = std::chrono::steady_clock;

    // Pointers to entries are valid until the next assign().
    struct Entry {
        NodeId node = kNoNode;
        IpAddress address;        // unspecified: not learnt yet
        bool configured = false;  // the address is from the node list and never changes
        // Until then the node at this address counts as one that uses another node's id.
        Clock::time_point posing_until;
        Clock::time_point next_report;  // of a wrong node id from this address
    };

    // Where a frame came from.
    struct Origin {
        IpAddress address;
        Entry* listed = nullptr;    // the peer at that address
        Entry* claimant = nullptr;  // the peer that the frame names, if it may move there
    };

    // Replaces the list, leaving out `self` and addresses of another family than its own. A node
    // that still has no configured address keeps the learnt one.
    void assign(std::span<const Peer> peers, const Peer& self, std::uint16_t port);

    [[nodiscard]] Entry* at(const IpAddress& source);
    // The entry of `node` if its address is to be learnt, else null.
    [[nodiscard]] Entry* learnable(NodeId node);
    [[nodiscard]] bool learns() const noexcept { return learns_; }
    // Gives `entry` the address. Another node that was learnt there loses it.
    void learn(Entry& entry, const IpAddress& source);
    [[nodiscard]] Entry* claimant(const Origin& origin, NodeId named);
    // Only a `fresh` frame changes what was learnt before, about the claimant or about the address.
    void learn(Origin& origin, bool fresh);

    [[nodiscard]] std::optional<IpAddress> address_of(NodeId node) const;
    // Where to send: one element for each node, also while its address is not known.
    [[nodiscard]] std::span<Destination> destinations() { return destinations_; }
    // Empty for a node that is not in the table.
    [[nodiscard]] std::span<Destination> destination(NodeId node);

    // Whether an unsealed frame from the address of `source` may name the node that it names. An
    // introduction under another id makes `source` suspect for the time `posing`.
    [[nodiscard]] bool admits(const Claim& claim, Entry& source, Clock::duration posing) const;

  private:
    [[nodiscard]] std::optional<std::size_t> index_of(NodeId node) const;
    void index_addresses();

    NodeId self_ = kNoNode;
    std::uint16_t port_ = 0;
    bool learns_ = false;
    std::vector<Entry> entries_;             // in the order of the node list
    std::vector<Destination> destinations_;  // parallel to entries_
    std::vector<Entry*> by_address_;         // the entries that have an address, sorted by it
};

}  // namespace totem::net
