// The checker of the lease: what it catches, and that each exception is no wider than documented.
#include <chrono>

#include <gtest/gtest.h>

#include "sim/checkers/lease.h"
#include "sim/checkers/shared_quorum.h"

namespace sim {
namespace {

using std::chrono::seconds;

// Node 3 is quorate in a ring of three, which nodes 1 and 2 then leave.
class LeftOut {
  public:
    static Options with_leases() {
        Options options;
        options.nodes = 3;
        options.networks.link_layer = all_nodes(3);
        options.networks.detection = seconds{3};
        return options;
    }
    static Where at(std::uint32_t node, int second) { return {Instant{seconds{second}}, node, 1}; }

    explicit LeftOut(const Options& options = with_leases()) : checker(findings_, options) {
        third_is_quorate(true);
    }
    void third_is_quorate(bool quorate, std::uint32_t expected = 3) {
        const RingId ring{totem::NodeId{1}, 8};
        checker.on(QuorumView{at(2, 1), quorate, false, ring, ring, 0b111, expected, expected});
    }
    // At 10 s. True if that is a violation.
    bool others_go_on(bool synchronising = false) {
        const RingId ring{totem::NodeId{1}, 12};
        checker.on(QuorumView{at(0, 10), true, synchronising, ring, ring, 0b011, 3, 3});
        return violated();
    }
    [[nodiscard]] const Occasions& occasions() const { return findings_.tally().at("Q17"); }
    [[nodiscard]] bool violated() const { return findings_.first().has_value(); }

  private:
    Findings findings_;

  public:
    Lease checker;
};

TEST(LeaseChecker, TheLoserMustKnowBeforeTheSynchronisationEnds) {
    LeftOut late;
    EXPECT_FALSE(late.others_go_on(true));
    EXPECT_TRUE(late.others_go_on());
    LeftOut in_time;
    in_time.third_is_quorate(false);
    EXPECT_FALSE(in_time.others_go_on());
    in_time.third_is_quorate(true);
    EXPECT_TRUE(in_time.violated());
}

TEST(LeaseChecker, APausedDaemonMustKnowAtItsFirstStepAndItsFilesAtOnce) {
    for (const int until : {9, 11}) {
        LeftOut run;
        run.checker.on(FilesWritable{LeftOut::at(2, 6), Instant{seconds{until}}});
        run.checker.on(DaemonRuns{LeftOut::at(2, 6), false});
        EXPECT_EQ(run.others_go_on(), until == 11);
        run.checker.on(DaemonRuns{LeftOut::at(2, 12), true});
        EXPECT_TRUE(run.violated());
    }
}

TEST(LeaseChecker, FilesWithoutALeaseAreExcusedOnlyUntilTheyReadOfTheRing) {
    for (const bool read : {false, true}) {
        LeftOut run;
        const RingId alone{totem::NodeId{3}, 4};
        const cfs::Status status;
        run.checker.on(QuorumView{LeftOut::at(2, 1), true, false, alone, alone, 0b100, 1, 1});
        run.checker.on(FilesWritable{LeftOut::at(2, 1), Instant::max()});
        run.checker.on(FileStatus{LeftOut::at(2, 1), &status});
        run.third_is_quorate(true);
        if (read) {
            run.checker.on(FileStatus{LeftOut::at(2, 2), &status});
        }
        run.checker.on(DaemonRuns{LeftOut::at(2, 6), false});
        EXPECT_EQ(run.others_go_on(), read);
    }
}

TEST(LeaseChecker, ExcusesOnlyClocksThatAreWrongEnoughAndJumpsThatAreRecent) {
    for (const int ppm : {99'000, 100'000}) {
        Options options = LeftOut::with_leases();
        options.clock_ppm.at(0) = ppm;
        EXPECT_EQ(LeftOut(options).others_go_on(), ppm == 99'000);
    }
    for (const int second : {6, 7}) {
        LeftOut run;
        run.checker.on(QuorumInput{LeftOut::at(1, second), QuorumInput::Kind::kClockJump});
        EXPECT_EQ(run.others_go_on(), second == 6);
    }
}

TEST(LeaseChecker, ExcusesAnOverrideAndAMemberWithoutLeases) {
    LeftOut overridden;
    overridden.checker.on(QuorumInput{LeftOut::at(2, 2), QuorumInput::Kind::kOverride, 1});
    overridden.third_is_quorate(true, 1);
    EXPECT_FALSE(overridden.others_go_on());
    EXPECT_EQ(overridden.occasions().excused.at("an override"), 1U);
    overridden.third_is_quorate(true, 3);  // the override has ended, and its excuse with it
    EXPECT_TRUE(overridden.violated());
    Options mixed = LeftOut::with_leases();
    mixed.networks.link_layer = 0b101;
    EXPECT_FALSE(LeftOut(mixed).others_go_on());
}

TEST(LeaseChecker, ARivalFileExcusesOnlyANodeThatNeedsNoGrantOfTheNewRing) {
    for (const std::uint32_t votes : {1U, 3U}) {
        LeftOut run;
        ClusterConfig rival{2, 0b101, {}, 0, true};
        rival.votes.give(0, 2);
        rival.votes.give(2, votes);
        run.checker.on(ConfigLoaded{LeftOut::at(2, 1), rival});
        run.third_is_quorate(true, rival.total());
        EXPECT_EQ(run.others_go_on(), votes == 1);
    }
}

// Node 3 has lost quorum in time. It then gains a majority by an edit of the others.
TEST(LeaseChecker, NewVotesAreExcusedOnlyWhileTheNewerRingNeedsAnOverride) {
    for (const std::uint32_t expected : {2U, 5U}) {
        LeftOut run;
        run.third_is_quorate(false);
        run.others_go_on();
        ClusterConfig edited{2, 0b111, {}, 0, true};
        edited.votes.give(2, 3);
        const RingId ring{totem::NodeId{1}, 12};
        run.checker.on(QuorumInput{LeftOut::at(0, 11), QuorumInput::Kind::kOverride, 2});
        for (const std::uint32_t node : {0U, 2U}) {
            run.checker.on(ConfigLoaded{LeftOut::at(node, 12), edited, true});
        }
        run.checker.on(
            QuorumView{LeftOut::at(0, 12), true, false, ring, ring, 0b011, expected, expected});
        run.third_is_quorate(true, 5);
        EXPECT_EQ(run.violated(), expected == 5);
    }
}

TEST(LeaseChecker, ExcusesADeviceOnlyWhereItsVotesDecide) {
    for (const std::uint32_t votes : {1U, 2U}) {
        Options options = LeftOut::with_leases();
        options.quorum.device_votes = votes;
        EXPECT_TRUE(LeftOut(options).others_go_on());
        LeftOut voted(options);
        voted.checker.on(QuorumInput{LeftOut::at(2, 2), QuorumInput::Kind::kDeviceVote, 1});
        EXPECT_EQ(voted.others_go_on(), votes == 1);
    }
}

// Node 2 lacks quorum from 1 s until `end`, and node 1 has it from 2 s on.
bool lacks_quorum_too_long(int end, std::uint64_t ring_of_first = 8) {
    Findings findings;
    const Options options = LeftOut::with_leases();
    SharedQuorum checker(findings, options);
    checker.on(Started{LeftOut::at(1, 0)});
    const RingId ring{totem::NodeId{1}, 8};
    const RingId first{totem::NodeId{1}, ring_of_first};
    checker.on(QuorumView{LeftOut::at(1, 1), false, false, ring, ring, 0b011, 3, 3});
    checker.on(QuorumView{LeftOut::at(0, 2), true, false, first, first, 0b011, 3, 3});
    checker.on(QuorumView{LeftOut::at(1, end), true, false, ring, ring, 0b011, 3, 3});
    checker.on(Woke{LeftOut::at(1, 100)});
    return findings.first().has_value();
}

TEST(SharedQuorumChecker, ASynchronisingMemberIsExcusedOnlyWhileTheTokenIsLost) {
    Findings findings;
    const Options options = LeftOut::with_leases();
    SharedQuorum checker(findings, options);
    const RingId ring{totem::NodeId{1}, 8};
    checker.on(Started{LeftOut::at(1, 0)});
    checker.on(QuorumView{LeftOut::at(1, 1), false, true, ring, ring, 0b011, 3, 3});
    checker.on(QuorumView{LeftOut::at(0, 2), true, false, ring, ring, 0b011, 3, 3});
    checker.on(Woke{LeftOut::at(1, 9)});
    // The token comes back at 10 s.
    Where where = LeftOut::at(1, 10);
    for (; !findings.first() && where.at < Instant{seconds{20}};
         where.at += options.ring.token_retransmit) {
        checker.on(TokenTaken{where, ring, 1, {}});
        checker.on(Woke{where});
    }
    EXPECT_GT(where.at, Instant{seconds{13}});
    EXPECT_LT(where.at, Instant{seconds{15}});
}

TEST(SharedQuorumChecker, AMemberOfAQuorateRingMayLackQuorumForTheDetectionTime) {
    EXPECT_FALSE(lacks_quorum_too_long(5));
    EXPECT_TRUE(lacks_quorum_too_long(6));
    EXPECT_FALSE(lacks_quorum_too_long(6, 12));
}

}  // namespace
}  // namespace sim
