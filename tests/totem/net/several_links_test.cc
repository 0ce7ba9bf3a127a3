// What a node with several networks needs from each link: learnt addresses, link-layer frames, and
// a handshake across links. All on the loopback network.
#include "tests/totem/net/link_fixture.h"
#include "tests/totem/net/seal_fixture.h"

namespace totem::net::test {
namespace {

class SeveralLinks : public ::testing::Test {
  protected:
    // Node 1 is at 127.0.0.51; the addresses of nodes 2 and 3 are to be learnt.
    [[nodiscard]] LinkConfig config(NodeId self, std::string_view local) const {
        LinkConfig config;
        config.self = self;
        config.port = port_;
        config.local = ip(local);
        config.peers = {{kOne, ip("127.0.0.51")}, {kTwo, {}}, {kThree, {}}};
        return config;
    }
    void open(Host& host, std::string_view local, PacketSeal* seal = nullptr) const {
        ASSERT_TRUE(host.link.open(config(host.node, local), host, seal).has_value());
    }
    // Node 1 receives `bytes` from that address.
    void inject(std::string_view source, const Bytes& bytes) {
        const auto socket = open_socket(ip(source), 0, {});
        Destination to{to_socket_address(ip("127.0.0.51"), port_), {}, 0};
        const auto seen = [&] {
            const LinkStats& stats = one_.link.stats();
            return stats.frames_received + stats.unlisted_source + stats.unlisted_node +
                   stats.seal_refused;
        };
        const std::uint64_t before = seen();
        SendQueue queue([] { return FileDescriptor(); });
        queue.add({}, two_.pool.copy(bytes), std::span(&to, 1));
        ASSERT_EQ(queue.send(socket.value().get()).sent, 1U);
        ASSERT_TRUE(run_until(io_, [&] { return seen() != before; }));
    }
    bool send_until_received(Host& from, const std::string& text) {
        return run_until(io_, [&] {
            from.send(kOne, Type::kLinkLayer, text, from.node);
            from.link.flush();
            return one_.got(text);
        });
    }

    boost::asio::io_context io_;
    std::uint16_t port_ = free_port();
    Life seal_one_{kOne};
    Life seal_two_{kTwo};
    Host one_{io_, kOne};
    Host two_{io_, kTwo};
};

TEST_F(SeveralLinks, FramesToAnUnknownAddressAreDroppedQuietly) {
    open(one_, "127.0.0.51");
    one_.send(kTwo, Type::kToken, "token");
    one_.send(kNoNode, Type::kMulticast, "data");
    one_.link.flush();
    const LinkStats& stats = one_.link.stats();
    EXPECT_EQ(stats.frames_sent + stats.no_address + stats.send_errors, 0U);
    EXPECT_EQ(one_.pool.live(), 0U);
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt);
    EXPECT_EQ(one_.link.address_of(kOne), ip("127.0.0.51"));
}

TEST_F(SeveralLinks, ALearntAddressIsUsedAndSurvivesAReload) {
    open(one_, "127.0.0.51");
    open(two_, "127.0.0.52");
    ASSERT_TRUE(send_until_received(two_, "heartbeat"));
    EXPECT_EQ(one_.sources.front(), kTwo);
    LinkConfig reloaded = config(kOne, "127.0.0.51");
    one_.link.reconfigure(reloaded);
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.52"));
    one_.send(kTwo, Type::kToken, "token");
    one_.link.flush();
    EXPECT_TRUE(run_until(io_, [&] { return two_.got("token"); }));

    reloaded.peers.at(2).address = ip("127.0.0.52");
    one_.link.reconfigure(reloaded);
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt) << "the node list gave it to node 3";
    inject("127.0.0.52", frame_bytes(Type::kLinkLayer, "from a configured address", kTwo));
    inject("127.0.0.53", frame_bytes(Type::kLinkLayer, "of a configured node", kThree));
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt);
    EXPECT_EQ(one_.link.address_of(kThree), ip("127.0.0.52"));
    EXPECT_FALSE(one_.got("of a configured node"));
}

TEST_F(SeveralLinks, OnlyJoinsAndLinkLayerFramesMoveAnUnsealedPeer) {
    open(one_, "127.0.0.51");
    inject("127.0.0.53", frame_bytes(Type::kMulticast, "repeated by node 3", kTwo));
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt);
    inject("127.0.0.52", frame_bytes(Type::kToken, "first", kTwo));
    inject("127.0.0.54", frame_bytes(Type::kToken, "elsewhere", kTwo));
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.52"));
    inject("127.0.0.54", frame_bytes(Type::kJoin, "moved", kTwo));
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.54"));
    inject("127.0.0.54", frame_bytes(Type::kLinkLayer, "took over", kThree));
    EXPECT_EQ(one_.link.address_of(kThree), ip("127.0.0.54"));
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt);
    EXPECT_EQ(one_.received,
              (std::vector<std::string>{"repeated by node 3", "first", "moved", "took over"}));
}

TEST_F(SeveralLinks, OnlyTheNewestAcceptedFrameMovesASealedPeer) {
    open(one_, "127.0.0.51", seal_one_.seal.get());
    open(two_, "127.0.0.52", seal_two_.seal.get());
    Bytes forged = seal_two_.say(kOne, "forged");
    forged.back() ^= std::byte{1};
    inject("127.0.0.66", forged);
    EXPECT_EQ(one_.link.address_of(kTwo), std::nullopt);
    ASSERT_TRUE(send_until_received(two_, "first"));

    const Bytes delayed = seal_two_.say(kOne, "delayed");
    ASSERT_TRUE(send_until_received(two_, "second"));
    inject("127.0.0.66", delayed);
    inject("127.0.0.66", delayed);
    inject("127.0.0.66", Life(kTwo).say(kOne, "of another session"));
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.52"));
    inject("127.0.0.54", seal_two_.say(kOne, "moved"));
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.54"));
}

TEST_F(SeveralLinks, ASealedPeerRestartsAtAnotherAddress) {
    open(one_, "127.0.0.51", seal_one_.seal.get());
    open(two_, "127.0.0.52", seal_two_.seal.get());
    ASSERT_TRUE(send_until_received(two_, "before"));
    two_.link.close();
    Life restarted(kTwo);
    Host moved(io_, kTwo);
    open(moved, "127.0.0.54", restarted.seal.get());
    ASSERT_TRUE(send_until_received(moved, "after"));
    EXPECT_EQ(one_.link.address_of(kTwo), ip("127.0.0.54"));
}

// Link 0 carries frames from node 2 to node 1 only, link 1 the other way only.
TEST_F(SeveralLinks, AHandshakeCompletesOverTwoOneWayLinks) {
    open(one_, "127.0.0.51", seal_one_.seal.get());
    open(two_, "127.0.0.52", seal_two_.seal.get());
    Host one_back(io_, kOne);
    Host two_back(io_, kTwo);
    LinkConfig back = config(kOne, "127.0.0.61");
    back.link = LinkId{1};
    back.peers = {{kOne, ip("127.0.0.69")}, {kTwo, ip("127.0.0.62")}};
    ASSERT_TRUE(one_back.link.open(back, one_back, seal_one_.seal.get()).has_value());
    back.self = kTwo;
    back.local = ip("127.0.0.62");
    back.block_unlisted_ips = false;
    ASSERT_TRUE(two_back.link.open(back, two_back, seal_two_.seal.get()).has_value());
    LinkConfig forth = config(kOne, "127.0.0.51");
    forth.peers.at(1).address = ip("127.0.0.59");
    forth.block_unlisted_ips = false;
    one_.link.reconfigure(forth);
    EXPECT_TRUE(run_until(io_, [&] {
        two_.send(kOne, Type::kLinkLayer, "forth");
        two_.link.flush();
        one_back.send(kTwo, Type::kLinkLayer, "back");
        one_back.link.flush();
        return one_.got("forth") && two_back.got("back");
    }));
    EXPECT_TRUE(two_.received.empty() && one_back.received.empty());
}

TEST_F(SeveralLinks, TheSourceIsNamedWhenUnlistedAddressesAreAllowed) {
    LinkConfig open_to_all = config(kOne, "127.0.0.51");
    open_to_all.peers.at(1).address = ip("127.0.0.52");
    open_to_all.block_unlisted_ips = false;
    ASSERT_TRUE(one_.link.open(open_to_all, one_).has_value());
    inject("127.0.0.52", frame_bytes(Type::kMulticast, "data", kThree));
    EXPECT_EQ(one_.sources, std::vector{kTwo});
}

// Nodes 2 and 3 are one socket here, so it sees the order among both.
TEST_F(SeveralLinks, OnlyATokenMovesItsDestinationToTheFront) {
    LinkConfig twice = config(kOne, "127.0.0.51");
    twice.peers = {{kTwo, ip("127.0.0.52")}, {kThree, ip("127.0.0.52")}};
    ASSERT_TRUE(one_.link.open(twice, one_).has_value());
    open(two_, "127.0.0.52");
    one_.send(kTwo, Type::kMulticast, "a");
    one_.send(kThree, Type::kLinkLayer, "b");
    one_.link.flush();
    one_.send(kTwo, Type::kMulticast, "d");
    one_.send(kThree, Type::kMulticast, "c");
    one_.send(kThree, Type::kToken, "token");
    one_.send(kTwo, Type::kLinkLayer, "e");
    one_.link.flush();
    ASSERT_TRUE(run_until(io_, [&] { return two_.received.size() == 6; }));
    std::erase(two_.received, "token");
    EXPECT_EQ(two_.received, (std::vector<std::string>{"a", "b", "c", "d", "e"}));
}

}  // namespace
}  // namespace totem::net::test
