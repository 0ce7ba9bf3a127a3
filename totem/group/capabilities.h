// What the members of a ring can do beyond the deployed protocol.
//
// Each node of ours says so in one ordered message at the beginning of every synchronisation, under
// a service id that no deployed daemon uses and all of them drop (wire.md 6.1). A feature is in
// force for a ring when the synchronisation is complete and every member has announced it; one
// member that is not ours, or older, and nothing is.
//
// Layout behind the service header of 16 bytes: u32 format @16, u32 0 @20, u64 features @24.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "totem/core/types.h"
#include "totem/group/state_hash.h"

namespace totem::group {

inline constexpr std::uint16_t kCapabilitiesService = 32;
inline constexpr std::uint16_t kCapabilitiesAnnounce = 0;
inline constexpr std::uint16_t kCapabilitiesFiller = 1;  // means nothing, to anybody
inline constexpr std::uint32_t kCapabilitiesFormat = 1;
// The node runs the link layer, and understands its heartbeats, probes and fragments.
inline constexpr std::uint64_t kFeatureLinkLayer = 1;
// The node reads the frames that ride with a token, and passes them on (totem/link/riders.h).
inline constexpr std::uint64_t kFeatureRiders = 2;
// The node heeds votequorum's kFlagBound, so a member that has just started need not hold up the
// synchronisation.
inline constexpr std::uint64_t kFeatureBoundVotes = 4;
// The node's release knows sleepers (reconfig/change/sleep.h).
inline constexpr std::uint64_t kFeatureSleep = 8;
// Bit 16 is taken: releases up to 0.13.0 announce it.
// All features that this release knows.
inline constexpr std::uint64_t kOwnFeatures =
    kFeatureLinkLayer | kFeatureRiders | kFeatureBoundVotes | kFeatureSleep;

inline constexpr std::size_t kCapabilitiesBodyBytes = 16;
[[nodiscard]] std::array<std::byte, kCapabilitiesBodyBytes> encode_capabilities(
    std::uint64_t features);

class Capabilities {
  public:
    struct Member {
        NodeId node = kNoNode;
        bool announced = false;
        std::uint64_t features = 0;
    };

    // A synchronisation of `members` (ascending) begins: nothing is known of them.
    void begin(std::span<const NodeId> members);
    // An announcement; `message` starts with the service header. One of a format that is newer than
    // ours counts as no feature at all, one that is malformed as not sent.
    void on_announce(NodeId sender, std::span<const std::byte> message);

    // Features that every member announced.
    [[nodiscard]] std::uint64_t common() const noexcept;
    [[nodiscard]] std::span<const Member> members() const noexcept { return members_; }

    void hash(StateHash& into) const;

  private:
    std::vector<Member> members_;
};

}  // namespace totem::group
