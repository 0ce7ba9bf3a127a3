// Where a new node goes in the node list, and what keeps it from joining.
#include <string>

#include <gtest/gtest.h>

#include "pvecm/membership/join_checks.h"
#include "pvecm/membership/sponsor.h"
#include "tests/pvecm/fakes.h"

namespace membership_test {

namespace membership = pvecm::membership;

constexpr const char* kTwoNodes =
    "totem {\n  version: 2\n  transport: udpu\n}\n"
    "nodelist {\n  node {\n    name: uno\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n  }\n"
    "  node {\n    name: tres\n    nodeid: 3\n    ring0_addr: 10.0.0.3\n  }\n}\n"
    "quorum {\n  provider: corosync_votequorum\n  expected_votes: 2\n  two_node: 1\n}\n";

// The id, or the first line of the error.
std::string placed(const std::string& name, const std::string& address, bool accept_listed) {
    pvecm_test::FakeHost host;
    const auto place = membership::place_node(host, membership::parse_config(kTwoNodes)->config,
                                              {name, {}, {}, {{0, address}}}, accept_listed);
    return place ? std::to_string(place->id) : place.error().substr(0, place.error().find('\n'));
}

TEST(NodeEntry, ANewNodeGetsTheLowestFreeId) { EXPECT_EQ(placed("dos", "10.0.0.2", false), "2"); }

TEST(NodeEntry, AListedNodeIsAcceptedOnlyWithTheSameValues) {
    EXPECT_EQ(placed("tres", "10.0.0.3", true), "3");
    EXPECT_EQ(placed("tres", "10.0.0.3", false), "can't add existing node 'tres'");
    EXPECT_EQ(placed("tres", "10.0.0.4", true), "can't add existing node 'tres'");
    EXPECT_EQ(placed("TRES", "10.0.0.4", false), "can't add existing node 'tres'");
}

TEST(NodeEntry, AThirdNodeRaisesTheExpectedVotesAndEndsTwoNode) {
    totem::config::ConfigEditor editor{kTwoNodes};
    membership::add_entry(editor, membership::parse_config(kTwoNodes)->config,
                          {"dos", {}, {}, {{0, "10.0.0.2"}}}, 2);
    const auto edited = membership::parse_config(editor.text().value());
    EXPECT_EQ(edited->config.nodes.size(), 3U);
    EXPECT_EQ(edited->config.quorum.expected_votes, 3U);
    EXPECT_FALSE(edited->config.quorum.two_node);
}

TEST(JoinChecks, AnotherReleaseAndAWrongClockAreNamed) {
    membership::ClusterInfo cluster{{}, 1, membership::release_of_pvecm(), 10'000};
    EXPECT_TRUE(membership::cluster_problems(cluster, "uno").empty());
    cluster.release = "0.0.1";
    cluster.clock_ahead_ms = 60'000;
    const auto problems = membership::cluster_problems(cluster, "uno");
    ASSERT_EQ(problems.size(), 2U);
    EXPECT_EQ(problems[0],
              "uno has Quorate 0.0.1, which is too old. First upgrade every node of the cluster to "
              "0.13.0");
    EXPECT_EQ(problems[1], "this node's clock is 60 s behind that of uno. Synchronise the clocks");
}

TEST(JoinChecks, ANodeJoinsThroughItsOwnReleaseOrTheOneBefore) {
    for (const char* member : {"0.14.0", "0.13.0", "0.13.3"}) {
        EXPECT_TRUE(membership::can_join_through("0.14.0", member)) << member;
    }
    for (const char* member : {"0.15.0", "0.14.1", "0.12.0", "0.130.0", "1.13.0", "0.13", ""}) {
        EXPECT_FALSE(membership::can_join_through("0.14.0", member)) << member;
    }
    EXPECT_FALSE(membership::can_join_through("0.13.0", "0.12.0"));
    EXPECT_TRUE(membership::is_too_old("0.12.0") && !membership::is_too_old("0.13.0"));
    EXPECT_TRUE(membership::is_too_old("0.9.0") && !membership::is_too_old("0.100.0"));
    EXPECT_FALSE(membership::can_join_through("1.0.0", "1.1.0"));
}

}  // namespace membership_test
