// Setup: the cluster and its links as the command line describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/experiment/experiment.h"
#include "totem/core/result.h"

namespace sim::ask {

struct Setup {
    std::string config{};     // path of a corosync.conf
    std::string preflight{};  // path of what `pvecm preflight --json` printed; "-" is stdin
    std::optional<std::uint32_t> nodes{};
    std::optional<std::uint32_t> networks{};
    bool device = false;  // add one, as `pvecm qdevice setup` does
    std::string sites{};  // "2", "1,2,3/4,5" or "east=1-3/west=4,5"
    LinkQuality link{};   // between sites; without sites, of every link
    std::optional<Duration> token{};
    std::optional<Duration> token_coefficient{};
    std::optional<Duration> consensus{};
    // Absent: as in the file, but off with one of the two above, as their lines would have it.
    std::optional<bool> fast_exclusion{};
    Hardware hardware{};
    Workload workload{};
    std::uint64_t seed = 1;
    Duration watchdog = kWatchdog;
    bool compare = false;
    // Absent: as in the file, or else yes with a file on a node of Proxmox VE.
    std::optional<bool> files_follow_quorum{};
    std::string root{};  // of the paths that show whether this host is such a node
};

// An experiment without a timeline, on at least two nodes.
[[nodiscard]] totem::Result<Experiment> make_experiment(const Setup& setup);

// The sides of "1,2/3,4,5". Nodes that it does not name are one more side.
[[nodiscard]] totem::Result<std::vector<NodeList>> parse_sides(const Cluster& cluster,
                                                               const std::string& text);

struct Split {
    std::vector<NodeList> sides{};
    NodeList without_device{};  // these nodes lose the quorum device too
};
// The same, where the word "device" may put the quorum device on a side, as in "1,device/2".
// Otherwise every side reaches it.
[[nodiscard]] totem::Result<Split> parse_split(const Cluster& cluster, const std::string& text);

// The nodes of each site, in the order of their first nodes; empty if there are no sites.
[[nodiscard]] std::vector<NodeList> sites_of(const Cluster& cluster);
// The nodes that are not among `some`.
[[nodiscard]] NodeList all_but(const Cluster& cluster, const NodeList& some);

// What the rules of an experiment make of one direction on one network.
struct Path {
    Duration latency = kLanLatency;
    Duration jitter{};
    std::uint32_t loss_ppm = 0;
    std::optional<std::uint64_t> bandwidth{};
};
struct Direction {
    std::uint32_t from = 0;
    std::uint32_t to = 0;
    std::uint32_t network = 0;
};
inline constexpr std::uint32_t kAllLost = 1'000'000;
[[nodiscard]] Path path_of(const Experiment& experiment, const Direction& direction);

}  // namespace sim::ask
