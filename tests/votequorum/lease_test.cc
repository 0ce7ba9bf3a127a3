// Quorum as a lease, on whole stacks: a node has lost quorum before the others go on without it.
#include <algorithm>
#include <deque>

#include <gtest/gtest.h>

#include "tests/totem/group/stack_ring.h"
#include "votequorum/core/service.h"

namespace {

using namespace std::chrono_literals;
using totem::Duration;
using totem::NodeId;
using votequorum::QuorumService;
using Nodes = std::vector<std::uint32_t>;

constexpr std::chrono::milliseconds kDetection = 3000ms;
constexpr Duration kGrant = kDetection * 11 / 10;
constexpr Duration kToForm = 200ms;

std::vector<NodeId> ids(const Nodes& nodes) {
    std::vector<NodeId> all;
    for (const std::uint32_t node : nodes) {
        all.push_back(NodeId{node});
    }
    return all;
}

// After every step, it checks that no running node is quorate beside a newer ring without it.
class Cluster : public group_test::StackRing {
  public:
    // The link layers of `late` begin with their configure().
    explicit Cluster(std::uint32_t size, votequorum::Options options = {}, const Nodes& late = {})
        : StackRing(size) {
        for (std::uint32_t node = 1; node <= size; ++node) {
            all_.push_back(node);
        }
        for (const std::uint32_t node : all_) {
            QuorumService& quorum = quorum_.emplace_back(QuorumService::Model::kSet);
            options.self = NodeId{node};
            options.expected_votes = size;
            member(node).stack.add(quorum);
            member(node).stack.add(votes_.emplace_back(options, quorum));
            if (std::ranges::count(late, node) == 0) {
                configure(node, kDetection, all_);
            }
        }
        after_step = [this](Member& /*stepped*/) { check(); };
    }

    void configure(std::uint32_t node, std::chrono::milliseconds detection, const Nodes& listed) {
        totem::link::Config config;
        config.self = NodeId{node};
        config.networks.emplace_back();
        config.nodes = ids(listed);
        config.detection = detection;
        config.incarnation = node;
        step(node, totem::group::SetNetworks{config});
    }
    void start_all() {
        for (const std::uint32_t node : all_) {
            start(node);
        }
        ASSERT_TRUE(becomes_quorate(all_, 1s));
        run_for(2 * kDetection);
    }
    [[nodiscard]] const votequorum::QuorumView& view(std::uint32_t node) const {
        return quorum_.at(node - 1).view();
    }
    [[nodiscard]] totem::Instant lease_end(std::uint32_t node) const {
        return quorum_.at(node - 1).lease_end();
    }
    bool becomes_quorate(const Nodes& nodes, Duration limit) {
        const auto has_ring = [&](std::uint32_t node) {
            return view(node).quorate && view(node).members == ids(nodes);
        };
        return run_until([&] { return std::ranges::all_of(nodes, has_ring); }, limit);
    }
    // Whether `nodes` stay quorate in the same ring.
    bool undisturbed(const Nodes& nodes, Duration time) {
        const totem::RingId ring = view(nodes.front()).ring;
        const auto changed = [&](std::uint32_t node) {
            return !view(node).quorate || !(view(node).ring == ring);
        };
        return !run_until([&] { return std::ranges::any_of(nodes, changed); }, time);
    }
    void isolate(std::uint32_t node) {
        drops = [node](std::uint32_t from, std::uint32_t to) { return from == node || to == node; };
    }

  private:
    void check() {
        for (const std::uint32_t node : all_) {
            const auto goes_on_without = [this, node](std::uint32_t winner) {
                return view(winner).quorate && view(node).ring.seq < view(winner).ring.seq &&
                       std::ranges::count(view(winner).members, NodeId{node}) == 0;
            };
            if (!failed_ && member(node).alive && view(node).quorate) {
                failed_ = std::ranges::any_of(all_, goes_on_without);
                EXPECT_FALSE(failed_) << "the others go on while node " << node << " is quorate";
            }
        }
    }

    Nodes all_;
    std::deque<QuorumService> quorum_;
    std::deque<votequorum::VoteQuorum> votes_;
    bool failed_ = false;
};

TEST(Lease, ASilentNodeIsLeftOutWhenItsLastGrantEnds) {
    for (auto phase = 0ms; phase < 150ms; phase += 40ms) {
        Cluster cluster(3);
        cluster.start_all();
        cluster.run_for(phase);
        cluster.isolate(3);
        EXPECT_TRUE(cluster.undisturbed({1, 2, 3}, kDetection * 85 / 100));
        EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm - kDetection * 85 / 100));
        cluster.drops = {};
        EXPECT_TRUE(cluster.becomes_quorate({1, 2, 3}, 2s));
    }
}

TEST(Lease, ANodeThatFirstOnlySendsAndThenOnlyReceivesLosesQuorumFirst) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.drops = [](std::uint32_t /*from*/, std::uint32_t to) { return to == 3; };
    cluster.run_for(2300ms);
    cluster.drops = [](std::uint32_t from, std::uint32_t /*to*/) { return from == 3; };
    cluster.run_for(300ms);
    cluster.isolate(3);
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant));
}

TEST(Lease, ANodeThatDoesNotReceiveTakesTwiceAsLongAndCostsTheOthersNoQuorum) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.drops = [](std::uint32_t /*from*/, std::uint32_t to) { return to == 3; };
    EXPECT_TRUE(cluster.undisturbed({1, 2}, kDetection * 2));
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant * 2 + kToForm - kDetection * 2));
}

TEST(Lease, HoldsUnderHeavyLoss) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        Cluster cluster(3);
        cluster.start_all();
        cluster.drops = [state = seed](std::uint32_t from, std::uint32_t to) mutable {
            state = state * 6364136223846793005ULL + 1442695040888963407ULL;
            return (from == 3 || to == 3) && (state >> 33U) % 10 != 0;
        };
        EXPECT_TRUE(cluster.becomes_quorate({1, 2}, 60s)) << seed;
        cluster.run_for(10s);
    }
}

TEST(Lease, APausedNodeChecksItBeforeItTakesAnyInput) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.kill(3);
    ASSERT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm));
    EXPECT_TRUE(cluster.view(3).quorate);
    EXPECT_LT(cluster.lease_end(3), cluster.now());
    cluster.member(3).alive = true;
    cluster.step(3, totem::group::ClientClosed{});
    EXPECT_FALSE(cluster.view(3).quorate);
    EXPECT_TRUE(cluster.becomes_quorate({1, 2, 3}, 2 * kGrant));
}

TEST(Lease, NobodyWaitsForANodeThatLeavesCleanly) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.kill(3);
    cluster.step(3, totem::Input(totem::Leave{}));
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kToForm));
}

TEST(Lease, AStartingNodeWaitsForListedNodesThatAreAbsent) {
    Cluster cluster(3);
    cluster.start(1);
    EXPECT_TRUE(cluster.run_until([&] { return cluster.member(1).stack.ready(); }, kToForm))
        << "a ring of one without quorum has no reason to wait";
    cluster.start(2);
    EXPECT_TRUE(cluster.run_until(
        [&] {
            return cluster.view(1).members == ids({1, 2});
        },
        2 * kToForm))
        << "only quorum waits, not the ring";
    EXPECT_FALSE(cluster.becomes_quorate({1, 2}, kDetection - kToForm));
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant - kDetection + 2 * kToForm));
}

TEST(Lease, AStartingNodeDoesNotHoldUpARunningMajority) {
    Cluster cluster(5, {}, {4});
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        cluster.start(node);
    }
    ASSERT_TRUE(cluster.becomes_quorate({1, 2, 3}, 2 * kGrant));
    cluster.configure(4, kDetection, {1, 2, 3, 4, 5});
    cluster.start(4);
    EXPECT_TRUE(cluster.becomes_quorate({1, 2, 3, 4}, 2 * kToForm));
    EXPECT_TRUE(cluster.undisturbed({1, 2, 3, 4}, 2 * kGrant));
}

TEST(Lease, IsNotWaitedForWithTwoNode) {
    Cluster cluster(2, {.two_node = true, .wait_for_all = false});
    cluster.start(1);
    EXPECT_TRUE(cluster.becomes_quorate({1}, kToForm));
}

TEST(Lease, AStallOfTheWholeNetworkSplitsNoRing) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.drops = [](std::uint32_t from, std::uint32_t to) { return from != to; };
    cluster.run_for(4500ms);
    EXPECT_FALSE(cluster.view(1).quorate);
    EXPECT_EQ(cluster.view(1).members, ids({1, 2, 3}));
    cluster.drops = {};
    EXPECT_TRUE(cluster.becomes_quorate({1, 2, 3}, 1s));
}

TEST(Lease, AQuorumThatCouldNotBeGainedAgainOutlastsAStall) {
    const std::vector<votequorum::Options> all{
        {.wait_for_all = true},
        {.tie_breaker = {votequorum::TieBreaker::Kind::kLowest, {}}},
        {.last_man_standing = 1000ms}};
    for (const votequorum::Options& options : all) {
        Cluster cluster(4, options);
        cluster.start_all();
        Nodes left{1, 2, 3, 4};
        while (left.size() > (options.wait_for_all ? 3U : 2U)) {
            cluster.kill(left.back());
            left.pop_back();
            ASSERT_TRUE(cluster.becomes_quorate(left, kGrant + kToForm));
            cluster.run_for(2s);
        }
        cluster.drops = [](std::uint32_t from, std::uint32_t to) { return from != to; };
        cluster.run_for(4500ms);
        EXPECT_FALSE(cluster.view(1).quorate);
        cluster.drops = {};
        EXPECT_TRUE(cluster.becomes_quorate(left, 1s));
    }
}

TEST(Lease, ASuspendedQuorumEndsWhenTheMembersPart) {
    Cluster cluster(3, {.wait_for_all = true});
    cluster.start_all();
    cluster.kill(3);
    ASSERT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm));
    cluster.drops = [](std::uint32_t from, std::uint32_t to) { return from != to; };
    cluster.run_for(20s);
    cluster.drops = {};
    EXPECT_FALSE(cluster.becomes_quorate({1, 2}, 20s));
    EXPECT_EQ(cluster.view(1).members, ids({1, 2}));
}

TEST(Lease, ANodeThatWakesIntoAMajorityDoesNotWaitForAll) {
    Cluster cluster(3, {.wait_for_all = true});
    cluster.start_all();
    cluster.kill(3);
    ASSERT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm));
    cluster.kill(2);
    cluster.run_for(20s);
    ASSERT_EQ(cluster.view(1).members, ids({1}));
    cluster.member(2).alive = true;
    cluster.step(2, totem::group::ClientClosed{});
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, 2 * kGrant));
}

TEST(Lease, GrantsTravelThroughRelays) {
    Cluster cluster(5);
    cluster.start_all();
    cluster.drops = [](std::uint32_t from, std::uint32_t to) { return from != 1 && to != 1; };
    EXPECT_TRUE(cluster.undisturbed({1, 2, 3, 4, 5}, 10 * kDetection));
    cluster.kill(5);
    cluster.step(5, totem::Input(totem::Leave{}));
    EXPECT_TRUE(cluster.becomes_quorate({1, 2, 3, 4}, 1s));
}

TEST(Lease, ReloadsOfTheDetectionTimeOnOneNodeAfterTheOtherKeepQuorum) {
    Cluster cluster(3);
    cluster.start_all();
    for (const auto detection : {60'000ms, 500ms, 0ms, 3000ms}) {
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            cluster.configure(node, detection, {1, 2, 3});
            EXPECT_TRUE(cluster.undisturbed({1, 2, 3}, 25s)) << detection.count() << " " << node;
        }
    }
    cluster.isolate(3);
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm));
}

TEST(Lease, GrantsToANodeThatIsRemovedFromTheListAreWaitedOut) {
    Cluster cluster(3);
    cluster.start_all();
    cluster.isolate(3);
    for (const std::uint32_t node : {1U, 2U}) {
        cluster.configure(node, kDetection, {1, 2});
        cluster.step(node, totem::Input(totem::Exclude{ids({3})}));
    }
    EXPECT_TRUE(cluster.becomes_quorate({1, 2}, kGrant + kToForm));
}

TEST(Lease, IsNotUsedWhileAMemberHasNone) {
    Cluster cluster(3);
    cluster.configure(2, 0ms, {1, 2, 3});
    cluster.start_all();
    EXPECT_EQ(cluster.lease_end(1), totem::Instant::max());
    cluster.kill(2);
    cluster.step(2, totem::Input(totem::Leave{}));
    ASSERT_TRUE(cluster.becomes_quorate({1, 3}, kToForm));
    EXPECT_LE(cluster.lease_end(1), cluster.now() + kDetection);
}

}  // namespace
