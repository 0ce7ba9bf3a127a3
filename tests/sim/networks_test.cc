// Several networks: their faults, their scenario files, and the schedules drawn for them.
#include <chrono>
#include <fstream>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "sim/network/packet_network.h"
#include "sim/scenario/campaign.h"
#include "tests/sim/scratch_file.h"

namespace networks_test {

using namespace std::chrono_literals;
namespace fault = sim::fault;
using sim::Fault;
using sim::PacketNetwork;
using sim::PathCondition;

constexpr sim::NodeMask kAll = 0b111;

PacketNetwork two_networks(bool multicast = false) {
    sim::Options options;
    options.nodes = 3;
    options.networks = {2, multicast, kAll};
    return PacketNetwork(options);
}

bool arrives(PacketNetwork& network, sim::Direction path, std::size_t bytes = 100,
             bool for_all = false) {
    return network.send({}, path, {totem::FrameType::kData, bytes, for_all}).count == 1;
}

totem::Result<sim::Scenario> load(const std::string& text) {
    const std::string path = sim::scratch_file("networks_test.toml");
    std::ofstream(path) << text;
    return sim::load_scenario(path);
}

sim::Request request_for(const std::string& profile, std::uint32_t networks) {
    sim::Request request;
    request.profile = profile;
    request.networks = networks;
    return request;
}

TEST(Networks, AFaultHitsTheNetworkItNamesOrElseAll) {
    PacketNetwork network = two_networks();
    network.begin({0s, 1s, fault::Cut{{0b001, 0b010, 1}}});
    EXPECT_TRUE(arrives(network, {0, 0, 1}));
    EXPECT_FALSE(arrives(network, {1, 0, 1}));
    EXPECT_TRUE(arrives(network, {1, 1, 0}));
    EXPECT_TRUE(network.carries_rings());
    network.begin({0s, 1s, fault::Cut{{0b001, 0b010}}});
    EXPECT_FALSE(arrives(network, {0, 0, 1}));
    EXPECT_TRUE(network.carries_rings());  // through the third node
    EXPECT_FALSE(network.state().every_pair_works());
}

TEST(Networks, OnlyTwoWayLinksConnectAComponent) {
    PacketNetwork network = two_networks();
    network.begin({0s, 1s, fault::Cut{{0b001, 0b010}}});
    EXPECT_TRUE(sim::connects(network.graph(), kAll));
    EXPECT_FALSE(sim::connects(network.graph(), 0b011));
    network.begin({0s, 1s, fault::Cut{{0b100, 0b001}}});
    EXPECT_TRUE((sim::components_of(network.graph(), kAll) ==
                 std::vector<sim::NodeMask>{0b001, 0b110, 0b110}));
}

TEST(Networks, TheMtuCountsPacketHeaders) {
    PacketNetwork network = two_networks();
    const Fault small{0s, 1s, fault::Mtu{{kAll, kAll, 0}, 1000}};
    network.begin(small);
    EXPECT_TRUE(arrives(network, {0, 0, 1}, 972));
    EXPECT_FALSE(arrives(network, {0, 0, 1}, 973));
    network.end(small);
    EXPECT_TRUE(arrives(network, {0, 0, 1}, 973));
}

TEST(Networks, LosingMulticastHurtsUdpOnly) {
    for (const bool multicast : {false, true}) {
        PacketNetwork network = two_networks(multicast);
        network.begin({0s, 1s, fault::NoMulticast{{kAll, kAll, 0}}});
        EXPECT_TRUE(arrives(network, {0, 0, 1}));
        EXPECT_EQ(arrives(network, {0, 0, 1}, 100, true), !multicast);
    }
}

TEST(Networks, AnInterfaceThatIsDownNeitherSendsNorReceives) {
    PacketNetwork network = two_networks();
    network.begin({0s, 1s, fault::InterfaceDown{0b001, 1}});
    EXPECT_FALSE(arrives(network, {1, 0, 1}));
    EXPECT_FALSE(arrives(network, {1, 1, 0}));
    EXPECT_TRUE(arrives(network, {1, 1, 2}));
    EXPECT_EQ((network.state().paths[{1, 1, 0}]), PathCondition::kDetached);
    network.heal(kAll);
    EXPECT_TRUE(network.interface_up(0, 1));
}

TEST(Networks, TheLastNetworkCannotBeRemoved) {
    PacketNetwork network = two_networks();
    network.begin({0s, 1s, fault::RemoveNetwork{0b001, 0}});
    network.begin({0s, 1s, fault::RemoveNetwork{0b001, 1}});
    EXPECT_EQ(network.configured(0), 0b10U);
    EXPECT_EQ(network.configured(1), 0b11U);
}

TEST(Networks, FlappingIsASeriesOfCuts) {
    const sim::Schedule cuts{{1s, 1s, fault::Cut{{kAll, kAll, 1}, true}},
                             {3s, 500ms, fault::Cut{{kAll, kAll, 1}, true}}};
    EXPECT_EQ(sim::expand_flaps({{1s, 2500ms, fault::Flap{{kAll, kAll, 1}, 1s}}}), cuts);
}

void begin_those_active_with(const Fault& latest, const sim::Schedule& faults,
                             PacketNetwork& network) {
    for (const Fault& fault : faults) {
        if (fault.at <= latest.at && latest.at < fault.at + fault.lasts) {
            network.begin(fault);
        }
    }
}

// The failover checker asserts nothing while a pair has no working path, so the profile must not
// draw such a time.
TEST(NetworkProfile, LeavesEachPairAWorkingPathAndDrawsEveryFault) {
    std::set<std::string_view> kinds;
    bool split = false;
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        const auto count = static_cast<std::uint32_t>(2 + seed % 3);
        const auto scenario = sim::draw_scenario(request_for("networks", count), seed);
        const sim::Schedule faults = sim::expand_flaps(scenario.schedule);
        for (const Fault& latest : faults) {
            PacketNetwork network(scenario.options);
            begin_those_active_with(latest, faults, network);
            ASSERT_TRUE(network.state().every_pair_works()) << seed << sim::describe(latest);
            split = split || !network.state().some_network_works();
        }
        for (const Fault& fault : scenario.schedule) {
            kinds.insert(fault.name());
        }
    }
    EXPECT_TRUE(split);
    EXPECT_EQ(kinds,
              (std::set<std::string_view>{
                  "loss", "latency", "cut", "corrupt", "burst", "mtu", "no-multicast", "flap",
                  "interface-down", "remove-network", "move-link", "prefer-network", "crash"}));
}

TEST(NetworkScenario, RunsAgainFromItsFile) {
    for (const auto& [profile, networks] :
         {std::pair{"networks", 3U}, {"full", 2U}, {"full", 1U}}) {
        sim::Request request = request_for(profile, networks);
        request.nodes = 3;
        request.seconds = 20;
        const sim::Scenario drawn = sim::draw_scenario(request, 4);
        const auto read = load(sim::format_scenario(drawn));
        ASSERT_TRUE(read) << read.error();
        EXPECT_EQ(read->schedule, drawn.schedule);
        EXPECT_EQ(sim::run_scenario(*read, false).trace_hash,
                  sim::run_scenario(drawn, false).trace_hash);
    }
}

TEST(NetworkScenario, HasNoLinkLayerUnlessItAsks) {
    EXPECT_EQ(load("nodes = 3")->options.networks.link_layer, 0U);
    EXPECT_EQ(load("nodes = 3\nlink_layer = [1, 3]")->options.networks.link_layer, 0b101U);
    EXPECT_EQ(load("nodes = 3\nnetworks = 2")->options.networks.link_layer, kAll);
}

TEST(NetworkScenario, NamesWhatIsWrong) {
    for (const auto& [text, word] :
         {std::pair{"networks = 9", "1 to 8"},
          {"networks = \"two\"", "1 to 8"},
          {"networks = 2\nlayer = \"ring\"", "stack"},
          {"networks = 1\nprofile = \"networks\"", "2 or more"},
          {"transport = \"sctp\"", "udp, udpu or knet"},
          {"link_mode = \"rr\"", "needs transport"},
          {"networks = 2\nlink_layer = [1]", "link_layer"},
          {"networks = 2\n[[fault]]\nkind = \"cut\"\nnetwork = 2", "0 to 1"},
          {"[[fault]]\nkind = \"flap\"", "milliseconds"},
          {"[[fault]]\nkind = \"remove-network\"", "several"}}) {
        const auto scenario = load(text);
        ASSERT_FALSE(scenario) << text;
        EXPECT_NE(scenario.error().find(word), std::string::npos) << scenario.error();
    }
}

}  // namespace networks_test
