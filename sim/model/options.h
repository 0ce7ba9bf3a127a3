// What a run is made of besides its faults: the size of the cluster, timers, network, load, phases.
//
// Everything is drawn from the seed within the profile's limits (swarm testing: each seed enables a
// random part of what the profile allows, so that rare combinations occur), and can be overridden
// by a scenario file. Source: properties.md sections 11 and 12.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/model/cluster_config.h"
#include "sim/model/graph.h"
#include "sim/model/latency.h"
#include "sim/model/votes.h"
#include "totem/core/config.h"
#include "totem/knet/config.h"

namespace sim {

// Which part of a node runs: the ring alone, or everything that totemd runs.
enum class Layer : std::uint8_t { kRing, kStack };

enum class Timers : std::uint8_t {
    kLegacy,   // drawn to fit phases of a fixed length, as in seed files that name no timers
    kShort,    // the same timers, but a phase ends once the cluster has settled
    kShipped,  // totemd's defaults, with such phases
};

struct Load {
    Duration every{};               // mean time between two submits of one node
    std::uint32_t burst_max = 1;    // messages per submit, 1 up to this
    std::uint32_t bytes_max = 200;  // sizes are spread over the powers of two up to this
    std::uint32_t safe_per_mille = 0;
    std::uint32_t large_per_mille = 8;  // messages of several frames
    Duration quiet_from{};  // no load in [quiet_from, quiet_until), so that the ring idles
    Duration quiet_until{};
};

// What the callers of the replicated files do, and how the run ends for them.
struct FileLoad {
    static constexpr std::chrono::hours kDiskWaitLong{24};

    bool on = false;            // every node runs a cfsd
    std::uint32_t callers = 1;  // of each node
    Duration think{};           // mean time between an answer and the next wish
    std::uint32_t bytes_max = 256;
    NodeMask readers = 0;  // nodes whose callers change nothing
    NodeMask older = 0;    // nodes whose cfsd acts as that of 0.5.0, without vouching
    Duration disk_latency{};
    Duration settle{};  // what a cluster that has formed may need to be writable and the same
    Duration cut_at{};  // the power of all nodes is cut then, and comes back
    bool acknowledger_stays_down = false;  // but not that of who answered the last caller
    // What a crash does to a node's ring id file it does to its files as well; otherwise these are
    // as a power cut leaves them.
    bool stores_forget = false;
    bool overrides = false;  // the faults of override_faults.h are drawn
    bool tools = false;      // callers also chmod, and rename directories with their content
    bool large = false;      // they also write files of up to 1 MiB, across every block limit
    bool many = false;       // they also make more files than one reply of a state transfer lists
    bool follows_quorum = false;  // files_follow_quorum is on, and the nodes write as Proxmox does
    std::optional<Duration> disk_wait;             // files_disk_wait
    std::optional<std::size_t> backlog_bytes_max;  // absent: cfsd's limit
    bool anywhere = false;  // they also try every operation on whatever exists
};

struct Networks {
    std::uint32_t count = 1;
    bool multicast = false;   // udp; otherwise udpu, where a frame for all is a copy for each
    NodeMask link_layer = 0;  // the nodes that run it; on several networks without knet, all
    std::chrono::milliseconds detection{0};  // of fast exclusion; 0: off
    std::array<std::uint8_t, kNetworksMax> priorities{1, 1, 1, 1, 1, 1, 1, 1};  // by network
    std::optional<totem::knet::Config> knet = {};  // with that transport; it names no nodes
};

// What seeds leave at these values, and experiments set as real machines have it.
struct HostOptions {
    std::size_t socket_bytes = 212992;        // of each network, before it drops
    std::chrono::milliseconds reconnect{50};  // cfsd's wait between two tries to reach totemd
    bool judges_frames = true;                // by frame_rules.h, at two state hashes a frame
    bool chooses_sides = true;                // an administrator ends each conflict of the files
    bool pmxcfs = false;                      // its model runs as the client kCfsd
    bool slow_disks_vary = true;  // otherwise each of their syncs takes the fault's time
    Duration libknet_tick{1};     // a corosync's ping interval is rounded up to a multiple of this
};

struct Options {
    std::uint64_t seed = 1;
    std::uint32_t nodes = 5;
    Duration duration{};
    Duration overtime{};  // the part of `duration` that the shipped timers have added
    std::string profile = "full";
    Layer layer = Layer::kStack;

    Timers timers = Timers::kLegacy;
    totem::RingConfig ring;  // `self` and `seed` are set for each node
    Networks networks;
    Latency latency;
    std::uint32_t loss_per_mille = 0;  // always there, until the first heal
    Duration service{};                // of one step on a healthy node
    std::array<std::int32_t, kNodesMax> clock_ppm{};
    Load load;
    bool data_before_token = true;  // the host's promise; false: frames in the order of arrival
    bool input_before_wake = true;  // the host's promise; false: an expired deadline comes first
    bool sealed = false;
    bool sends_config = true;  // in the config profiles: corosync.conf travels as on a sealed ring
    NodeMask core = 0;         // who lives, connected, after the first heal
    Votes votes;
    bool two_node = false;
    bool wait_for_all = false;
    QuorumOptions quorum;
    std::uint32_t clients = 1;   // of each node
    bool flood = false;          // large windows, and once more to send than the ring carries
    bool usual_cluster = false;  // default windows, a LAN, quick disks and a light load of writes
    FileLoad files;
    HostOptions host;

    // Chaos until `heal_at`; then only the core, whole and lossless, until `whole_at`; then
    // everybody.
    Duration heal_at{};
    Duration whole_at{};
    // One-way cuts from `heal_at` until `whole_at`, which relaying has to bridge.
    OneWayCuts lasting_cuts;

    [[nodiscard]] std::uint32_t votes_of_all() const { return votes.of_all(all_nodes(nodes)); }
};

// Longest time in which nodes that can all reach each other must have formed one ring
// (properties.md L1).
[[nodiscard]] Duration formation_bound(const Options& options);
// Longest time from the split of a settled ring until each part is a ring, with fast exclusion
// (L10).
[[nodiscard]] Duration exclusion_bound(const Options& options);
// The link layer's T: the detection time, or else the token timeout.
[[nodiscard]] Duration contact_timeout(const Options& options);
// Its unit of ages, and the time between two regular rounds of heartbeats.
[[nodiscard]] Duration contact_unit(const Options& options);
[[nodiscard]] Duration heartbeat_interval(const Options& options);
// For so long after a short lapse of contact, the next one counts as flapping.
[[nodiscard]] Duration flapping_memory(const Options& options);
// Longest time for a phase after a heal, without that for the files.
[[nodiscard]] Duration phase_bound(const Options& options);
// How long the administrator of the config profiles waits before each command: longer than a node
// takes to name one, and long enough to see whether rings stay as they are.
[[nodiscard]] Duration command_interval(const Options& options);
// Longest time in which, in a whole ring without faults, a node that has messages waiting brings
// one of them to everybody.
[[nodiscard]] Duration sending_bound(const Options& options);

[[nodiscard]] bool profile_exists(std::string_view name) noexcept;
// Names of all profiles, for the usage text.
[[nodiscard]] std::string profile_names();
// `profile` must exist.
[[nodiscard]] Options draw_options(std::uint64_t seed, std::uint32_t nodes, Duration duration,
                                   std::string_view profile, Layer layer);

}  // namespace sim
