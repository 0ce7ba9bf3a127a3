// The planner's first decision in every state of a small cluster. It covers what the simulated
// administrator never does: changing links, and declaring nodes off from a side without quorum.
#include <string>
#include <variant>

#include <gtest/gtest.h>

#include "reconfig/change/change.h"

namespace reconfig::change {
namespace {

// Bit 0 stands for node 1.
Nodes nodes_in(std::uint32_t set) {
    Nodes nodes;
    for (std::uint32_t id = 1; set != 0; ++id, set /= 2) {
        if (set % 2 == 1) {
            nodes.push_back(NodeId{id});
        }
    }
    return nodes;
}

Layout on_two_links(std::uint32_t set) {
    Layout layout;
    for (const NodeId id : nodes_in(set)) {
        const std::string host = std::to_string(raw(id));
        layout.nodes[id].addresses = {{LinkId{0}, "a" + host}, {LinkId{1}, "b" + host}};
    }
    return layout;
}

// Node 1 reaches these nodes on each link.
Observation seen_by_first(const Layout& layout, std::uint32_t on_0, std::uint32_t on_1) {
    Observation seen{.self = NodeId{1}};
    for (const LinkId link : {LinkId{0}, LinkId{1}}) {
        for (const NodeId id : nodes_in(link == LinkId{0} ? on_0 : on_1)) {
            seen.members[id].running = 1;
            seen.members[id].links.insert(link);
        }
    }
    seen.quorate = seen.writable = 2 * seen.members.size() > layout.nodes.size();
    return seen;
}

void check_removal(std::uint32_t all, std::uint32_t members, std::uint32_t off) {
    const Layout from = on_two_links(all);
    const Observation seen = seen_by_first(from, members, members);
    Change change(
        {.from = from, .version = 1, .to = on_two_links(all & ~off), .off = nodes_in(off)});
    EXPECT_EQ(std::holds_alternative<SetExpected>(change.next(seen)),
              !seen.quorate && (members | off) == all)
        << "nodes " << all << ", members " << members << ", off " << off;
}

void check_removals(std::uint32_t all) {
    for (std::uint32_t members = 1; members <= all; members += 2) {
        for (std::uint32_t off = 2; off < all; off += 2) {
            check_removal(all, members, off);
        }
    }
}

TEST(PlannerExplorer, LowersVotesOnlyIfNoOtherSideCanRun) {
    for (const std::uint32_t all : {3U, 7U, 15U, 31U, 63U}) {
        check_removals(all);
    }
}

void check_link_change(const Request& request, std::uint32_t all) {
    for (std::uint32_t on_0 = 1; on_0 <= all; on_0 += 2) {
        for (std::uint32_t on_1 = 1; on_1 <= all; on_1 += 2) {
            const Action action = Change(request).next(seen_by_first(request.from, on_0, on_1));
            EXPECT_EQ(std::holds_alternative<Write>(action), on_0 == all)
                << "nodes " << all << ", on link 0 " << on_0 << ", on link 1 " << on_1;
        }
    }
}

TEST(PlannerExplorer, TakesALinkAwayOnlyIfTheOtherReachesEveryNode) {
    for (const std::uint32_t all : {3U, 7U, 15U, 31U}) {
        Request removal{.from = on_two_links(all), .version = 1, .to = on_two_links(all)};
        Request renumbering = removal;
        renumbering.tested_link = LinkId{1};
        for (const NodeId id : nodes_in(all)) {
            removal.to.nodes[id].addresses.erase(LinkId{1});
            renumbering.to.nodes[id].addresses[LinkId{1}] += "new";
        }
        check_link_change(removal, all);
        check_link_change(renumbering, all);
    }
}

}  // namespace
}  // namespace reconfig::change
