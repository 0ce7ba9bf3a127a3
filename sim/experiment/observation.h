// Observation: what happened in an experiment, as plain data, and the function that runs one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/experiment/experiment.h"

namespace sim {

// What keeps a node from writing. "cfsd" also stands for the model of pmxcfs.
enum class Cause : std::uint8_t {
    kNone,
    kTotemdDown,
    kHostFrozen,
    kTotemdHung,
    kCfsdDown,
    kCfsdHung,
    kNoRing,  // its ring is broken, or a new one is not ready yet
    kNoQuorum,
    kExchange,  // cfsd joins the others, or compares its state with theirs
    kCatchingUp,
    kDiskFull,
    kTooFewReplicas,
    kReadOnly,  // for another reason of cfsd
    // No NodeState has these; reason_of() finds them.
    kQuarantine,
    kSlowDisk,
    kSlowWrites,
};

// How a node is from `at` until its next state.
struct NodeState {
    Duration at{};
    bool up = false;           // totemd runs
    bool frozen = false;       // its host stands still; the other fields are what it believed last
    bool operational = false;  // false from the loss of the token until the next ring
    std::uint64_t ring = 0;    // the same number on all members of one ring; 0: none
    NodeList members{};        // of that ring
    bool quorate = false;      // as votequorum reports it
    // A write would be acknowledged now. False as soon as a fault breaks the node's ring, which is
    // before the node notices: writes then wait.
    bool writable = false;
    // Why cfsd refuses writes; empty while it takes them, even if they have to wait.
    std::string read_only{};
    Cause cause = Cause::kNone;      // the first that applies, in the order of the enum
    bool quarantined = false;        // a running node says that it keeps this one out
    std::uint32_t device_votes = 0;  // that a quorum device gives its ring
};

struct MessageSample {
    std::uint32_t node = 0;  // the sender
    Duration at{};           // when its client sent it
    Duration own{};          // until that client had it back
    Duration latency{};      // until the last client that got it had it
};

struct WriteSample {
    std::uint32_t node = 0;
    Duration at{};
    Duration latency{};  // until the reply; of an unanswered write, until the run or cfsd ended
};

// A node's file daemon waited noticeably for its disk.
struct DiskWait {
    std::uint32_t node = 0;
    Duration from{};
    Duration until{};
};

// An entry of the timeline as it happened.
struct Span {
    std::string label{};
    Duration from{};
    Duration until{};  // equal to `from` for a command
    NodeList nodes{};
};

struct ExpectationResult {
    std::string text{};
    bool met = false;
    std::optional<Duration> measured{};  // time to reach the state, or the percentile
    std::string detail{};                // "after 3.4 s", "node4 was read-only at 15 s: no quorum"
};

struct PropertyViolation {
    std::string id{};    // "E7.1"
    std::string text{};  // the property in words, the time, the node and the evidence
    Duration at{};
};

struct Observation {
    // False: no writable ring of all nodes came about, and the timeline began without one.
    bool formed = false;
    Duration formed_after{};  // from the start of the daemons
    Duration length{};        // less than the experiment's after a violation
    // By position in Cluster::nodes. Each list begins with the state at time 0.
    std::vector<std::vector<NodeState>> nodes{};
    std::vector<MessageSample> messages{};     // delivered ones, in the order of sending
    std::vector<WriteSample> writes{};         // acknowledged ones, in the order of their replies
    std::vector<WriteSample> failed_writes{};  // refused, timed out or unanswered for over 10 s
    std::vector<DiskWait> disk_waits{};
    std::uint64_t messages_sent = 0;
    std::vector<Span> spans{};                      // parallel to Experiment::timeline
    std::vector<ExpectationResult> expectations{};  // parallel to Experiment::expectations
    std::optional<PropertyViolation> violation{};
    std::uint64_t frames = 0;  // datagrams, one for each receiver, forming included
    std::uint64_t events = 0;
    std::uint64_t trace_hash = 0;
    // By node: when HA's agent renewed its lock. Empty if no HA ran.
    std::vector<std::vector<Duration>> ha_writes{};
    // HA's manager: its node, its renewals, and when it gave up its lock and closed its watchdog.
    std::uint32_t manager = 0;
    std::vector<Duration> manager_renewals{};
    std::vector<Duration> manager_losses{};
    std::shared_ptr<const Observation> peer{};  // with Experiment::compare

    // No violation, and every expectation is met.
    [[nodiscard]] bool passed() const;
};

// Both are called on the thread that runs the experiment.
struct RunHooks {
    std::function<void(double)> progress{};         // 0 to 1, every few thousand events
    std::function<void(const std::string&)> log{};  // faults, rings, quorum and files, line by line
};

// check_experiment() must have succeeded. Runs share no state, so any number may be under way
// on different threads.
[[nodiscard]] Observation run_experiment(const Experiment& experiment, const RunHooks& hooks = {});

// The smallest value that `percent` of them do not exceed; nothing if there are none.
[[nodiscard]] std::optional<Duration> percentile(std::vector<Duration> values, double percent);

}  // namespace sim
