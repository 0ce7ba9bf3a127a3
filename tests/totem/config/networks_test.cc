// Several networks across a reload, and link-local IPv6 addresses.
#include <array>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/config/support.h"
#include "totem/config/reload.h"

namespace totem::config {
namespace {

using config_test::address;
using Addresses = std::vector<std::string>;  // of one node, by network; empty = no line

std::string address_lines(const Addresses& addresses) {
    std::string text;
    for (std::size_t network = 0; network < addresses.size(); ++network) {
        if (!addresses[network].empty()) {
            text += "ring" + std::to_string(network) + "_addr: " + addresses[network] + '\n';
        }
    }
    return text;
}

std::string file_with(const std::vector<Addresses>& nodes,
                      const std::string& totem = "transport: udpu\n") {
    std::string text = "totem {\nversion: 2\ncluster_name: c\nsecauth: off\n" + totem + "}\n";
    text += "nodelist {\n";
    for (std::size_t node = 0; node < nodes.size(); ++node) {
        text += "node {\nnodeid: " + std::to_string(node + 1) + '\n';
        text += address_lines(nodes[node]) + "}\n";
    }
    return text + "}\n";
}

RunningConfig started(const std::string& text, const HostFacts& facts = config_test::host()) {
    const auto verdict = config_test::examine(text, "f", facts);
    EXPECT_EQ(verdict.problems, std::vector<Problem>{});
    return {verdict.config.value_or(ClusterConfig{}), verdict.resolved.value_or(ResolvedConfig{})};
}

ReloadPlan reloaded(const std::string& before, const std::string& after) {
    return plan_reload(started(before), started(after).cluster, config_test::host(), {});
}

std::string key(const ReloadPlan& plan, const std::string& name) {
    const auto keys = merged_keys(plan.next.cluster, plan.next.resolved);
    const auto found = std::ranges::find(keys, name, &Key::name);
    return found == keys.end() ? "absent" : found->text;
}

std::string one_network() { return file_with({{"10.81.0.11"}, {"10.81.0.12"}}); }

std::string two_networks(const std::string& totem = "transport: udpu\n") {
    return file_with({{"10.81.0.11", "10.82.0.11"}, {"10.81.0.12", "10.82.0.12"}}, totem);
}

void expect_applied(const ReloadPlan& plan) {
    EXPECT_EQ(plan.errors, std::vector<std::string>{});
    EXPECT_EQ(plan.notices, std::vector<std::string>{});
}

TEST(ReloadNetworks, AddsOneWithItsOwnSettings) {
    const auto plan =
        reloaded(file_with({{"10.81.0.11"}, {"10.81.0.12"}}, "transport: udp\nrrp_mode: none\n"),
                 two_networks("transport: udp\nrrp_mode: passive\n"
                              "interface {\nringnumber: 1\nmcastport: 6000\n}\n"));
    expect_applied(plan);
    ASSERT_EQ(plan.next.resolved.links.size(), 2U);
    EXPECT_EQ(plan.next.resolved.links[1].port, 6000);
    EXPECT_EQ(key(plan, "totem.interface.1.bindnetaddr"), "10.82.0.11");
    EXPECT_EQ(key(plan, "nodelist.node.1.ring1_addr"), "10.82.0.12");
}

TEST(ReloadNetworks, AddsOneOfAnotherFamily) {
    const auto plan =
        reloaded(file_with({{"10.81.0.11"}}, "transport: udpu\nip_version: ipv4\n"),
                 file_with({{"10.81.0.11", "fd00::11"}}, "transport: udpu\nip_version: ipv4-6\n"));
    expect_applied(plan);
    EXPECT_EQ(plan.next.resolved.ring.frame_data_max, 1500U - 48U - 90U);
}

TEST(ReloadNetworks, RemovesEitherOne) {
    const auto second = reloaded(two_networks(), one_network());
    expect_applied(second);
    EXPECT_EQ(key(second, "totem.interface.1.bindnetaddr"), "absent");
    const auto first =
        reloaded(two_networks(), file_with({{"", "10.82.0.11"}, {"", "10.82.0.12"}}));
    expect_applied(first);
    ASSERT_EQ(first.next.resolved.links.size(), 1U);
    EXPECT_EQ(first.next.resolved.links[0].number, LinkId{1});
    EXPECT_EQ(key(first, "totem.interface.0.bindnetaddr"), "absent");
}

TEST(ReloadNetworks, MovesAllAddressesOfOneNetwork) {
    const auto plan = reloaded(two_networks(),
                               file_with({{"fd00::11", "10.82.0.11"}, {"fd00::12", "10.82.0.12"}}));
    expect_applied(plan);
    EXPECT_EQ(key(plan, "totem.interface.0.bindnetaddr"), "fd00::11");
}

TEST(ReloadNetworks, RefusesToReplaceTheOnlyNetwork) {
    const auto plan = reloaded(one_network(), file_with({{"", "10.82.0.11"}, {"", "10.82.0.12"}}));
    ASSERT_EQ(plan.errors.size(), 1U);
    EXPECT_NE(plan.errors[0].find("node 1 would keep none of its addresses. Use two reloads"),
              std::string::npos);
}

TEST(ReloadNetworks, RefusesMovesThatSeparateTwoOtherNodes) {
    const Addresses own{"10.81.0.11", "10.82.0.11"};
    const auto plan =
        reloaded(file_with({own, {"10.81.0.12", "10.82.0.12"}, {"10.81.0.13", "10.82.0.13"}}),
                 file_with({own, {"10.81.0.22", "10.82.0.12"}, {"10.81.0.13", "10.82.0.23"}}));
    ASSERT_EQ(plan.errors.size(), 3U);
    EXPECT_NE(plan.errors[2].find("nodes 2 and 3 would have no unchanged network"),
              std::string::npos);
}

TEST(ReloadNetworks, KeepsThePortOfANetworkThatStays) {
    const auto plan =
        reloaded(two_networks(),
                 two_networks("transport: udpu\ninterface {\nlinknumber: 1\nmcastport: 6000\n}\n"));
    EXPECT_EQ(plan.notices,
              std::vector<std::string>{"Modified entry 'totem.interface.1.mcastport' in "
                                       "corosync.conf cannot be changed at run-time"});
    EXPECT_EQ(plan.next.resolved.links.at(1).port, 5405);
}

TEST(ReloadNetworks, AddsNoMulticastOnlyNetworkToUnicast) {
    const auto plan = reloaded(
        one_network(),
        file_with({{"10.81.0.11"}, {"10.81.0.12"}},
                  "transport: udp\ninterface {\nringnumber: 1\nbindnetaddr: 10.82.0.0\n}\n"));
    EXPECT_EQ(plan.next.resolved.transport, Transport::kUdpu);
    EXPECT_EQ(plan.next.resolved.links.size(), 1U);
}

TEST(ReloadNetworks, FindsARenumberedMemberByAnyNetwork) {
    auto text = file_with({{"10.81.0.11", "10.82.0.11"}, {"10.81.0.22", "10.82.0.12"}});
    text.replace(text.find("nodeid: 2"), 9, "nodeid: 7");
    const std::array members{NodeId{1}, NodeId{2}};
    EXPECT_EQ(renumbered_members(started(two_networks()).resolved, started(text).resolved, members)
                  .size(),
              1U);
}

HostFacts link_local_host() {
    HostFacts facts;
    facts.interfaces = {{"net0", address("fe80::1"), 64, true, 4},
                        {"net0", address("fd00::1"), 64, true, 4}};
    facts.interface_indexes = {{"net0", 4}, {"net1", 5}};
    return facts;
}

TEST(LinkLocal, AddressesAndGroupGetTheLocalInterface) {
    const std::string udp = "transport: udp\ninterface {\nmcastaddr: ff02::77\n}\n";
    for (const std::string own : {"fe80::1", "fe80::1%net0", "fe80::1%4"}) {
        const auto resolved =
            started(file_with({{own}, {"fe80::2%elsewhere"}}, udp), link_local_host()).resolved;
        EXPECT_EQ(resolved.links.at(0).local.scope, 4U) << own;
        EXPECT_EQ(resolved.links.at(0).multicast.value_or(IpAddress{}).scope, 4U) << own;
        EXPECT_EQ(resolved.nodes.at(1).address.scope, 4U) << own;
    }
    const auto global =
        started(file_with({{"fd00::1"}}, udp), link_local_host()).resolved.links.at(0);
    EXPECT_EQ(global.local.scope, 0U);
    EXPECT_EQ(global.multicast.value_or(IpAddress{}).scope, 4U);
}

TEST(LinkLocal, AnAmbiguousAddressNeedsAZone) {
    auto facts = link_local_host();
    facts.interfaces.push_back({"net1", address("fe80::1"), 64, true, 5});
    const auto verdict = config_test::examine(file_with({{"fe80::1"}, {"fe80::2"}}), "f", facts);
    ASSERT_EQ(verdict.problems.size(), 1U);
    EXPECT_EQ(verdict.problems[0].text,
              "this host has the link-local address fe80::1 on net0 and on net1. Name the "
              "interface, as in fe80::1%net0");
    EXPECT_EQ(started(file_with({{"fe80::1%net1"}}), facts).resolved.links.at(0).local.scope, 5U);
}

TEST(LinkLocal, TheOwnZoneMustHaveTheAddress) {
    const auto verdict =
        config_test::examine(file_with({{"fe80::1%net1"}}), "f", link_local_host());
    ASSERT_EQ(verdict.problems.size(), 1U);
    EXPECT_EQ(verdict.problems[0].text,
              "'fe80::1%net1' names interface net1, but this host has that address on net0");
}

TEST(LinkLocal, AnotherNodesAddressOnAnUnrelatedInterfaceIsNotThisHost) {
    auto facts = link_local_host();
    facts.interfaces.push_back({"net1", address("fe80::2"), 64, true, 5});
    EXPECT_EQ(started(file_with({{"fe80::2%net0"}, {"fe80::1%net0"}}), facts).resolved.self,
              NodeId{2});
}

}  // namespace
}  // namespace totem::config
