// Columns and order of corosync-quorumtool; tests/pvecm has whole texts that it printed.
#include "totemctl/engine/quorum_text.h"

#include <nlohmann/json.hpp>

#include <gtest/gtest.h>

#include "totemctl/engine/quorum_json.h"

namespace {

using totem::NodeId;
using totemctl::Member;
using totemctl::members_text;
using totemctl::Order;
using totemctl::View;

// Node 2 has no name in the node list.
View two_nodes() {
    View view;
    view.self = NodeId{1};
    view.ring = {NodeId{1}, 0x1f};
    view.quorate = true;
    view.sums = {2, 2, 2, 1, totemctl::kTwoNode | totemctl::kQuorate};
    view.members = {Member{.id = NodeId{1}, .addresses = {"10.0.0.1", "10.0.1.1"}, .votes = 1},
                    Member{.id = NodeId{2}, .addresses = {"10.0.0.2", "10.0.1.2"}, .votes = 3}};
    view.listed = {{NodeId{1}, "pve1", "10.0.0.1", 1}, {NodeId{2}, "", "10.0.0.2", 3}};
    return view;
}

std::string rows(const totemctl::Columns& columns) {
    const std::string text = members_text(two_nodes(), columns, [](const std::string& address) {
        return "host-" + address.substr(5);
    });
    return text.substr(text.find("    Nodeid"));
}

TEST(TotemctlQuorumText, Names) {
    EXPECT_EQ(rows({}),
              "    Nodeid      Votes Name\n"
              "         1          1 pve1 (local)\n"
              "         2          3 host-0.2\n");
    EXPECT_EQ(rows({.every_link = true}),
              "    Nodeid      Votes Name\n"
              "         1          1 pve1, host-1.1 (local)\n"
              "         2          3 host-0.2, host-1.2\n");
    EXPECT_EQ(rows({.numeric = true, .every_link = true}),
              "    Nodeid      Votes Name\n"
              "         1          1 10.0.0.1, 10.0.1.1 (local)\n"
              "         2          3 10.0.0.2, 10.0.1.2\n");
}

TEST(TotemctlQuorumText, IdsAndDevice) {
    EXPECT_EQ(rows({.hexadecimal = true, .numeric = true, .device = true}),
              "    Nodeid      Votes    Qdevice Name\n"
              "0x00000001          1         NR 10.0.0.1 (local)\n"
              "0x00000002          3         NR 10.0.0.2\n");
}

// Votes go with their node.
TEST(TotemctlQuorumText, OrderedByName) {
    EXPECT_EQ(rows({.order = Order::kName}),
              "    Nodeid      Votes Name\n"
              "         2          3 host-0.2\n"
              "         1          1 pve1 (local)\n");
    EXPECT_EQ(rows({.order = Order::kNodeId}), rows({}));
}

TEST(TotemctlQuorumText, Json) {
    View view = two_nodes();
    view.members[1].flags = totemctl::kDeviceRegistered | totemctl::kDeviceAlive;
    view.members[1].device_name = "Qdevice";
    const auto json = status_json(view);
    EXPECT_EQ(json["ring_id"], "1.1f");
    EXPECT_EQ(json["flags"].dump(), R"(["2Node","Quorate"])");
    EXPECT_EQ(json["members"], members_json(view));
    EXPECT_EQ(json["members"][0].dump(),
              R"({"node_id":1,"name":"pve1","addresses":["10.0.0.1","10.0.1.1"],"local":true,)"
              R"("votes":1,"device":null})");
    EXPECT_EQ(
        json["members"][1]["device"].dump(),
        R"({"name":"Qdevice","votes":0,"alive":true,"casts_vote":false,"master_wins":false})");
}

}  // namespace
