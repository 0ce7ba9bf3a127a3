// What each profile may do to a cluster.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "sim/model/schedule.h"

namespace sim {

// One bit per FaultKind: what a profile may use.
using KindMask = std::uint32_t;

constexpr KindMask bit(FaultKind kind) { return KindMask{1} << static_cast<unsigned>(kind); }

inline constexpr KindMask kLossy = bit(FaultKind::kLoss) | bit(FaultKind::kDropKind) |
                                   bit(FaultKind::kBandwidth) | bit(FaultKind::kBurst);
inline constexpr KindMask kDisorder = bit(FaultKind::kDuplicate) | bit(FaultKind::kReorder) |
                                      bit(FaultKind::kLatency) | bit(FaultKind::kReplay);
inline constexpr KindMask kSplits = bit(FaultKind::kCut) | bit(FaultKind::kForceGather);
inline constexpr KindMask kDeaths = bit(FaultKind::kCrash) | bit(FaultKind::kLeave) |
                                    bit(FaultKind::kClientCrash) | bit(FaultKind::kSlowDisk);
inline constexpr KindMask kAmbushes = bit(FaultKind::kAmbush) | bit(FaultKind::kCrash) |
                                      bit(FaultKind::kLoss) | bit(FaultKind::kDropKind);
inline constexpr KindMask kStalls = bit(FaultKind::kPause) | bit(FaultKind::kSlow) |
                                    bit(FaultKind::kClockJump) | bit(FaultKind::kClientPause);

struct Profile {
    std::string_view name;
    KindMask kinds;
    std::uint32_t faults_least;
    std::uint32_t faults_most;
    std::uint32_t disk_fates;  // how many of DiskFate's values, in order, a crash may draw
};

// Kinds that are drawn for every profile alike; those of files are drawn apart from them, so that
// one profile never changes the draws of another.
inline constexpr std::uint32_t kDrawnKinds = 20;

inline constexpr KindMask kEverything =
    kLossy | kDisorder | kSplits | kDeaths | kAmbushes | kStalls | bit(FaultKind::kCorrupt);

inline constexpr std::array<Profile, 24> kProfiles = {{
    {"calm", 0, 0, 0, 1},
    {"loss", kLossy, 2, 12, 1},
    {"disorder", kDisorder | kLossy, 2, 14, 1},
    {"partition", kSplits | bit(FaultKind::kLoss), 2, 12, 1},
    {"crash", kDeaths | bit(FaultKind::kLoss), 2, 12, kDrawnDiskFates},
    {"pause", kStalls, 2, 12, 1},
    {"ambush", kAmbushes, 6, 24, 1},
    {"full", kEverything, 3, 24, kDrawnDiskFates},
    {"sealed", kEverything, 3, 24, kDrawnDiskFates},
    {"hostile-disk", kLossy | kSplits | kDeaths, 4, 24, kDrawnDiskFates},
    {"files", kEverything, 3, 24, kDrawnDiskFates},
    {"sealed-files", kEverything, 3, 24, kDrawnDiskFates},
    {"hostile-files", kLossy | kSplits | kDeaths, 1, 12, kDrawnDiskFates},
    {"override-files", kLossy | kSplits | kDeaths | kStalls, 0, 6, 2},
    {"networks", 0, 0, 0, 1},
    {"sealed-networks", 0, 0, 0, 1},
    {"quorum", kEverything, 0, 8, kDrawnDiskFates},
    {"quorum-files", kEverything, 0, 8, kDrawnDiskFates},
    {"tools-files", kLossy | kSplits | kDeaths | kStalls, 0, 6, 2},
    {"status", kEverything & ~bit(FaultKind::kCorrupt), 3, 24, kDrawnDiskFates},
    {"status-files", kEverything & ~bit(FaultKind::kCorrupt), 3, 24, kDrawnDiskFates},
    {"partial", 0, 0, 0, 1},
    {"partial-files", 0, 0, 0, 1},
    {"exclusion", 0, 0, 0, 1},
}};

// The first client of each node replicates status values, in place of the usual load.
inline bool runs_status(std::string_view profile) noexcept { return profile.starts_with("status"); }

// Every quorum option is drawn, with the faults of quorum_faults.h.
inline bool draws_quorum(std::string_view profile) noexcept {
    return profile.starts_with("quorum");
}

// Nothing but networks fail, and each pair of nodes keeps a working path (network_faults.h).
inline bool only_network_faults(std::string_view profile) noexcept {
    return profile.ends_with("networks");
}

// Nothing but clean cuts, pauses and crashes, one after the other, and every node runs the link
// layer (partitions.h).
inline bool only_partitions(std::string_view profile) noexcept {
    return profile.starts_with("partial") || profile == "exclusion";
}

// nullptr when there is none of that name.
inline const Profile* find_profile(std::string_view name) noexcept {
    const auto* const found = std::find_if(kProfiles.begin(), kProfiles.end(),
                                           [name](const Profile& p) { return p.name == name; });
    return found == kProfiles.end() ? nullptr : found;
}

}  // namespace sim
