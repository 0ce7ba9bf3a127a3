// Members that are lossy, or whose contact keeps breaking off.
#include <algorithm>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

// Whether node 1 excludes node 3 while that is cut off for so long.
bool excluded_by_cut(Ring& ring, Duration length) {
    ring.at(1).inputs.clear();
    ring.isolate(3);
    ring.run(length);
    const bool excluded = ring.excluded(1).contains(3);
    ring.delay_of = dropping(nothing);
    ring.run(kTimeout);
    ring.form_ring(true);
    ring.run(kTimeout);
    return excluded;
}

TEST(Flapping, AfterTwoShortLapsesTotemsTimersDecideUntilContactIsSteady) {
    Ring ring(3);
    for (int time = 0; time < 8; ++time) {
        EXPECT_EQ(excluded_by_cut(ring, 2 * kTimeout), time < 2) << time;
    }
    ring.run(10 * kTimeout);
    EXPECT_TRUE(excluded_by_cut(ring, 2 * kTimeout));
    EXPECT_EQ(std::ranges::count(ring.at(1).traces, TraceKind::kFlapping, &totem::Trace::kind), 2);
}

TEST(Flapping, LapsesThatOutlastTotemsTimersDoNotCount) {
    Ring ring(3);
    for (int time = 0; time < 3; ++time) {
        EXPECT_TRUE(excluded_by_cut(ring, 3 * ring.at(1).config.token)) << time;
    }
}

TEST(Flapping, RestartsDoNotCount) {
    Ring ring(3);
    for (int time = 0; time < 3; ++time) {
        EXPECT_TRUE(excluded_by_cut(ring, 2 * kTimeout)) << time;
        ring.restart(3);
        ring.form_ring(true);
        ring.run(kTimeout);
    }
}

TEST(Flapping, OtherMembersAreStillExcludedQuickly) {
    Ring ring(5);
    EXPECT_TRUE(excluded_by_cut(ring, 2 * kTimeout));
    EXPECT_TRUE(excluded_by_cut(ring, 2 * kTimeout));
    ring.at(1).inputs.clear();
    ring.isolate(4);
    ring.run(kTimeout * 12 / 10);
    EXPECT_EQ(ring.excluded(1), Nodes{4});
}

TEST(Flapping, AMemberThatLosesHalfOfItsFramesStays) {
    Ring ring(5);
    ring.lose(5, 50);
    ring.run(12 * kTimeout);
    EXPECT_TRUE(ring.undisturbed());
}

TEST(Flapping, AMemberThatLosesNearlyEverythingIsOutUntilItIsRepaired) {
    Ring ring(5);
    ring.lose(5, 85);
    ring.run(15 * kTimeout);
    const auto contact = [&ring] { return ring.at(1).layer->contacts().peers.back().confirmed_at; };
    const auto last = contact();
    ring.run(30 * kTimeout);
    EXPECT_EQ(contact(), last);
    ring.delay_of = dropping(nothing);
    ring.run(kTimeout);
    EXPECT_GT(contact(), last);
}

}  // namespace
}  // namespace link_test
