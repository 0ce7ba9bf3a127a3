// Links between two hosts, which are network namespaces joined by a virtual cable: multicast,
// broadcast, IPv6, and interfaces that go down, lose their address and come back.
//
// The namespaces belong to this process alone and end with it. Where they cannot be made (neither
// root nor user namespaces) the tests are skipped. Source: wire.md 1, config.md 4 and 10.
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/totem/net/cable.h"
#include "tests/totem/net/link_fixture.h"
#include "tests/totem/net/network_lock.h"

namespace {

using std::string_literals::operator""s;
using totem::NodeId;
using totem::net::FileDescriptor;
using totem::net::LinkConfig;
using totem::net::Transport;
using totem::net::test::Cable;
using totem::net::test::Host;
using totem::net::test::ip;
using totem::net::test::run;
using totem::net::test::run_until;
using totem::net::test::Type;

constexpr NodeId kOne{1};
constexpr NodeId kTwo{2};
constexpr std::uint16_t kPort = 5405;

class TwoHosts : public ::testing::Test {
  protected:
    void SetUp() override {
        if (!Cable::instance().ready()) {
            GTEST_SKIP() << "network namespaces cannot be made here";
        }
    }
    [[nodiscard]] static LinkConfig config(Transport transport, const std::string& prefix,
                                           const std::string& group) {
        LinkConfig config;
        config.transport = transport;
        config.port = kPort;
        config.downcheck = std::chrono::milliseconds(5);
        config.peers = {{kOne, ip(prefix + "1")}, {kTwo, ip(prefix + "2")}};
        if (!group.empty()) {
            config.group = ip(group);
        }
        return config;
    }
    static void open(LinkConfig config, Host& host) {
        Cable::instance().enter(host.node);
        config.self = host.node;
        config.local = config.peers.at(totem::raw(host.node) - 1).address;
        const auto opened = host.link.open(config, host);
        Cable::instance().enter(kOne);
        ASSERT_TRUE(opened.has_value()) << opened.error().text;
        ASSERT_TRUE(host.link.up());
    }
    void open(const LinkConfig& config) {
        open(config, one_);
        open(config, two_);
    }
    // Node 2 multicasts on a second cable, with the group and port of `first`. Node 1's link on the
    // first cable takes frames from any address, and must not get these.
    void expect_networks_apart(LinkConfig first, const std::string& prefix) {
        first.block_unlisted_ips = false;
        open(first);
        ASSERT_TRUE(Cable::instance().add_second(prefix));
        Host other_one(io_, kOne);
        Host other_two(io_, kTwo);
        LinkConfig second = first;
        second.peers = {{kOne, ip(prefix + "1")}, {kTwo, ip(prefix + "2")}};
        open(second, other_one);
        open(second, other_two);
        EXPECT_TRUE(run_until(io_, [&] {
            other_two.send(totem::kNoNode, Type::kMulticast, "second network");
            other_two.link.flush();
            return other_one.got("second network");
        }));
        settle();
        EXPECT_FALSE(one_.got("second network"));
        EXPECT_FALSE(other_one.got("probe"));
        ASSERT_TRUE(run("ip link del second"));
    }
    // 62 of 64 nodes are off. Datagrams that wait for their hardware addresses are charged to the
    // socket; the queue for each is made long enough to fill even a privileged process's buffer.
    void expect_no_loss_beside_absent_peers(LinkConfig many) {
        ASSERT_TRUE(Cable::instance().add_second("10.82.0."));
        ASSERT_TRUE(run("ip ntable change name arp_cache dev second queue 500"));
        for (std::uint32_t n = 3; n <= 64; ++n) {
            many.peers.push_back({NodeId{n}, ip("10.82.0." + std::to_string(n))});
        }
        open(many);
        exchange();
        for (int round = 0; round < 600 && !HasFailure(); ++round) {
            two_.received.clear();
            for (std::uint32_t n = 3; n <= 64; ++n) {
                one_.send(NodeId{n}, Type::kLinkLayer, std::string(1400, 'x'));
            }
            one_.send(totem::kNoNode, Type::kMulticast, "data");
            one_.send(kTwo, Type::kToken, "token");
            one_.link.flush();
            EXPECT_TRUE(run_until(io_, [&] { return two_.got("data") && two_.got("token"); }));
        }
        EXPECT_EQ(one_.link.stats().send_full, 0U);
        ASSERT_TRUE(run("ip link del second"));
    }
    // A new cable does not carry IPv6 multicast at once: probes go out until both have been heard.
    void settle() {
        ASSERT_TRUE(run_until(io_, [&] {
            for (Host* host : {&one_, &two_}) {
                host->send(totem::kNoNode, Type::kMulticast, "probe");
                host->link.flush();
            }
            return one_.got("probe") && two_.got("probe");
        }));
    }
    // Ten full frames and the token, from node 1.
    void expect_visit_arrives() {
        two_.received.clear();
        std::vector<std::string> sent;
        for (char letter = 'a'; letter < 'k'; ++letter) {
            one_.send(totem::kNoNode, Type::kMulticast, sent.emplace_back(1400, letter));
        }
        one_.send(kTwo, Type::kToken, sent.emplace_back("token"));
        one_.link.flush();
        ASSERT_TRUE(run_until(io_, [&] { return two_.got("token"); }));
        std::erase(two_.received, "probe");
        EXPECT_EQ(two_.received, sent);
    }
    // A multicast and a token each way; nobody hears itself.
    void exchange() {
        one_.received.clear();
        two_.received.clear();
        settle();
        for (Host* host : {&one_, &two_}) {
            host->send(totem::kNoNode, Type::kMulticast, "data");
            host->send(host->node == kOne ? kTwo : kOne, Type::kToken, "token");
            host->link.flush();
        }
        ASSERT_TRUE(run_until(io_, [&] { return one_.got("token") && two_.got("token"); }));
        for (Host* host : {&one_, &two_}) {
            std::erase(host->received, "probe");
            EXPECT_EQ(host->received, (std::vector{"data"s, "token"s}));
        }
    }

    boost::asio::io_context io_;
    Host one_{io_, kOne};
    Host two_{io_, kTwo};
};

TEST_F(TwoHosts, MulticastOverIpv4) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    exchange();
    EXPECT_EQ(one_.link.stats().own_source, 0U);  // the kernel does not loop it back
}

TEST_F(TwoHosts, MulticastOverIpv6) {
    open(config(Transport::kUdp, "fd80::", "ff15::dcc"));
    exchange();
    EXPECT_EQ(one_.link.stats().own_source, 0U);
}

TEST_F(TwoHosts, Broadcast) {
    LinkConfig broadcast = config(Transport::kUdp, "10.80.0.", "");
    broadcast.broadcast = true;
    open(broadcast);
    exchange();
    // A broadcast does come back to its sender, where it is dropped.
    EXPECT_GE(one_.link.stats().own_source, 1U);
}

TEST_F(TwoHosts, TwoNetworksWithOneIpv4GroupStayApart) {
    expect_networks_apart(config(Transport::kUdp, "10.80.0.", "239.192.13.217"), "10.82.0.");
}

TEST_F(TwoHosts, TwoNetworksWithOneIpv6GroupStayApart) {
    expect_networks_apart(config(Transport::kUdp, "fd80::", "ff15::dcc"), "fd82::");
}

TEST_F(TwoHosts, TwoNetworksThatBroadcastStayApart) {
    LinkConfig broadcast = config(Transport::kUdp, "10.80.0.", "");
    broadcast.broadcast = true;
    expect_networks_apart(broadcast, "10.82.0.");
}

TEST_F(TwoHosts, AGroupOfLinkLocalScope) {
    expect_networks_apart(config(Transport::kUdp, "fd80::", "ff02::77"), "fd82::");
    exchange();
}

// The node list names an interface of the peer's host, which means nothing on this one.
TEST_F(TwoHosts, LinkLocalAddressesFollowAnInterfaceThatIsMadeAnew) {
    ASSERT_TRUE(Cable::instance().add_second("fe80::"));
    LinkConfig local = config(Transport::kUdp, "fe80::", "ff02::77");
    open(local, two_);
    local.peers = {{kOne, ip("fe80::1%second")}, {kTwo, ip("fe80::2%lo")}};
    open(local, one_);
    exchange();
    ASSERT_TRUE(run("ip link del second"));
    ASSERT_TRUE(run_until(io_, [&] { return !one_.link.up(); }));
    two_.link.close();  // it would open its sockets again on the host that this thread is on
    ASSERT_TRUE(Cable::instance().add_second("fe80::"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.link.up(); }));
    Host again(io_, kTwo);
    open(config(Transport::kUdp, "fe80::", "ff02::77"), again);
    EXPECT_TRUE(run_until(io_, [&] {
        one_.send(kTwo, Type::kToken, "forth");
        again.send(totem::kNoNode, Type::kMulticast, "back");
        one_.link.flush(), again.link.flush();
        return again.got("forth") && one_.got("back");
    }));
    ASSERT_TRUE(run("ip link del second"));
}

TEST_F(TwoHosts, AbsentPeersCostTheOthersNoDatagram) {
    expect_no_loss_beside_absent_peers(config(Transport::kUdpu, "10.82.0.", ""));
}

TEST_F(TwoHosts, AbsentPeersCostTheOthersNoMulticast) {
    expect_no_loss_beside_absent_peers(config(Transport::kUdp, "10.82.0.", "239.192.13.217"));
}

TEST_F(TwoHosts, RunsCrossEveryKindOfNetwork) {
    LinkConfig broadcast = config(Transport::kUdp, "10.80.0.", "");
    broadcast.broadcast = true;
    for (const LinkConfig& each :
         {config(Transport::kUdpu, "10.80.0.", ""), config(Transport::kUdpu, "fd80::", ""),
          config(Transport::kUdp, "10.80.0.", "239.192.13.217"),
          config(Transport::kUdp, "fd80::", "ff15::dcc"), broadcast}) {
        one_.received.clear();
        two_.received.clear();
        open(each);
        settle();
        const totem::net::LinkStats before = one_.link.stats();
        expect_visit_arrives();
        EXPECT_GE(one_.link.stats().segmented, before.segmented + 10);
        EXPECT_EQ(one_.link.stats().offload_refused, 0U);
        one_.link.close();
        two_.link.close();
    }
}

// The kernel cuts a single datagram into IP fragments, but refuses to do so for a run.
TEST_F(TwoHosts, FramesAboveTheMtuArriveOneByOne) {
    ASSERT_TRUE(Cable::instance().add_second("10.82.0."));
    ASSERT_TRUE(run("ip link set second mtu 1300"));
    open(config(Transport::kUdpu, "10.82.0.", ""));
    settle();
    expect_visit_arrives();
    expect_visit_arrives();
    EXPECT_EQ(one_.link.stats().offload_refused, 1U);
    EXPECT_EQ(one_.link.stats().segmented, 0U);
    EXPECT_EQ(one_.link.stats().send_errors, 0U);
    ASSERT_TRUE(run("ip link del second"));
}

TEST_F(TwoHosts, DatagramPerPeerOverIpv6) {
    open(config(Transport::kUdpu, "fd80::", ""));
    exchange();
}

TEST_F(TwoHosts, EverythingOfUdpLeavesFromThePortBelow) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    one_.link.close();
    Cable::instance().enter(kOne);
    const auto raw = totem::net::open_socket(ip("10.80.0.1"), kPort, {});
    ASSERT_TRUE(raw.has_value());
    two_.send(kOne, Type::kToken, "token");
    two_.link.flush();
    pollfd readable{raw.value().get(), POLLIN, 0};
    ASSERT_EQ(poll(&readable, 1, 10000), 1);
    std::array<std::byte, 64> bytes{};
    sockaddr_in from{};
    socklen_t size = sizeof from;
    ASSERT_GT(recvfrom(raw.value().get(), bytes.data(), bytes.size(), 0,
                       reinterpret_cast<sockaddr*>(&from), &size),
              0);
    EXPECT_EQ(ntohs(from.sin_port), kPort - 1);
}

// What was multicast before a token was passed has arrived before it, in the other socket. Here
// both come while that socket is being read, which a stranger's frame is answered with.
TEST_F(TwoHosts, AMulticastIsHandedOverBeforeATokenThatCameAfterIt) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    settle();
    one_.received.clear();
    static Host* sender = nullptr;
    sender = &two_;
    one_.during_stranger = [](Host& /*host*/) {
        sender->send(totem::kNoNode, Type::kMulticast, "data", kTwo);
        sender->send(kOne, Type::kToken, "token", kTwo);
        sender->link.flush();
    };
    two_.send(totem::kNoNode, Type::kJoin, "join", NodeId{99});
    two_.link.flush();
    ASSERT_TRUE(run_until(io_, [&] { return one_.got("token"); }));
    std::erase(one_.received, "probe");
    EXPECT_EQ(one_.received, (std::vector{"data"s, "token"s}));
}

TEST_F(TwoHosts, AddressesAreLearntFromMulticasts) {
    for (Host* host : {&one_, &two_}) {
        LinkConfig own = config(Transport::kUdp, "10.80.0.", "239.192.13.217");
        own.peers.at(host == &one_ ? 1 : 0).address = {};
        open(own, *host);
    }
    ASSERT_TRUE(run_until(io_, [&] {
        for (Host* host : {&one_, &two_}) {
            host->send(totem::kNoNode, Type::kLinkLayer, "probe", host->node);
            host->link.flush();
        }
        return one_.link.address_of(kTwo) && two_.link.address_of(kOne);
    }));
    exchange();
}

TEST_F(TwoHosts, MulticastOfAStrangerIsDropped) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    ASSERT_TRUE(run("ip addr add 10.80.0.66/24 dev cable1"));
    const auto stranger = totem::net::open_socket(ip("10.80.0.66"), 0, {});
    const auto group = totem::net::to_socket_address(ip("239.192.13.217"), kPort);
    ASSERT_TRUE(stranger.has_value());
    ASSERT_EQ(totem::net::set_multicast_out(stranger.value().get(), {.local = ip("10.80.0.66")}),
              0);
    ASSERT_EQ(sendto(stranger.value().get(), "evil", 4, 0,
                     reinterpret_cast<const sockaddr*>(&group.storage), group.size),
              4);
    exchange();
    EXPECT_EQ(two_.link.stats().unlisted_source, 1U);
    ASSERT_TRUE(run("ip addr del 10.80.0.66/24 dev cable1"));
}

TEST_F(TwoHosts, AnAddressThatGoesAndComesBack) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    exchange();
    ASSERT_TRUE(run("ip addr del 10.80.0.1/24 dev cable1"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false}; }));
    EXPECT_FALSE(one_.link.up());
    one_.send(totem::kNoNode, Type::kMulticast, "lost");
    one_.link.flush();
    EXPECT_EQ(one_.link.stats().send_errors, 1U);

    ASSERT_TRUE(run("ip addr add 10.80.0.1/24 dev cable1"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false, true}; }));
    exchange();
}

// As when an administrator puts a bridge under the cluster's address. The membership of the kernel
// stays with the old interface, so without joining again node 1 would hear no multicast any more.
TEST_F(TwoHosts, AnAddressThatMovesToAnotherInterface) {
    open(config(Transport::kUdp, "10.80.0.", "239.192.13.217"));
    exchange();
    if (!run("ip link add bridge1 type bridge mcast_snooping 0 forward_delay 0")) {
        GTEST_SKIP() << "this kernel has no bridges";
    }
    ASSERT_TRUE(
        run("ip addr del 10.80.0.1/24 dev cable1 && ip link set cable1 master bridge1 && "
            "ip link set bridge1 up && ip addr add 10.80.0.1/24 dev bridge1"));
    exchange();
    // The watch joins the group first and tells of it then, so frames may pass before it has.
    EXPECT_TRUE(run_until(io_, [&] { return one_.link.up(); }));
    ASSERT_TRUE(run("ip link del bridge1 && ip addr add 10.80.0.1/24 dev cable1"));
    exchange();
}

// As when a network is configured anew. The kernel counts the memberships of a socket, those of
// interfaces that are gone as well, and allows 20 of them; here, one.
TEST_F(TwoHosts, AnInterfaceThatIsMadeAnew) {
    if (::access("/proc/sys/net/ipv4/igmp_max_memberships", W_OK) != 0) {
        GTEST_SKIP() << "/proc/sys is read-only here";
    }
    const std::string make =
        "ip link add ring1 type veth peer name ring2 && ip addr add 10.81.0.1/24 dev ring1 && "
        "ip link set ring1 up && ip link set ring2 up";
    const std::string limit = " > /proc/sys/net/ipv4/igmp_max_memberships";
    Cable::instance().enter(kOne);
    ASSERT_TRUE(run("echo 1" + limit) && run(make));
    LinkConfig alone = config(Transport::kUdp, "10.81.0.", "239.192.13.217");
    alone.self = kOne;
    alone.local = ip("10.81.0.1");
    ASSERT_TRUE(one_.link.open(alone, one_).has_value());
    EXPECT_TRUE(one_.link.up());
    ASSERT_TRUE(run("ip link del ring1"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false}; }));
    ASSERT_TRUE(run(make));
    EXPECT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false, true}; }));
    ASSERT_TRUE(run("ip link del ring1") && run("echo 20" + limit));
}

// Whoever removes interfaces keeps the kernel from telling of them, for longer than a token may
// take.
TEST_F(TwoHosts, FramesPassWhileTheKernelCannotBeAskedForInterfaces) {
    open(config(Transport::kUdpu, "10.80.0.", ""));
    exchange();
    ASSERT_TRUE(run("ip addr add 10.80.1.1/24 dev cable1"));  // a reason to ask
    totem::net::test::NetworkLock lock;
    if (!lock.held()) {
        GTEST_SKIP() << "the kernel's lock cannot be held here";
    }
    io_.restart();
    io_.run_for(config(Transport::kUdpu, "10.80.0.", "").downcheck * 4);
    exchange();
    EXPECT_TRUE(lock.release()) << "the link waited for it";
    ASSERT_TRUE(run("ip addr del 10.80.1.1/24 dev cable1"));
}

TEST_F(TwoHosts, AnInterfaceThatGoesDownAndUp) {
    open(config(Transport::kUdpu, "10.80.0.", ""));
    exchange();
    ASSERT_TRUE(run("ip link set cable1 down"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false}; }));
    ASSERT_TRUE(run("ip link set cable1 up"));
    ASSERT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false, true}; }));
    exchange();
}

TEST_F(TwoHosts, LossOfCarrierAndLinkDownAreReportedWithoutWaitingForDowncheck) {
    LinkConfig slow = config(Transport::kUdpu, "10.80.0.", "");
    slow.downcheck = std::chrono::minutes(10);
    open(slow);
    ASSERT_TRUE(run("ip link set cable1 down"));
    EXPECT_TRUE(run_until(io_, [&] { return !one_.link.up() && !two_.link.up(); }));
    ASSERT_TRUE(run("ip link set cable1 up"));
    EXPECT_TRUE(run_until(io_, [&] { return one_.link.up() && two_.link.up(); }));
    EXPECT_EQ(two_.changes, (std::vector{false, true}));
}

TEST_F(TwoHosts, AnAddressOnSeveralInterfacesIsUpWhileOneOfThemIs) {
    Cable::instance().enter(kOne);
    ASSERT_TRUE(
        run("ip link add mesh1 type veth peer name mesh2 && ip link set mesh1 up && "
            "ip addr add 10.83.0.1/32 dev mesh1 && ip link add mesh3 type veth peer name mesh4 && "
            "ip link set mesh3 up && ip link set mesh4 up && ip addr add 10.83.0.1/32 dev mesh3"));
    LinkConfig mesh = config(Transport::kUdpu, "10.83.0.", "");
    mesh.self = kOne;
    mesh.local = ip("10.83.0.1");
    ASSERT_TRUE(one_.link.open(mesh, one_).has_value());
    EXPECT_TRUE(one_.link.up());
    ASSERT_TRUE(run("ip link del mesh3"));
    EXPECT_TRUE(run_until(io_, [&] { return !one_.link.up(); }));
    ASSERT_TRUE(run("ip link del mesh1"));
}

// What changed meanwhile is seen as soon as there is one again.
TEST_F(TwoHosts, AnInterfaceThatGoesDownWhileNoDescriptorIsLeft) {
    open(config(Transport::kUdpu, "10.80.0.", ""));
    exchange();
    FILE* administrator = popen("read word && ip link set cable1 down", "w");  // has some itself
    ASSERT_NE(administrator, nullptr);
    rlimit limit{};
    ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
    const rlimit none{0, limit.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
    std::fputs("now\n", administrator);
    ASSERT_EQ(pclose(administrator), 0);
    io_.restart();
    io_.run_for(config(Transport::kUdpu, "10.80.0.", "").downcheck * 20);
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
    EXPECT_TRUE(one_.changes.empty());
    EXPECT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false}; }));
    ASSERT_TRUE(run("ip link set cable1 up"));
    EXPECT_TRUE(run_until(io_, [&] { return one_.changes == std::vector{false, true}; }));
}

}  // namespace
