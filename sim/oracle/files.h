// The oracle for files: whether what became of the clients' writes is what the manual promises
// (docs/admin/cfsd.md, "Writing without a majority" and "Two histories").
//
// The simulator, the exhaustive search and the tests of the replicas each collect these facts in
// their own way, and leave the verdict to it. It knows nothing of epochs or messages, and shares no
// code with cfsd.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace sim::oracle {

struct Breach {
    const char* property = "";  // an id of docs/reference/properties.md
    std::string evidence;
};
using Verdict = std::optional<Breach>;  // absent: the promises hold

enum class Reply : std::uint8_t { kUncertain, kAcknowledged, kRefused };

struct Write {
    std::string name;
    Reply reply = Reply::kAcknowledged;
    std::size_t effects = 0;  // how often it has happened in the files that stay
    bool saved = false;       // as a divergent change
    bool destroyed = false;   // faults have taken it from every machine that held it
};

// What one side has done since it parted from the other.
struct Side {
    bool wrote = false;
    std::uint64_t version = 0;  // of its tree; 0 on both sides if the versions are not known
    bool majority = false;      // at some time
    bool in_service = false;    // as a majority, without a break
};

// The files of `kept` replace those of `lost`. With the defaults, no write may leave.
struct Meeting {
    bool overridden = false;    // a side could go on without a majority
    bool forgotten = false;     // disks have lost so much that no node can know which side to keep
    bool chosen = false;        // by an administrator
    bool lost_earlier = false;  // at a meeting that kept the promises
    bool taken_over = false;    // `lost` has taken over from a keeper that returns with `kept`
    bool versions_decide = true;
    Side kept{};
    Side lost{};
};

// Two sides between which the replicas ask an administrator to choose.
struct Conflict {
    bool two_clusters = false;
    bool forgotten = false;  // a node has lost what one side did, and has helped the other
    bool both_wrote = false;
    bool one_is_majority = false;
};

// A node, long after all have met.
struct Ending {
    bool writable = true;
    std::uint64_t digest = 0;  // of its files
};

// S6: a write happens at most once, and a refused one never.
[[nodiscard]] Verdict judge_effects(const Write& write);
// S21: a write that leaves the files is saved.
[[nodiscard]] Verdict judge_saving(const Write& write);
// S3, S22 and S27: whether `name`, which was acknowledged on the side that lost, may leave.
[[nodiscard]] Verdict judge_loss(const std::string& name, const Meeting& meeting);
// All three. A write that must stay does not pass because it was saved.
[[nodiscard]] Verdict judge(const Write& write, const Meeting& meeting);
// S23.
[[nodiscard]] Verdict judge_conflict(const Conflict& conflict);
// L9 and S1.
[[nodiscard]] Verdict judge_ending(std::span<const Ending> nodes);

}  // namespace sim::oracle
