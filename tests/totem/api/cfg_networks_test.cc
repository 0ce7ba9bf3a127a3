// The cfg answers about links and addresses on a ring with two networks.
#include "tests/totem/api/fake_outbox.h"
#include "totem/api/cfg_door.h"

namespace cfg_networks_test {

using doors_test::Reply;
using doors_test::Request;
using totem::LinkId;
using totem::NodeId;
using totem::group::NodeAddress;
using totem::link::Fault;
using totem::link::PathState;
using totem::link::PathStatus;

constexpr totem::group::ConnectionId kClient{1};
// Offsets in the node status. The networks have the numbers 0 and 2.
constexpr std::size_t kLink0 = 40;
constexpr std::size_t kLink1 = kLink0 + 520;
constexpr std::size_t kLink2 = kLink1 + 520;
constexpr std::size_t kConnected = 1;
constexpr std::size_t kMtu = 4;
constexpr std::size_t kAddress = 8;

NodeAddress address(std::uint8_t link, std::uint8_t node) {
    return {.link = LinkId{link},
            .bytes = {std::byte{10}, std::byte{0}, std::byte{link}, std::byte{node}},
            .text = "10.0." + std::to_string(link) + '.' + std::to_string(node)};
}

struct FakeNetworks final : totem::ipc::NetworkSource {
    [[nodiscard]] std::vector<PathStatus> paths() const override { return {path}; }
    [[nodiscard]] std::optional<NodeAddress> learnt_address(NodeId node,
                                                            LinkId link) const override {
        return node == NodeId{3} && link == LinkId{2} ? learnt : std::nullopt;
    }

    PathStatus path;                    // to node 2 on network 2
    std::optional<NodeAddress> learnt;  // of node 3 on network 2
};

class CfgNetworksTest : public ::testing::Test {
  protected:
    CfgNetworksTest() {
        networks.path.peer = NodeId{2};
        networks.path.link = LinkId{2};
        door.set_networks(networks);
        door.on_open(kClient, 77, out);
        set_members({NodeId{1}, NodeId{2}, NodeId{3}});
    }
    void set_members(std::vector<NodeId> members) {
        totem::Configuration ring;
        ring.members = std::move(members);
        service.on_configuration(ring, out);
    }
    void set_path(PathState state, Fault fault) {
        networks.path.state = state;
        networks.path.in.fault = fault;
    }
    Reply ask(const Request& request) {
        EXPECT_TRUE(door.on_request(kClient, request.bytes(), out));
        return Reply(out.clients.back());
    }
    Reply node_status(std::uint32_t node) { return ask(Request(9, 32).u32(16, node).u32(24, 1)); }
    Reply addresses(std::uint32_t node) { return ask(Request(5, 24).u32(16, node)); }
    Reply ring_status() { return ask(Request(0, 16)); }

    totem::FramePool pool;
    doors_test::FakeOutbox out{pool};
    totem::group::CmapStore store;
    FakeNetworks networks;
    totem::group::CfgService service{{.self = NodeId{1},
                                      .cluster_name = "lab",
                                      .nodes = {{NodeId{1}, "a", {address(0, 1), address(2, 1)}},
                                                {NodeId{2}, "b", {address(0, 2), address(2, 2)}},
                                                {NodeId{3}, "c", {address(0, 3)}}},
                                      .mtu = 1410}};
    totem::ipc::CfgDoor door{service, store};
};

TEST_F(CfgNetworksTest, EveryNetworkIsListed) {
    const Reply ring = ring_status();
    EXPECT_EQ(ring.u32(24), 2U);
    EXPECT_EQ(ring.c_string(32 + 128, 128), "2 10.0.2.1");
    const Reply node = node_status(2);
    EXPECT_EQ(node.u8(kLink1), 0U);
    EXPECT_EQ(node.u8(kLink2), 1U);
    EXPECT_EQ(node.c_string(kLink2 + kAddress, 256), "10.0.2.2");
    EXPECT_EQ(addresses(2).u32(28), 2U);
    EXPECT_EQ(addresses(2).u32(48), 0x0202000AU);
}

TEST_F(CfgNetworksTest, DownPathDisconnectsOnlyItsLink) {
    set_path(PathState::kDown, Fault::kDead);
    EXPECT_EQ(node_status(2).u8(kLink0 + kConnected), 1U);
    EXPECT_EQ(node_status(2).u8(kLink2 + kConnected), 0U);
    EXPECT_EQ(node_status(3).u8(kLink2 + kConnected), 1U);
    EXPECT_EQ(ring_status().c_string(2080, 512), "OK");
    EXPECT_EQ(ring_status().c_string(2080 + 512, 512), "FAULTY: no path to node 2");
}

TEST_F(CfgNetworksTest, OtherwiseTheMembershipDecides) {
    for (const auto& [state, fault] :
         {std::pair(PathState::kUnknown, Fault::kNone), std::pair(PathState::kUp, Fault::kNone),
          std::pair(PathState::kDegraded, Fault::kLossy),
          std::pair(PathState::kDown, Fault::kPeerSilent)}) {
        set_path(state, fault);
        set_members({NodeId{1}, NodeId{2}});
        EXPECT_EQ(node_status(2).u8(kLink2 + kConnected), 1U);
        EXPECT_EQ(ring_status().c_string(2080 + 512, 512), "OK");
        set_members({NodeId{1}});
        EXPECT_EQ(node_status(2).u8(kLink2 + kConnected), 0U);
    }
}

TEST_F(CfgNetworksTest, SmallMtuShowsOnItsLink) {
    networks.path.out.mtu = 1300;
    EXPECT_EQ(node_status(2).u32(kLink0 + kMtu), 1410U);
    EXPECT_EQ(node_status(2).u32(kLink2 + kMtu), 1210U);
}

TEST_F(CfgNetworksTest, UnlistedAddressShowsOnceItIsLearnt) {
    EXPECT_EQ(node_status(3).u8(kLink2), 1U);
    EXPECT_EQ(node_status(3).c_string(kLink2 + kAddress, 256), "");
    EXPECT_EQ(addresses(3).u32(28), 1U);
    networks.learnt = address(2, 3);
    EXPECT_EQ(node_status(3).c_string(kLink2 + kAddress, 256), "10.0.2.3");
    EXPECT_EQ(addresses(3).u32(28), 2U);
}

TEST_F(CfgNetworksTest, AddressListHasOneFamily) {
    networks.learnt = NodeAddress{.link = LinkId{2}, .ipv6 = true, .text = "fd00::3"};
    EXPECT_EQ(addresses(3).u32(24), 2U);
    EXPECT_EQ(addresses(3).u32(28), 1U);
    EXPECT_EQ(node_status(3).c_string(kLink2 + kAddress, 256), "fd00::3");
}

}  // namespace cfg_networks_test
