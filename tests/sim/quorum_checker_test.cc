// The checkers of quorum: silent on good histories, overrides among them, and they catch each bug
// planted into one.
#include <bit>
#include <optional>
#include <string>

#include "tests/sim/history.h"

namespace sim {
namespace {

QuorumView view(NodeMask members, RingId ring, bool synchronising) {
    return {History::at(0), true, synchronising, ring, kFirst, members, 3};
}

INSTANTIATE_TEST_SUITE_P(
    Views, PlantedBug,
    ::testing::Values(Planted{"MinorityQuorate", "Q2",
                              [](History& h) { h.publish(view(0b001, kFirst, false)); }},
                      Planted{"QuorateForAnotherRing", "Q5",
                              [](History& h) { h.publish(view(0b111, kSecond, false)); }},
                      Planted{"GainedWhileSynchronising", "Q16",
                              [](History& h) {
                                  QuorumView before = view(0b111, kFirst, true);
                                  before.quorate = false;
                                  h.publish(before);
                                  h.publish(view(0b111, kFirst, true));
                              }},
                      Planted{"NoQuorumLongAfterTheHeal", "Q1",
                              [](History& h) {
                                  QuorumView seen = view(0b011, kFirst, false);
                                  seen.quorate = false;
                                  h.publish(seen);
                                  h.publish(Settled{History::at(0), 0b011, false});
                              }},
                      Planted{"WaitsForNobody", "L8",
                              [](History& h) {
                                  h.publish(SyncWaits{History::at(0), 0, 0b111, true});
                              }},
                      Planted{"WaitsForAStranger", "L8",
                              [](History& h) {
                                  h.publish(SyncWaits{History::at(0), 0b100, 0b011, true});
                              }}),
    [](const auto& bug) { return bug.param.name; });

// A client of node 1, which has quorum in the first ring.
const GroupWhere kClient{History::at(0), 0, 1000, kFirst};

void follow_quorum(History& h) {
    h.publish(view(0b111, kFirst, false));
    h.publish(GroupStarted{kClient});
    h.publish(GroupRing{kClient, kFirst, 0b111});
    h.publish(GroupQuorum{kClient, true, true, kFirst});
}

TEST(ClientQuorum, KnowsWhatItsDaemonKnows) {
    History h;
    h.form();
    follow_quorum(h);
    h.publish(GroupView{kClient, {{NodeId{1}, 1000}}, 77});
    h.publish(Settled{History::at(0), 0b111, false});
    EXPECT_EQ(h.property(), "");
}

INSTANTIATE_TEST_SUITE_P(
    Clients, PlantedBug,
    ::testing::Values(
        Planted{"QuorateForTheRingBefore", "Q5",
                [](History& h) {
                    follow_quorum(h);
                    h.publish(GroupRing{kClient, kSecond, 0b111});
                    h.publish(GroupQuorum{kClient, true, true, kFirst});
                }},
        Planted{"NeverToldOfALoss", "Q5",
                [](History& h) {
                    follow_quorum(h);
                    h.publish(GroupView{kClient, {{NodeId{1}, 1000}}, 77});
                    h.publish(QuorumView{History::at(0), false, false, kSecond, kSecond, 0b001, 3});
                    h.publish(Settled{History::at(0), 0b001, false});
                }}),
    [](const auto& bug) { return bug.param.name; });

// What one node says of quorum in `ring` once that is synchronised.
void see(History& h, std::uint32_t node, RingId ring, NodeMask members, std::uint32_t expected) {
    QuorumView seen{History::at(node), false, true, ring, ring, members, expected};
    h.publish(seen);
    seen.synchronising = false;
    seen.quorate = sim::count_of(members) * 2 > expected;
    h.publish(seen);
}

// The node enters `ring` with its quorum, and keeps it.
void carry(History& h, std::uint32_t node, RingId ring, NodeMask members, std::uint32_t expected) {
    for (const bool synchronising : {true, false}) {
        h.publish(
            QuorumView{History::at(node), true, synchronising, ring, ring, members, expected});
    }
}

constexpr RingId kThird{NodeId{1}, 1032};

// Nodes 1 and 2 were cut off from each other and from node 3; node 1 goes on alone by an
// administrator's word.
void override_alone(History& h) {
    see(h, 0, kSecond, 0b001, 3);
    h.publish(QuorumInput{History::at(0), QuorumInput::Kind::kOverride, 1});
    see(h, 0, kSecond, 0b001, 1);
}

// With fewer votes expected two sets may have enough: by one of them the other is not judged.
TEST(QuorumChecker, ForgiveQuorumByAnOverride) {
    History h;
    h.form();
    override_alone(h);
    see(h, 1, {NodeId{2}, 1028}, 0b110, 3);
    EXPECT_EQ(h.property(), "");
}

// It reaches others with those who were there, until all are back.
TEST(QuorumChecker, FollowAnOverrideThroughRings) {
    History h;
    h.form();
    override_alone(h);
    carry(h, 0, kThird, 0b011, 2);
    see(h, 1, kThird, 0b011, 2);
    EXPECT_EQ(h.property(), "");
    see(h, 1, {NodeId{1}, 1040}, 0b111, 3);
    EXPECT_EQ(h.property(), "");
    see(h, 1, {NodeId{2}, 1044}, 0b010, 2);
    EXPECT_EQ(h.property(), "Q9");
}

void heal_override(History& h) {
    override_alone(h);
    for (std::uint32_t node = 0; node < 3; ++node) {
        see(h, node, kThird, 0b111, 3);
    }
}

INSTANTIATE_TEST_SUITE_P(
    Overrides, PlantedBug,
    ::testing::Values(
        Planted{"NotByTheVotesInForce", "Q2",
                [](History& h) {
                    override_alone(h);
                    carry(h, 0, kThird, 0b011, 2);
                    QuorumView half = {History::at(0), true, false, kSecond, kSecond, 0b001, 2};
                    h.publish(half);
                }},
        Planted{"AMinorityElsewhere", "Q2",
                [](History& h) {
                    override_alone(h);
                    QuorumView other = view(0b100, kFirst, false);
                    other.where = History::at(2);
                    h.publish(other);
                }},
        Planted{"BelievedWhereNobodySaidIt", "Q9",
                [](History& h) {
                    override_alone(h);
                    see(h, 2, {NodeId{3}, 1028}, 0b100, 1);
                }},
        Planted{"TakesEffectInALaterRing", "Q9",
                [](History& h) {
                    see(h, 0, kSecond, 0b001, 3);
                    h.publish(QuorumInput{History::at(0), QuorumInput::Kind::kOverride, 1});
                    see(h, 0, kThird, 0b011, 2);
                }},
        Planted{"OutlivesTheReturnOfAll", "Q9",
                [](History& h) {
                    override_alone(h);
                    see(h, 0, kThird, 0b111, 1);
                }},
        Planted{"OutlivesItsNode", "Q9",
                [](History& h) {
                    override_alone(h);
                    h.start(0);
                    see(h, 0, kThird, 0b001, 1);
                }},
        Planted{"MinorityAfterTheHeal", "Q2",
                [](History& h) {
                    heal_override(h);
                    h.publish(QuorumView{History::at(0), true, false, kThird, kThird, 0b001, 3});
                }},
        Planted{"BelievedAgainAfterTheHeal", "Q9",
                [](History& h) {
                    heal_override(h);
                    see(h, 0, {NodeId{1}, 1036}, 0b001, 1);
                }}),
    [](const auto& bug) { return bug.param.name; });

// With wait_for_all nodes 1 and 2 form a ring without node 3: `before` bring quorum along, and
// `after` have it there.
std::string wait_for_third(NodeMask before, NodeMask after) {
    Options options;
    options.wait_for_all = true;
    History h(options);
    h.form();
    const auto tell = [&h](std::uint32_t node, NodeMask quorate, bool synchronising) {
        h.publish(QuorumView{History::at(node), (quorate & mask_of(node)) != 0, synchronising,
                             kSecond, kSecond, 0b011, 3});
    };
    for (const std::uint32_t node : {0U, 1U}) {
        see(h, node, kFirst, (before & mask_of(node)) != 0 ? 0b111 : mask_of(node), 3);
        tell(node, before, true);
    }
    tell(0, after, false);
    tell(1, after, false);
    h.publish(Settled{History::at(0), 0b011, false});
    return h.property();
}

TEST(QuorumChecker, WaitsForAllOrForWhoHasSeenThem) {
    EXPECT_EQ(wait_for_third(0, 0), "");
    EXPECT_EQ(wait_for_third(0, 0b011), "Q10");
    EXPECT_EQ(wait_for_third(0b001, 0b011), "");
    EXPECT_EQ(wait_for_third(0b001, 0b001), "Q1");
}

// Node 1 is quorate in a ring that the others leave; so long after it says that it no longer is.
std::string say_late(Duration later, std::optional<Duration> paused = {}) {
    constexpr RingId kOthers{NodeId{2}, 12};
    History h;
    h.form();
    h.publish(view(0b111, kFirst, false));
    for (const std::uint32_t node : {1U, 2U}) {
        h.transitional(node, kOthers, 0b110, 0b001);
        h.regular(node, kOthers, 0b110);
    }
    Where where = History::at(0);
    if (paused) {
        where.at = History::at(0).at + *paused;
        h.publish(Paused{where});
    }
    where.at = History::at(0).at + later;
    h.publish(QuorumView{where, false, false, kThird, kThird, 0b001, 3});
    EXPECT_EQ(h.property(), "");
    return h.missed();
}

// That takes two token timeouts and one for consensus, here 9.6 s, and clocks may be slow.
TEST(StaleQuorum, EndsAfterOneDetection) {
    EXPECT_EQ(say_late(11s), "");
    EXPECT_EQ(say_late(13s), "Q4");
}

TEST(StaleQuorum, IsNotDetectedByANodeThatDoesNotRun) {
    EXPECT_EQ(say_late(20s, 10s), "");
    EXPECT_EQ(say_late(20s, 5s), "Q4");
}

// Votes are counted, not nodes: here node 1 has as many as it takes.
TEST(QuorumChecker, CountsTheVotesOfEachNode) {
    Options options;
    options.votes.give(0, 3);
    const auto quorate = [&](NodeMask members) {
        History h(options);
        h.form();
        QuorumView seen = view(members, kFirst, false);
        seen.expected = 5;
        h.publish(seen);
        return h.property();
    };
    EXPECT_EQ(quorate(0b001), "");
    EXPECT_EQ(quorate(0b110), "Q2");
}

// Nodes 1 and 2 are left of three, and expect two votes so long after their ring formed.
std::string expect_two(const Options& options, Duration later) {
    History h(options);
    h.form();
    see(h, 0, kSecond, 0b111, 3);
    carry(h, 0, kThird, 0b011, 3);
    Where where = History::at(0);
    where.at += later;
    h.publish(QuorumView{where, true, false, kThird, kThird, 0b011, 2});
    return h.property();
}

TEST(ExpectedVotes, FallOnlyAfterTheWindowOfLastManStanding) {
    Options options;
    EXPECT_EQ(expect_two(options, 10s), "Q9");
    options.quorum.last_man_standing = 10s;
    EXPECT_EQ(expect_two(options, 10s), "");
    EXPECT_EQ(expect_two(options, 5s), "Q11");
}

TEST(ExpectedVotes, FallByALeaveDownToTheConfiguredNumber) {
    const auto lowered = [](std::uint32_t downscale_to, bool leaves) {
        Options options;
        options.quorum.downscale_to = downscale_to;
        History h(options);
        h.form();
        see(h, 0, kSecond, 0b111, 3);
        see(h, 2, kSecond, 0b111, 3);
        if (leaves) {
            h.publish(QuorumInput{History::at(2), QuorumInput::Kind::kLeave});
        }
        h.publish(QuorumView{History::at(0), true, false, kSecond, kSecond, 0b111, 2});
        return h.property();
    };
    EXPECT_EQ(lowered(2, true), "");
    EXPECT_EQ(lowered(2, false), "Q13");
    EXPECT_EQ(lowered(3, true), "Q13");
}

TEST(QuorumChecker, LetsAHalfKeepQuorumButNotGainIt) {
    const auto half = [](bool kept) {
        Options options;
        options.votes.give(0, 2);
        options.quorum.tie_breaker.kind = votequorum::TieBreaker::Kind::kLowest;
        History h(options);
        h.form();
        h.publish(QuorumView{History::at(0), kept, true, kSecond, kSecond, 0b001, 4});
        h.publish(QuorumView{History::at(0), true, false, kSecond, kSecond, 0b001, 4});
        return h.property();
    };
    EXPECT_EQ(half(true), "");
    EXPECT_EQ(half(false), "Q12");
}

// Each of `nodes` is alone, and quorate by the two votes of a device that votes for `voted`.
std::string alone_with_device(NodeMask nodes, NodeMask voted, NodeMask expired = 0) {
    Options options;
    options.quorum.device_votes = 2;
    History h(options);
    h.form();
    for (std::uint32_t node = 0; node < 3; ++node) {
        if ((voted & mask_of(node)) != 0) {
            h.publish(QuorumInput{History::at(node), QuorumInput::Kind::kDeviceVote, 1});
        }
        if ((expired & mask_of(node)) != 0) {
            h.publish(QuorumInput{History::at(node), QuorumInput::Kind::kVoteExpired});
        }
        if ((nodes & mask_of(node)) != 0) {
            carry(h, node, {id_of(node), 1028}, mask_of(node), 5);
        }
    }
    return h.property();
}

TEST(QuorumChecker, CountsADeviceOnlyWhereItVotes) {
    EXPECT_EQ(alone_with_device(0b001, 0b001), "");
    EXPECT_EQ(alone_with_device(0b001, 0b010), "Q14");
}

TEST(TwoSides, AreFoundUnlessOneWasPausedBeyondTheArbitersTimeout) {
    EXPECT_EQ(alone_with_device(0b011, 0b011), "Q15");
    EXPECT_EQ(alone_with_device(0b011, 0b011, 0b001), "");
}

}  // namespace
}  // namespace sim
