// Change, on a cluster whose members apply each write at once unless a test holds them back.
#include "reconfig/change/change.h"

#include <gtest/gtest.h>

#include "reconfig/change/device_removal.h"
#include "reconfig/change/forecast.h"

namespace reconfig::change {
namespace {

using Kind = Obstacle::Kind;
using Log = std::vector<std::string>;

constexpr LinkId kLink0{0};
constexpr LinkId kLink1{1};

Nodes ids(std::initializer_list<std::uint32_t> numbers) {
    Nodes nodes;
    for (const std::uint32_t number : numbers) {
        nodes.push_back(NodeId{number});
    }
    return nodes;
}

Layout layout_of(std::uint32_t count, const std::string& network = "old") {
    Layout layout;
    for (std::uint32_t id = 1; id <= count; ++id) {
        layout.nodes[NodeId{id}].addresses[kLink0] = network + std::to_string(id);
    }
    return layout;
}

Layout with_link(Layout layout, LinkId link) {
    for (auto& [id, node] : layout.nodes) {
        node.addresses[link] = "new" + std::to_string(raw(id));
    }
    return layout;
}

Layout with_device(Layout layout, std::uint32_t votes = 1) {
    layout.device_votes = votes;
    return layout;
}

struct PlannedChange : testing::Test {
    // Node 1 sees these members, which all run and have stored version 1.
    void online(std::initializer_list<std::uint32_t> numbers) {
        seen.members.clear();
        for (const NodeId id : ids(numbers)) {
            seen.members[id] = {1, 1, true, {kLink0, kLink1, spare_link(kLink0)}};
        }
    }
    Member& member(std::uint32_t id) { return seen.members.at(NodeId{id}); }

    void start(Request request) {
        request.version = version;
        change.emplace(std::move(request));
    }

    // Runs at most `limit` writes, until the change ends or must wait.
    Log run(std::size_t limit = 9) {
        static constexpr std::array kNames{"origin", "spare", "moved", "target"};
        Log log;
        obstacle.reset();
        while (log.size() < limit) {
            const Action action = change->next(seen);
            if (const auto* write = std::get_if<Write>(&action)) {
                log.emplace_back(kNames.at(static_cast<std::size_t>(write->stage)));
                apply(write->layout);
            } else if (const auto* set = std::get_if<SetExpected>(&action)) {
                log.push_back("expect " + std::to_string(set->votes));
                seen.lowered_to = set->votes;
                seen.quorate = seen.writable = true;
            } else {
                const auto* wait = std::get_if<Wait>(&action);
                const auto* refuse = std::get_if<Refuse>(&action);
                log.emplace_back(wait != nullptr ? "wait" : refuse != nullptr ? "refuse" : "done");
                obstacle = wait != nullptr ? wait->why : refuse != nullptr ? refuse->why : Check{};
                break;
            }
        }
        return log;
    }

    void apply(const Layout& layout) {
        file = layout;
        change->written(++version);
        for (auto& [id, one] : seen.members) {
            one.running = seen.follows(id) ? version : one.running;
            one.stored = one.stored && id != full_disk ? one.running : one.stored;
        }
        seen.lowered_to = 0;
        seen.quorate = seen.writable = has_quorum(layout, seen);
    }

    void move_only_link() {
        start({.from = layout_of(3), .to = layout_of(3, "new"), .tested_link = kLink0});
    }

    Observation seen{.self = NodeId{1}};
    std::uint64_t version = 1;
    NodeId full_disk = kNoNode;
    Layout file;
    std::optional<Change> change;
    Check obstacle;
};

TEST_F(PlannedChange, AJoiningNodeCounts) {
    online({1});
    start({.from = layout_of(1), .to = layout_of(2), .joining = NodeId{2}});
    EXPECT_EQ(run(), (Log{"target", "done"}));
    online({1});
    version = 1;
    seen.quorate = seen.writable = true;
    start({.from = layout_of(1), .to = layout_of(2)});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kLosesQuorum, ids({2}), 1, 2}));
}

TEST_F(PlannedChange, AJoinMustNotArmWaitForAllBesideADeadNode) {
    seen.wait_for_all = true;
    online({1});
    EXPECT_EQ(forecast(layout_of(1), layout_of(2), seen, NodeId{2}), Forecast::kQuorate);
    online({1, 2, 3});
    EXPECT_EQ(forecast(layout_of(4), layout_of(5), seen, NodeId{5}), Forecast::kQuorate);
    online({1, 2});
    start({.from = layout_of(3), .to = layout_of(4), .joining = NodeId{4}});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kWaitsForAll, ids({3}), 3, 4}));
    seen.lowered_to = 2;
    EXPECT_EQ(run(), (Log{"target", "expect 2", "done"}));
}

TEST_F(PlannedChange, AJoinToOneOfTwoNeedsTheTieBreakNodeOrAnOverride) {
    Layout two = layout_of(2);
    two.two_node = true;
    online({1});
    start({.from = two, .to = layout_of(3), .joining = NodeId{3}});
    EXPECT_TRUE(std::holds_alternative<Write>(change->next(seen)));
    online({2});
    seen.self = NodeId{2};
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNoOldMajority, ids({1}), 1, 2}));
    seen.lowered_to = 1;
    EXPECT_EQ(run(), (Log{"target", "expect 1", "done"}));
}

TEST_F(PlannedChange, ATieBreakerOutranksTwoNode) {
    Layout two = layout_of(2);
    two.two_node = true;
    online({2});
    EXPECT_TRUE(has_quorum(two, seen));
    seen.auto_tie_breaker = true;
    EXPECT_FALSE(has_quorum(two, seen));
    online({1});
    EXPECT_TRUE(has_quorum(two, seen));
    EXPECT_EQ(forecast(two, layout_of(3), seen), Forecast::kTooFewVotes);
}

TEST_F(PlannedChange, AForgottenExpectedVotesPromisesNoQuorum) {
    Layout three = layout_of(3);
    Layout two = layout_of(2);
    three.expected_votes = two.expected_votes = 1;
    online({1, 3});
    seen.expected = 3;
    EXPECT_EQ(forecast(three, two, seen), Forecast::kTooFewVotes);
    online({1});
    seen.expected = 1;  // it has booted alone
    EXPECT_EQ(forecast(three, two, seen), Forecast::kQuorate);
}

TEST_F(PlannedChange, AJoinNeedsEveryMemberToGetTheFile) {
    online({1, 2, 3});
    member(3).replica = false;
    start({.from = layout_of(3), .to = layout_of(4), .joining = NodeId{4}});
    seen.sealed = false;
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kCannotFollow, ids({3})}));
    seen.sealed = true;
    member(3).stored.reset();
    EXPECT_EQ(run(), Log{"wait"});
    member(3).stored = 1;
    seen.lowered_to = 2;
    EXPECT_EQ(run(), Log{"wait"});
    seen.lowered_to = 0;
    full_disk = NodeId{3};
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, ADeadNodeIsRemovedBesideAStoppedReplica) {
    online({1, 2, 3, 4});
    member(3) = {.running = 1, .replica = false};
    start({.from = layout_of(5), .to = layout_of(4)});
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

// A successor has joined a pair before the dead node was removed, and has no device yet.
TEST_F(PlannedChange, AMemberThatLacksOnlyTheDevicesVoteWillWrite) {
    online({1, 2});
    seen.device_voting = true;
    member(2).replica = false;
    start({.from = with_device(layout_of(3)), .to = with_device(layout_of(2))});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kTooFewReplicas, ids({2})}));

    member(2).lacks_device_vote = true;
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, ItWillNotIfItStillNeedsThatVote) {
    online({1, 2, 3});
    seen.device_voting = true;
    member(2) = member(3) = {.running = 1, .replica = false, .lacks_device_vote = true};
    EXPECT_EQ(check_replicas(with_device(layout_of(5)), seen, kNoNode),
              (Obstacle{Kind::kTooFewReplicas, ids({2, 3})}));
}

TEST_F(PlannedChange, RemovingAPausedDeviceLowersNoVotes) {
    online({1});
    seen.quorate = false;
    Layout paused = layout_of(3);
    paused.ffsplit = true;
    const DeviceRemoval removal = plan_device_removal({.from = paused, .to = layout_of(3)}, seen);
    EXPECT_FALSE(removal.needs_others_off || removal.starts_on_hosts || removal.stops_device_first);
}

TEST_F(PlannedChange, TheRestMustBeAbleToWrite) {
    online({1, 2, 3});
    member(2).replica = false;
    start({.from = layout_of(3), .to = layout_of(2)});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kTooFewReplicas, ids({2})}));

    Layout heavy = layout_of(3);
    heavy.nodes[NodeId{2}].votes = 3;
    start({.from = layout_of(3), .to = heavy});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kTooFewReplicas, ids({2})}));

    online({1, 2, 3, 4});
    start({.from = layout_of(4), .to = layout_of(2)});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kRemovesTooMany, {}, 2, 4}));
}

TEST_F(PlannedChange, ARunningMajorityIsNotRemoved) {
    Layout heavy = layout_of(2);
    heavy.nodes[NodeId{2}].votes = 2;
    online({1, 2});
    start({.from = heavy, .to = layout_of(1)});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kRemovesTooMany, {}, 1, 3}));

    online({1, 2, 3});
    start({.from = layout_of(3), .to = layout_of(1)});
    EXPECT_EQ(run(), Log{"refuse"});

    online({1, 2});
    seen.self = NodeId{2};
    start({.from = heavy, .to = layout_of(1)});
    EXPECT_EQ(run(), Log{"refuse"});
    start({.from = layout_of(2), .to = layout_of(1)});
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, NewVotesWaitUntilAMajorityHasStoredTheOldOnes) {
    online({1, 2});
    member(2).stored = 0;
    start({.from = layout_of(3), .to = layout_of(2)});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNotStored, ids({2})}));
}

TEST_F(PlannedChange, ARemovalWaitsUntilThatMemberHasStoredTheLastChange) {
    online({1, 2});
    member(2).stored = 0;
    start({.from = layout_of(2), .to = layout_of(1)});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNotStored, ids({2})}));
}

TEST_F(PlannedChange, OnlyTheAdministratorsWordLowersTheVotes) {
    online({1});
    seen.quorate = seen.writable = false;
    start({.from = layout_of(1), .to = layout_of(2), .joining = NodeId{2}});
    EXPECT_EQ(run(), Log{"wait"});
    start({.from = layout_of(3), .to = layout_of(2), .off = ids({3})});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNoQuorum, ids({2, 3})}));
    start({.from = layout_of(2), .to = layout_of(1), .off = ids({2})});
    EXPECT_EQ(run(), (Log{"expect 1", "target", "done"}));
}

TEST_F(PlannedChange, AnOverrideOutlivesTheChange) {
    online({1});
    seen.lowered_to = 1;
    start({.from = layout_of(3), .to = layout_of(2)});
    EXPECT_EQ(run(), (Log{"target", "expect 1", "done"}));
}

// The new node would give the ring quorum, but its empty replica does not count after an override.
TEST_F(PlannedChange, AnOverrideOutlivesAJoin) {
    online({1});
    seen.lowered_to = 1;
    start({.from = layout_of(2), .to = layout_of(3), .joining = NodeId{3}});
    EXPECT_EQ(run(), (Log{"target", "expect 1", "done"}));
}

TEST_F(PlannedChange, AnOverrideIsNotExtendedToANodeThatLeftMeanwhile) {
    online({1, 2});
    seen.lowered_to = 2;
    start({.from = layout_of(5), .to = layout_of(4)});
    EXPECT_EQ(run(1), Log{"target"});
    seen.members.erase(NodeId{2});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNoQuorum, ids({2, 3, 4})}));
}

TEST_F(PlannedChange, TheDeviceIsRemovedBesideADeadNode) {
    online({1});
    seen.device_voting = true;
    start({.from = with_device(layout_of(2)), .to = layout_of(2)});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kLosesQuorum, ids({2}), 1, 2}));
    start({.from = with_device(layout_of(2)), .to = layout_of(2), .off = ids({2})});
    EXPECT_EQ(run(1), Log{"target"});
    start({.from = file, .to = file, .written = true, .off = ids({2})});
    EXPECT_EQ(run(), (Log{"expect 1", "done"}));
}

TEST_F(PlannedChange, ARemovalBeginsAgainIfNoCfsdCanInstallItsFile) {
    online({1});
    EXPECT_FALSE(is_stranded(layout_of(2), 2, seen));
    seen.quorate = false;
    EXPECT_TRUE(is_stranded(layout_of(2), 2, seen));
    EXPECT_FALSE(is_stranded(layout_of(2), 1, seen));
}

TEST_F(PlannedChange, ADeviceWithSeveralVotesStopsFirstUnlessThatCostsQuorum) {
    const auto stops_first = [this](std::uint32_t nodes, std::uint32_t votes) {
        const Request request{.from = with_device(layout_of(nodes), votes), .to = layout_of(nodes)};
        return plan_device_removal(request, seen).stops_device_first;
    };
    seen.device_voting = true;
    online({1, 2, 3});
    EXPECT_TRUE(stops_first(3, 2));
    online({1, 2});
    EXPECT_FALSE(stops_first(3, 2));
    EXPECT_FALSE(stops_first(2, 1));
}

TEST_F(PlannedChange, ADeviceWithSeveralVotesWaitsForAMajorityThatMayLackIt) {
    const Layout three = with_device(layout_of(3), 2);
    online({1, 2});
    EXPECT_EQ(majority_without_device(three, 1, seen), Nodes{});
    member(2).running = 0;
    EXPECT_EQ(majority_without_device(three, 1, seen), ids({2, 3}));
    online({1});
    EXPECT_EQ(majority_without_device(three, 1, seen), ids({2, 3}));
    EXPECT_EQ(majority_without_device(with_device(layout_of(4)), 1, seen), Nodes{});
}

TEST_F(PlannedChange, NoNodeIsLeftAloneWithASilentDevice) {
    online({1, 2});
    start({.from = with_device(layout_of(2)), .to = with_device(layout_of(1))});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle->kind, Kind::kNeedsDevice);
    seen.device_voting = true;
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, AnAddressIsAddedButNotTakenWhileANodeIsOffline) {
    online({1, 2});
    const Layout both = with_link(layout_of(3), kLink1);
    start({.from = both, .to = layout_of(3)});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kOffline, ids({3})}));
    start({.from = layout_of(3), .to = layout_of(3), .concerns_all = true});
    EXPECT_EQ(run(), Log{"refuse"});
    start({.from = layout_of(3), .to = both, .tested_link = kLink1});
    EXPECT_EQ(run(), (Log{"target", "done"}));
    start({.from = both, .to = layout_of(3), .force = true});
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, ALinkThatStaysMustWork) {
    online({1, 2, 3});
    member(2).links = {kLink1};
    start({.from = with_link(layout_of(3), kLink1), .to = layout_of(3)});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNoOtherLink, ids({2})}));
    EXPECT_FALSE(change->undo());
    start({.from = layout_of(3), .to = layout_of(3, "new")});
    EXPECT_EQ(run(), Log{"refuse"});
    EXPECT_EQ(obstacle->kind, Kind::kDisconnects);
}

TEST_F(PlannedChange, AMoveIsFinishedFromEveryStage) {
    const Log whole{"spare", "moved", "target", "done"};
    for (std::ptrdiff_t steps = 1; steps < 3; ++steps) {
        version = 1;
        online({1, 2, 3});
        move_only_link();
        EXPECT_EQ(run(static_cast<std::size_t>(steps)), Log(whole.begin(), whole.begin() + steps));
        start({.from = file, .to = layout_of(3, "new"), .tested_link = kLink0});
        EXPECT_EQ(run(), Log(whole.begin() + steps, whole.end()));
        EXPECT_EQ(file, layout_of(3, "new"));
    }
}

TEST_F(PlannedChange, AMoveWaitsForANodeThatIsCutOff) {
    online({1, 2, 3});
    move_only_link();
    EXPECT_EQ(run(2), (Log{"spare", "moved"}));
    const Member away = member(3);
    seen.members.erase(NodeId{3});
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kOffline, ids({3})}));
    EXPECT_FALSE(change->undo());
    seen.members[NodeId{3}] = away;
    EXPECT_EQ(run(), (Log{"target", "done"}));
}

TEST_F(PlannedChange, AMoveIsUndoneIfANodeCannotStoreItsFirstStep) {
    online({1, 2, 3});
    full_disk = NodeId{3};
    move_only_link();
    EXPECT_EQ(run(), (Log{"spare", "wait"}));
    EXPECT_EQ(obstacle, (Obstacle{Kind::kNotStored, ids({3})}));
    ASSERT_TRUE(change->undo());
    EXPECT_EQ(run(), (Log{"origin", "done"}));
    EXPECT_EQ(file, layout_of(3));
}

TEST_F(PlannedChange, AddressesThatDoNotWorkAreTakenBack) {
    online({1, 2, 3});
    move_only_link();
    EXPECT_EQ(run(2), (Log{"spare", "moved"}));
    member(2).links.erase(kLink0);
    EXPECT_EQ(run(), Log{"wait"});
    EXPECT_EQ(obstacle, (Obstacle{Kind::kUnreached, ids({2})}));
    ASSERT_TRUE(change->undo());
    EXPECT_EQ(run(), (Log{"spare", "wait"}));
    member(2).links.insert(kLink0);
    EXPECT_EQ(run(), (Log{"origin", "done"}));
}

TEST_F(PlannedChange, ARepeatedCommandTakesBackAnInterruptedOnesAddresses) {
    online({1, 2, 3});
    member(2).links.erase(kLink1);
    const Layout both = with_link(layout_of(3), kLink1);
    start(
        {.from = both, .to = both, .written = true, .tested_link = kLink1, .origin = layout_of(3)});
    EXPECT_EQ(run(), Log{"wait"});
    ASSERT_TRUE(change->undo());
    EXPECT_EQ(run(), (Log{"origin", "done"}));
}

}  // namespace
}  // namespace reconfig::change
