// Which member loads new votes first.
#include "reconfig/rejoin/reload_order.h"

#include <gtest/gtest.h>

namespace reconfig::rejoin::reload_order_test {

Setup file_of(std::uint32_t self, std::uint64_t version, const std::vector<std::uint32_t>& votes) {
    Setup setup;
    setup.self = NodeId{self};
    setup.version = version;
    for (std::uint32_t id = 1; id <= votes.size(); ++id) {
        setup.nodes.push_back({NodeId{id}, {}, {}, votes[id - 1]});
    }
    return setup;
}

// `versions` are those that the first nodes run. The others are off.
bool waits(std::uint32_t self, const std::vector<std::uint32_t>& next,
           const std::vector<std::uint64_t>& versions, Quorum quorum = Quorum::kMajority) {
    RingState ring{quorum, false, {}};
    for (std::uint32_t id = 1; id <= versions.size(); ++id) {
        ring.members.push_back({NodeId{id}, versions[id - 1]});
    }
    return reload_waits(file_of(self, 1, {1, 1, 1}), file_of(self, 2, next), ring);
}

TEST(ReloadOrder, TheNodeWhoseNewVotesAreNeededGoesFirst) {
    EXPECT_TRUE(waits(2, {2, 1, 1}, {1, 1}));
    EXPECT_FALSE(waits(1, {2, 1, 1}, {1, 1}));
    EXPECT_FALSE(waits(2, {2, 1, 1}, {2, 1}));
}

TEST(ReloadOrder, AMemberMayLackTheVoteOfTheDevice) {
    rejoin::Setup next = file_of(1, 2, {1, 2});
    next.device_votes = 1;
    RingState ring{Quorum::kMajority, true, {{NodeId{1}, 1}, {NodeId{2}, 1}}};
    EXPECT_TRUE(reload_waits(file_of(1, 1, {1, 1}), next, ring));
    ring.members.back().version = 2;
    EXPECT_FALSE(reload_waits(file_of(1, 1, {1, 1}), next, ring));
}

TEST(ReloadOrder, AnotherFileOfTheSameVersionDoesNotEndTheWait) {
    RingState ring{Quorum::kMajority, false, {{NodeId{1}, 2, 1}, {NodeId{2}, 1, 1}}};
    EXPECT_TRUE(reload_waits(file_of(2, 1, {1, 1, 1}), file_of(2, 2, {2, 1, 1}), ring));
    ring.members.front().votes = 2;
    EXPECT_FALSE(reload_waits(file_of(2, 1, {1, 1, 1}), file_of(2, 2, {2, 1, 1}), ring));
}

TEST(ReloadOrder, NoNodeWaitsInVain) {
    EXPECT_FALSE(waits(2, {2, 1, 1}, {1, 1, 1}));
    EXPECT_FALSE(waits(2, {1, 1, 2}, {1, 1}));
    EXPECT_FALSE(waits(2, {2, 1, 5}, {1, 1}));
    EXPECT_FALSE(waits(2, {3, 3, 1}, {1, 1}));
    EXPECT_FALSE(waits(2, {2, 1, 1}, {1, 1}, Quorum::kNone));
}

}  // namespace reconfig::rejoin::reload_order_test
