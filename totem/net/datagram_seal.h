// DatagramSeal: seals single datagrams between holders of the cluster key that have no session,
// such as a node that is missing from the receiver's node list.
//
// Each datagram has a random salt, and so a key of its own. There is no replay protection: the
// messages inside must carry nonces. The header is that of PacketSeal with counter 0, which no
// session uses, so a totemd without this class drops the datagram silently as forged.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "totem/core/types.h"
#include "totem/net/packet_seal.h"
#include "totem/net/seal_key.h"

namespace totem::net {

class DatagramSeal {
  public:
    // Seals with the first of `keys`, and opens with any. `random` must outlive the seal.
    DatagramSeal(NodeId self, std::vector<ClusterKey> keys, RandomSource& random)
        : self_(self), keys_(std::move(keys)), random_(random) {}

    [[nodiscard]] std::vector<std::byte> seal(std::span<const std::byte> message);
    // Absent unless the datagram is of this kind and authentic. Cheap for frames of the ring.
    [[nodiscard]] std::optional<std::vector<std::byte>> open(std::span<const std::byte> datagram);

  private:
    NodeId self_;
    std::vector<ClusterKey> keys_;
    RandomSource& random_;
    SessionKey key_;  // of the last datagram
};

}  // namespace totem::net
