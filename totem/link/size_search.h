// SizeSearch: finds the largest frame that arrives over a path, from the probes that a peer sends.
//
// A switch port with a small MTU drops large frames without a word, so only probing can find it
// (as in RFC 8899). The peer announces each probe in a small heartbeat. When the heartbeat arrives
// and the probe does not, this side asks for the same size again, and then bisects. During the
// search the peer is limited to the largest size known to pass, so the ring need not wait for it.
#pragma once

#include <cstdint>

#include "totem/link/frames.h"

namespace totem::link {

class SizeSearch {
  public:
    // Assumed to pass always: with IPv6 headers and the seal it is a packet of under 576 bytes.
    static constexpr std::uint16_t kFloor = 448;

    void on_arrived(ProbeSize size);
    void on_missed(ProbeSize size);

    // The fields of a Report; 0 means none.
    [[nodiscard]] std::uint16_t limit() const noexcept { return limit_; }
    [[nodiscard]] std::uint16_t wanted() const noexcept { return wanted_; }
    [[nodiscard]] std::uint16_t proven_limit() const noexcept { return proven_; }

  private:
    static constexpr int kMissesForLimit = 2;
    static constexpr int kMissesForProof = 6;
    // Once a limit is proven, a wrong verdict only makes it smaller than it need be.
    static constexpr int kMissesInSearch = 4;

    void bisect();

    std::uint16_t limit_ = 0;
    std::uint16_t too_large_ = 0;  // the smallest size proven not to pass
    std::uint16_t wanted_ = 0;
    std::uint16_t proven_ = 0;
    int misses_ = 0;  // of wanted_
    bool bisecting_ = false;
};

}  // namespace totem::link
