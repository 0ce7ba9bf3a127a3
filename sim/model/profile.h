// What each profile may do to a cluster.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "sim/model/schedule.h"

namespace sim {

// One bit for each of the first kinds of FaultKind: what a profile may use.
using KindMask = std::uint32_t;

template <typename Kind, typename... All>
constexpr std::size_t place_among(const std::variant<All...>* /*list*/) {
    constexpr std::array kSame{std::is_same_v<Kind, All>...};
    return static_cast<std::size_t>(std::ranges::find(kSame, true) - kSame.begin());
}
template <typename Kind>
inline constexpr std::size_t kPlace = place_among<Kind>(static_cast<const FaultKind*>(nullptr));
template <typename... Kinds>
inline constexpr KindMask kBits = ((KindMask{1} << kPlace<Kinds>) | ...);

inline constexpr KindMask kLossy =
    kBits<fault::Loss, fault::DropKind, fault::Bandwidth, fault::Burst>;
inline constexpr KindMask kDisorder =
    kBits<fault::Duplicate, fault::Reorder, fault::Latency, fault::Replay>;
inline constexpr KindMask kSplits = kBits<fault::Cut, fault::ForceGather>;
inline constexpr KindMask kDeaths =
    kBits<fault::Crash, fault::Leave, fault::ClientCrash, fault::SlowDisk>;
inline constexpr KindMask kAmbushes =
    kBits<fault::Ambush, fault::Crash, fault::Loss, fault::DropKind>;
inline constexpr KindMask kStalls =
    kBits<fault::Pause, fault::Slow, fault::ClockJump, fault::ClientPause>;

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
    kLossy | kDisorder | kSplits | kDeaths | kAmbushes | kStalls | kBits<fault::Corrupt>;

inline constexpr std::array<Profile, 32> kProfiles = {{
    {"calm", 0, 0, 0, 1},
    {"loss", kLossy, 2, 12, 1},
    {"disorder", kDisorder | kLossy, 2, 14, 1},
    {"partition", kSplits | kBits<fault::Loss>, 2, 12, 1},
    {"crash", kDeaths | kBits<fault::Loss>, 2, 12, kDrawnDiskFates},
    {"pause", kStalls, 2, 12, 1},
    {"ambush", kAmbushes, 6, 24, 1},
    {"full", kEverything, 3, 24, kDrawnDiskFates},
    {"sealed", kEverything, 3, 24, kDrawnDiskFates},
    {"hostile-disk", kLossy | kSplits | kDeaths, 4, 24, kDrawnDiskFates},
    {"files", kEverything, 3, 24, kDrawnDiskFates},
    {"sealed-files", kEverything, 3, 24, kDrawnDiskFates},
    {"stall-files", kLossy | kSplits | kDeaths | kStalls, 0, 4, 2},
    {"hostile-files", kLossy | kSplits | kDeaths, 1, 12, kDrawnDiskFates},
    {"override-files", kLossy | kSplits | kDeaths | kStalls, 0, 6, 2},
    {"networks", 0, 0, 0, 1},
    {"sealed-networks", 0, 0, 0, 1},
    {"quorum", kEverything, 0, 8, kDrawnDiskFates},
    {"quorum-files", kEverything, 0, 8, kDrawnDiskFates},
    {"tools-files", kLossy | kSplits | kDeaths | kStalls, 0, 6, 2},
    {"status", kEverything & ~kBits<fault::Corrupt>, 3, 24, kDrawnDiskFates},
    {"status-files", kEverything & ~kBits<fault::Corrupt>, 3, 24, kDrawnDiskFates},
    {"partial", 0, 0, 0, 1},
    {"partial-files", 0, 0, 0, 1},
    {"exclusion", 0, 0, 0, 1},
    {"quarantine", 0, 0, 0, 1},
    {"config", kEverything, 0, 6, kDrawnDiskFates},
    {"config-files", kEverything, 0, 6, kDrawnDiskFates},
    {"one-fault-files", 0, 0, 0, 1},
    {"slow-line-files", 0, 0, 0, 1},
    {"config-sleep-files", 0, 0, 0, 1},
    {"migration", 0, 0, 0, 1},
}};

// The first client of each node replicates status values, in place of the usual load.
inline bool runs_status(std::string_view profile) noexcept { return profile.starts_with("status"); }

// Every quorum option is drawn, with the faults of quorum_faults.h.
inline bool draws_quorum(std::string_view profile) noexcept {
    return profile.starts_with("quorum");
}

// Each node has its own corosync.conf, which the daemons' cores spread (config_faults.h).
inline bool runs_config(const Options& options) noexcept {
    return options.layer == Layer::kStack && options.profile.starts_with("config");
}

// Nodes sleep and wake, and corosync.conf has no other edits (sleep_faults.h).
inline bool draws_sleep(const Options& options) noexcept {
    return runs_config(options) && options.profile == "config-sleep-files";
}

// Nothing but networks fail, and each pair of nodes keeps a working path (network_faults.h).
inline bool only_network_faults(std::string_view profile) noexcept {
    return profile.ends_with("networks");
}

// Lines flap, and may be long or lossy (quarantine_faults.h).
inline bool draws_quarantine(std::string_view profile) noexcept { return profile == "quarantine"; }

// Beside those, nothing but clean cuts, pauses and crashes, one after the other, and every node
// runs the link layer (partitions.h).
inline bool only_partitions(std::string_view profile) noexcept {
    return profile.starts_with("partial") || profile == "exclusion" || draws_quarantine(profile);
}

// Each fault hits a healthy cluster, and the manual promises something for it (single_faults.h).
inline bool one_fault_at_a_time(std::string_view profile) noexcept {
    return profile == "one-fault-files";
}

// A node returns behind a slow line (slow_line.h).
inline bool has_slow_line(const Options& options) noexcept {
    return options.files.on && options.profile == "slow-line-files";
}

// totemd replaces corosync, node by node (migration.h).
inline bool migrates(const Options& options) noexcept { return options.profile == "migration"; }

// In a migration, each start of a node runs the other program, beginning with corosync.
inline bool runs_totemd(const Options& options, std::uint32_t node, std::uint32_t life) noexcept {
    return (options.networks.link_layer & mask_of(node)) != 0 &&
           (life % 2 == 0 || !migrates(options));
}

// Default timers and a LAN, and no faults but those of the profile's own episodes.
inline bool is_healthy_cluster(std::string_view profile) noexcept {
    return one_fault_at_a_time(profile) || profile == "slow-line-files";
}

// nullptr when there is none of that name.
inline const Profile* find_profile(std::string_view name) noexcept {
    const auto* const found = std::find_if(kProfiles.begin(), kProfiles.end(),
                                           [name](const Profile& p) { return p.name == name; });
    return found == kProfiles.end() ? nullptr : found;
}

}  // namespace sim
