// Generated stories: what seeds draw, how they shrink, and how two runs compare.
#include "sim/experiment/story.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>

#include <gtest/gtest.h>

#include "sim/experiment/gaps.h"

namespace story_test {

using std::chrono::seconds;

TEST(Story, EverySeedCanBeRunAndAllKindsAndSizesOccur) {
    std::set<sim::Incident::Kind> kinds;
    std::set<std::size_t> sizes;
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        const sim::Experiment story = sim::draw_story(seed);
        ASSERT_EQ(sim::check_experiment(story).error_or(""), "") << seed;
        sizes.insert(story.cluster.nodes.size());
        for (const sim::Incident& trouble : story.timeline) {
            kinds.insert(trouble.kind);
        }
    }
    EXPECT_EQ(kinds.size(), 14U);
    EXPECT_EQ(sizes.size(), 7U);
}

TEST(Story, ShrinksToTheTroubleAndTheTimeThatMatter) {
    const sim::Experiment story = sim::draw_story(1);
    ASSERT_EQ(story.timeline.size(), 3U);
    const sim::Duration at = story.timeline[1].at;
    const sim::Experiment small = sim::shrink_story(story, [at](const sim::Experiment& each) {
        return each.length >= seconds{60} &&
               std::ranges::count(each.timeline, at, &sim::Incident::at) != 0;
    });
    ASSERT_EQ(small.timeline.size(), 1U);
    EXPECT_EQ(small.timeline[0].at, at);
    EXPECT_GE(small.length, seconds{60});
    EXPECT_LT(small.length, seconds{90});
}

sim::Standing standing(int gap, int peer_gap) {
    const auto without_writes = [](int length) {
        sim::Observation seen{.length = seconds{length}};
        seen.nodes.emplace_back(1);
        seen.ha_writes.emplace_back();
        return seen;
    };
    sim::Observation seen = without_writes(gap);
    seen.peer = std::make_shared<sim::Observation>(without_writes(peer_gap));
    return sim::compare_with_peer({.cluster = sim::default_cluster(1)}, seen).standing;
}

TEST(Story, IsJudgedByTheGapsOfBothRuns) {
    EXPECT_EQ(standing(45, 34), sim::Standing::kFailed);
    EXPECT_EQ(standing(45, 35), sim::Standing::kSame);
    EXPECT_EQ(standing(44, 24), sim::Standing::kWorse);
    EXPECT_EQ(standing(44, 25), sim::Standing::kSame);
    EXPECT_EQ(standing(10, 30), sim::Standing::kBetter);
}

TEST(Gaps, TheManagersWatchdogRunsUntilItGivesUpItsLock) {
    const sim::Experiment experiment{.cluster = sim::default_cluster(1)};
    sim::Observation seen{.length = seconds{80},
                          .ha_writes = {{seconds{20}, seconds{40}, seconds{60}}},
                          .manager_renewals = {seconds{5}, seconds{72}}};
    seen.nodes.emplace_back(1);
    EXPECT_EQ(sim::gaps_of(experiment, seen)[0].reset_at, seconds{65});
    seen.manager_losses = {seconds{30}};
    EXPECT_EQ(sim::gaps_of(experiment, seen)[0].longest, seconds{25});
}

}  // namespace story_test
