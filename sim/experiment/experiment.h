// Experiment: one run of a described cluster, with its links, workload, faults and expectations.
//
// The seed decides only which frames are lost, how jitter falls and when the workload sends. Times
// count from the moment at which the cluster has formed and can write files.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/experiment/cluster.h"
#include "totem/core/result.h"
#include "totem/core/types.h"

namespace sim {

using totem::Duration;

inline constexpr std::uint32_t kExperimentNodesMax = 128;
inline constexpr std::chrono::seconds kExperimentLengthMax{48 * 3600};
inline constexpr std::chrono::seconds kFloodLengthMax{10};
inline constexpr std::chrono::seconds kWatchdog{60};  // of Proxmox VE's HA

// What a link does to frames. An absent field stays as earlier rules have set it.
struct LinkQuality {
    std::optional<Duration> latency{};         // one way
    std::optional<Duration> jitter{};          // mean of an exponential delay on top of that
    std::optional<std::uint32_t> loss_ppm{};   // in each direction; 5000 is 0.5 %
    std::optional<std::uint64_t> bandwidth{};  // bit/s, shared by all pairs of the rule, each way
};

// A later rule overrides an earlier one. Without any, links have kLanLatency and lose nothing.
struct LinkRule {
    NodeList from{};  // empty: all nodes
    NodeList to{};    // empty: all nodes
    bool both_ways = true;
    std::optional<std::uint32_t> network{};  // absent: all
    LinkQuality quality{};
};
inline constexpr std::chrono::microseconds kLanLatency{100};

// What each machine is like.
struct Hardware {
    std::uint64_t interface = 1'000'000'000;              // bit/s, on each network
    Duration disk = std::chrono::milliseconds{1};         // mean time of one sync
    Duration processing = std::chrono::microseconds{10};  // of one received frame or timer
};

struct Workload {
    // Rates are those of the whole cluster. The senders take turns, at random intervals.
    double messages_per_second = 10;
    std::uint32_t message_bytes = 200;
    double writes_per_second = 2;
    std::uint32_t write_bytes = 1024;
    // A flood, for throughput: each sender keeps so many under way. Not 0: it replaces the rate.
    std::uint32_t messages_in_flight = 0;
    std::uint32_t writes_in_flight = 0;
    NodeList senders{};     // empty: all nodes
    bool safe = false;      // safe delivery, not agreed
    bool files = true;      // every node runs a cfsd; without, nothing is written
    bool ha = true;         // every node also writes as Proxmox VE's HA does
    bool replaces = false;  // the writes that come at a rate replace their file as Proxmox does

    [[nodiscard]] bool runs_ha() const noexcept {
        return ha && files && messages_in_flight == 0 && writes_in_flight == 0;
    }
};

// One entry of the timeline. Each kind names the fields that it reads. Those about links also read
// `network`, and take an empty `nodes` or `to` for all nodes.
struct Incident {
    enum class Kind : std::uint8_t {
        kPartition,      // sides; the nodes in none of them are one more side
        kCut,            // nodes, to, both_ways: nothing arrives
        kDegrade,        // nodes, to, both_ways, quality
        kFlap,           // nodes, to, period: dead and alive in turn, each for `period`
        kMtu,            // nodes, to, both_ways, number: larger IP packets are lost
        kNoMulticast,    // nodes, to, both_ways
        kNetworkDown,    // network: a switch fails, and no node is told
        kInterfaceDown,  // nodes: their cable is pulled, and they are told
        kPowerOff,       // nodes: they boot when it ends
        kKill,           // nodes: totemd is killed, and started when it ends
        kStop,           // nodes: totemd leaves in order, and is started when it ends
        kKillCfsd,       // nodes
        kFreeze,         // nodes: the whole host stands still
        kHang,           // nodes: only totemd stands still
        kHangCfsd,       // nodes
        kSlowDisk,       // nodes, period: of one sync
        kDiskStall,      // nodes: no sync ends
        kDiskFull,       // nodes
        kDeviceDown,     // the quorum device's arbiter
        kDeviceCut,      // nodes: they cannot reach the arbiter
        // These have no end.
        kExpectedVotes,  // nodes, number: `pvecm expected`
        kAddNode,        // nodes: until then they are off and not in corosync.conf
        kRemoveNode,     // nodes
    };

    Kind kind{};
    std::string name{};  // empty: describe() names it
    Duration at{};
    std::optional<Duration> lasts{};  // absent: to the end of the run
    std::vector<NodeList> sides{};
    NodeList nodes{};
    NodeList to{};
    bool both_ways = true;
    std::optional<std::uint32_t> network{};  // absent: all
    LinkQuality quality{};
    Duration period{};
    std::uint32_t number = 0;
    std::optional<Duration> every{};  // it begins again at this interval
    std::optional<Duration> until{};  // but only before this time; absent: to the end of the run
};

// One copy for each time that it begins in a run of this length.
[[nodiscard]] std::vector<Incident> occurrences(const Incident& incident, Duration length);
// Of the last of them, which may be after the run.
[[nodiscard]] Duration end_of(const Incident& incident, Duration length);

struct Expectation {
    enum class Kind : std::uint8_t {
        // States. Each node of `nodes` reaches it by from + limit, and keeps it up to `until`.
        kQuorate,
        kNotQuorate,
        kWritable,
        kReadOnly,  // writes are refused
        kOneRing,   // `nodes` are exactly the members of one ring
        // Of the time from `from` to `until`.
        kNoMembershipChange,
        kNoSplitBrain,  // no two rings without a common node are formed and quorate at once
        kDeliveryP99,   // is at most `limit`
        kWriteP99,      // likewise
    };

    Kind kind{};
    std::string name{};  // empty: describe() names it
    NodeList nodes{};    // empty: all
    Duration from{};
    Duration limit{};
    // Absent: the end; of a state with a limit, the next start or end of an incident after that.
    std::optional<Duration> until{};
};

struct Experiment {
    std::string title{};
    Cluster cluster = default_cluster(3);
    std::vector<LinkRule> links{};
    Hardware hardware{};
    Workload workload{};
    std::vector<Incident> timeline{};
    std::vector<Expectation> expectations{};
    std::uint64_t seed = 1;
    Duration length = std::chrono::seconds{60};
    Duration watchdog = kWatchdog;
    bool compare = false;  // peer_of() is run too

    [[nodiscard]] bool follows_quorum() const {
        return cluster.files_follow_quorum.value_or(compare);
    }
};

// The same on a model of corosync and pmxcfs: Totem's timers, no link layer, libknet's links.
[[nodiscard]] Experiment peer_of(Experiment experiment);

// Fails if it exceeds a limit, or has options that totemd refuses.
[[nodiscard]] totem::Result<void> check_experiment(const Experiment& experiment);

// Likewise for one entry; check_experiment() includes these.
[[nodiscard]] totem::Result<void> check_incident(const Incident& incident,
                                                 const Experiment& experiment);
[[nodiscard]] totem::Result<void> check_expectation(const Expectation& expectation,
                                                    const Experiment& experiment);

// In words: "partition into site A and site B", "site A can write within 5 s".
[[nodiscard]] std::string describe(const Incident& incident, const Cluster& cluster);
[[nodiscard]] std::string describe(const Expectation& expectation, const Cluster& cluster);

}  // namespace sim
