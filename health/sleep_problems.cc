// Sleepers that were not switched off, and votes that a `sleep` or `wake` has left behind.
#include "health/checks.h"
#include "health/timeline.h"

namespace health {

namespace {

// A shutdown that migrates guests takes minutes.
constexpr Millis kShutdown = 600'000;
// The next step follows within this time, unless a disk is slow. The lock shows that under cfsd.
constexpr Millis kStep = 10'000;

// A node that resumes sees the others join.
bool has_joined_lately(const Facts& facts, NodeId node) {
    if (facts.present.events.empty()) {
        return false;
    }
    const Period lately{facts.present.events.front().stamp().time - kShutdown};
    return std::ranges::any_of(
        Timeline(facts.records).all<Membership>({facts.self, kNoNode, lately}),
        [&](const Membership* change) {
            return node == facts.self ? !change->joined.empty() : contains(change->joined, node);
        });
}

// The mark is at least as old as corosync.conf.
void check_running_sleepers(const Facts& facts, Findings& found) {
    if (facts.config.unchanged_for < kShutdown) {
        return;
    }
    for (const NodeFacts& node : facts.nodes) {
        if (node.asleep && node.member && !has_joined_lately(facts, node.id)) {
            merge(found, {Cause::kStillAsleep, {node.id}});
        }
    }
}

// `awake` are the members that do not sleep. They need a lead of one vote, or two if it is one
// node.
void check_extra_votes(const Facts& facts, const Nodes& awake, Findings& found) {
    std::int64_t lead = 0;
    for (const NodeFacts& node : facts.nodes) {
        lead += contains(awake, node.id) ? node.votes : -node.votes;
    }
    // A lock that is not held has a negative age.
    const bool changing = facts.config.unchanged_for < kStep ||
                          std::ranges::any_of(facts.locks, [](const LockFacts& lock) {
                              return lock.age >= 0 && lock.age < kLockRenewal;
                          });
    if (!changing && !facts.keepers().empty() && lead > (awake.size() == 1 ? 2 : 1)) {
        found.push_back({Cause::kUnfinishedSleep, facts.keepers()});
    }
}

}  // namespace

void check_sleep(const Facts& facts, Findings& found) {
    const Nodes awake =
        facts.where([](const NodeFacts& node) { return node.member && !node.asleep; });
    // Otherwise `wake` would be refused, and other findings say what to do.
    if (facts.votes.quorate && !awake.empty() && !has(found, Cause::kOverride)) {
        check_running_sleepers(facts, found);
        check_extra_votes(facts, awake, found);
    }
}

}  // namespace health
