// Links, against what corosync-cfgtool 3.1.7 printed for the same nodes.
#include "totemctl/link_text.h"

#include <cstring>
#include <nlohmann/json.hpp>

#include <gtest/gtest.h>

namespace {

using totem::NodeId;
using totemctl::Links;

corosync_cfg_node_status_v1 node(unsigned id, bool connected, unsigned links) {
    corosync_cfg_node_status_v1 status{};
    status.nodeid = id;
    status.reachable = connected ? 1 : 0;
    for (unsigned link = 0; link < links; ++link) {
        auto& its = status.link_status[link];
        its.enabled = 1;
        its.connected = connected ? 1 : 0;
        its.mtu = 1446;
        const std::string network = "10.81." + std::to_string(link) + ".1";
        std::strcpy(its.src_ipaddr, (network + '1').c_str());
        std::strcpy(its.dst_ipaddr, (network + std::to_string(id)).c_str());
    }
    return status;
}

TEST(TotemctlLinkText, LinksOfKnet) {
    const Links links{.self = NodeId{1},
                      .knet_transports = {{1, "sctp"}},
                      .nodes = {node(1, true, 1), node(2, true, 2), node(3, false, 2)}};
    EXPECT_EQ(links_text(links, false),
              "Local node ID 1, transport knet\n"
              "LINK ID 0 udp\n"
              "\taddr\t= 10.81.0.11\n"
              "\tstatus:\n"
              "\t\tnodeid:          1:\tlocalhost\n"
              "\t\tnodeid:          2:\tconnected\n"
              "\t\tnodeid:          3:\tdisconnected\n"
              "LINK ID 1 sctp\n"
              "\taddr\t= 10.81.1.11\n"
              "\tstatus:\n"
              "\t\tnodeid:          1:\tlocalhost\n"
              "\t\tnodeid:          2:\tconnected\n"
              "\t\tnodeid:          3:\tdisconnected\n");
    EXPECT_EQ(links_text(links, true),
              "Local node ID 1, transport knet\n"
              "LINK ID 0 udp\n\taddr\t= 10.81.0.11\n\tstatus\t= n31\n"
              "LINK ID 1 sctp\n\taddr\t= 10.81.1.11\n\tstatus\t= n31\n");
}

TEST(TotemctlLinkText, WithRrpModeEachRingHasTheStatusLineOfCorosync2) {
    Links links{.self = NodeId{1},
                .transport = "udp",
                .nodes = {node(1, true, 2), node(2, true, 2), node(3, false, 2)},
                .has_rrp_mode = true};
    const auto has = [&links](const std::string& line) {
        return links_text(links, false).find("\tstatus\t= " + line + '\n') != std::string::npos;
    };
    EXPECT_TRUE(has("ring 0 active with no faults") && has("ring 1 active with no faults"));
    links.nodes[1].link_status[1].connected = 0;
    EXPECT_TRUE(has("ring 0 active with no faults"));
    EXPECT_TRUE(has("Marking ringid 1 interface 10.81.1.11 FAULTY"));
    links.paths[{3, 0}].in.fault = "interface_down";
    EXPECT_TRUE(has("Marking ringid 0 interface 10.81.0.11 FAULTY"));
    links.has_rrp_mode = false;
    EXPECT_EQ(links_text(links, false).find("status\t="), std::string::npos);
}

TEST(TotemctlLinkText, WithSeveralNetworksOfUdpTheAddressIsThisHosts) {
    const auto text_with = [](unsigned networks) {
        Links links{.self = NodeId{1},
                    .transport = "udp",
                    .nodes = {node(1, true, networks), node(2, true, networks)}};
        for (auto& link : links.nodes[1].link_status) {
            std::strcpy(link.src_ipaddr, link.dst_ipaddr);
        }
        return links_text(links, true);
    };
    EXPECT_EQ(text_with(2),
              "Local node ID 1, transport udp\n"
              "LINK ID 0 \n\taddr\t= 10.81.0.11\n\tstatus\t= n3\n"
              "LINK ID 1 \n\taddr\t= 10.81.1.11\n\tstatus\t= n3\n");
    // As corosync's tool prints it.
    EXPECT_NE(text_with(1).find("addr\t= 10.81.0.12\n"), std::string::npos);
}

TEST(TotemctlLinkText, NodesThatCanBeReached) {
    Links links{.self = NodeId{1},
                .nodes = {node(1, true, 1), node(2, true, 1), node(3, false, 1)}};
    EXPECT_EQ(nodes_text(links),
              "Local node ID 1, transport knet\n"
              "nodeid: 2 reachable\n"
              "   LINK: 0 udp (10.81.0.11->10.81.0.12) enabled connected mtu: 1446\n"
              "\n");
    // There the engine gives only one address.
    links.transport = "udpu";
    links.nodes[1].link_status[0].src_ipaddr[0] = '\0';
    EXPECT_EQ(nodes_text(links),
              "Local node ID 1, transport udpu\n"
              "nodeid: 2 reachable\n"
              "   LINK: 0  (10.81.0.12) enabled connected mtu: 1446\n"
              "\n");
}

TEST(TotemctlLinkText, Json) {
    const Links links{.self = NodeId{1}, .nodes = {node(1, true, 0), node(2, true, 1)}};
    EXPECT_EQ(links_json(links).dump(),
              R"({"node_id":1,"transport":"knet","nodes":[)"
              R"({"node_id":1,"local":true,"reachable":true,"links":[]},)"
              R"({"node_id":2,"local":false,"reachable":true,"links":[{"link":0,)"
              R"("from":"10.81.0.11","to":"10.81.0.12","connected":true,"mtu":1446}]}]})");
}

TEST(TotemctlLinkText, EveryPathHasDetailOnSeveralNetworks) {
    Links links{
        .self = NodeId{1}, .transport = "udpu", .nodes = {node(1, true, 2), node(2, true, 2)}};
    const std::string brief = links_text(links, true);
    links.paths[{2, 1}] = {.state = "unknown", .in_use = true};
    const std::string detail = "unknown (no heartbeat yet), in use\n";
    EXPECT_TRUE(links_text(links, false).ends_with("2:\tconnected\n\t\t\t" + detail));
    EXPECT_TRUE(nodes_text(links).ends_with("mtu: 1446\n      " + detail + '\n'));
    EXPECT_EQ(links_text(links, true), brief);
}

TEST(TotemctlLinkText, OnlyFaultyPathsHaveDetailOnOneNetwork) {
    Links links{
        .self = NodeId{1}, .transport = "udpu", .nodes = {node(1, true, 1), node(2, true, 1)}};
    const std::string plain = links_text(links, false) + nodes_text(links);
    for (const char* state : {"up", "unknown"}) {
        links.paths[{2, 0}] = {.state = state};
        EXPECT_EQ(links_text(links, false) + nodes_text(links), plain);
    }
    links.paths[{2, 0}] = {.state = "degraded", .since_ms = 1000, .reason = "to node 2: why"};
    EXPECT_TRUE(links_text(links, false).ends_with("not in use\n\t\t\tto node 2: why\n"));
}

TEST(TotemctlLinkText, JsonOfAPath) {
    Links links{.self = NodeId{1}, .nodes = {node(2, true, 1)}};
    links.paths[{2, 0}] = {.state = "down",
                           .since_ms = 1000,
                           .reason = "why",
                           .recovering = true,
                           .failures = 2,
                           .in = {"dead", 100},
                           .out = {"small_mtu", 0, 1400}};
    EXPECT_EQ(links_json(links)["nodes"][0]["links"][0]["path"].dump(),
              R"({"state":"down","since_ms":1000,"reason":"why","in_use":false,"recovering":true,)"
              R"("failures":2,"latency_us":null,)"
              R"("in":{"fault":"dead","loss_percent":100,"mtu":null},)"
              R"("out":{"fault":"small_mtu","loss_percent":0,"mtu":1400}})");
}

}  // namespace
