// A random schedule of everything that can happen to replicas, from one seed; then all is well
// again, and what was promised to callers must be true.
#pragma once

#include <cstdint>
#include <string>

namespace cfs::testing {

struct ScheduleResult {
    std::string broken;  // "": nothing
    std::uint64_t answered = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t epochs = 0;
};
[[nodiscard]] ScheduleResult run_schedule(std::uint64_t seed, std::size_t steps = 8000);
// The same while administrators change the node list and its votes, several nodes at once, and not
// everywhere at the same time; at the end they take back what they have added.
[[nodiscard]] ScheduleResult run_schedule_with_votes(std::uint64_t seed, std::size_t steps = 8000);

// The power cut of replication.md, "Why ordered before stored": a node that was cut off alone
// delivers an operation in the turn in which the others had another one, which was acknowledged;
// then all lose power, and who had acknowledged it does not come back. What went wrong, or "".
[[nodiscard]] std::string run_power_cut_of_all();

// An operation that an earlier epoch had ordered is sent again in a later one, in which nobody
// writes; then who was away comes back with a later position. What went wrong, or "".
[[nodiscard]] std::string run_retry_in_later_epoch();

// Three nodes become five at once: 1 and 2 have acknowledged what 3 has not heard of, and are cut
// off when 4 and 5 get votes. What went wrong, or "".
[[nodiscard]] std::string run_votes_of_two_more();

// The old Hello of replication.md, "Why who has more does not promise": of 5 nodes 3, 4 and 5
// have what was acknowledged. 1 and 2, whose disks were full, come back into a view of the same
// name, and what 5 said in that view before it had this is heard once more. What went wrong, or "".
[[nodiscard]] std::string run_old_hello();

}  // namespace cfs::testing
