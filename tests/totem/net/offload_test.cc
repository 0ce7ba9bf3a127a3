// Runs of datagrams (UDP_SEGMENT) and coalesced ones (UDP_GRO): the same datagrams arrive with
// either, with both, and where the kernel refuses.
#include <array>
#include <cerrno>
#include <cstddef>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/udp.h>
#include <string>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/net/link_fixture.h"
#include "totem/net/send_queue.h"

namespace totem::net::test {
namespace {

using Sizes = std::vector<std::size_t>;

class Offload : public testing::Test {
  protected:
    void SetUp() override {
        const std::uint16_t port = free_port();
        receiver = open_socket(ip("127.0.0.1"), port, {}).value();
        to.address = to_socket_address(ip("127.0.0.1"), port);
    }
    // Each datagram is filled with a letter of its own, and has a head if it is long enough.
    SendOutcome send(const Sizes& sizes) {
        for (const std::size_t size : sizes) {
            const auto letter = static_cast<char>('a' + sent.size() % 26);
            const auto bytes = std::as_bytes(std::span(sent.emplace_back(size, letter)));
            const std::size_t head = size > 20 ? sent.size() % 20 : 0;
            queue.add(bytes.first(head), pool.copy(bytes.subspan(head)), std::span(&to, 1),
                      SendQueue::Company::kInRun);
        }
        return queue.send(sender.get());
    }
    // Reads all that is there, and gives the number of datagrams in each batch.
    Sizes receive() {
        Sizes batches;
        int error = 0;
        while (const std::size_t count = batch.receive(receiver.get(), error)) {
            batches.push_back(count);
            coalesced += batch.coalesced();
            for (std::size_t i = 0; i < count; ++i) {
                const FrameRef frame = batch.take(i);
                std::string& text = received.emplace_back(frame.size(), ' ');
                std::memcpy(text.data(), frame.bytes().data(), frame.size());
            }
        }
        return batches;
    }
    void set_checksums(bool on) const {
        const int off = on ? 0 : 1;
        ASSERT_EQ(::setsockopt(sender.get(), SOL_SOCKET, SO_NO_CHECK, &off, sizeof off), 0);
    }

    FramePool pool;
    FileDescriptor sender = open_socket(ip("127.0.0.1"), 0, {}).value();
    FileDescriptor receiver;
    Destination to;
    SendQueue queue{[] { return FileDescriptor(); }};
    ReceiveBatch batch{pool};
    std::vector<std::string> sent;
    std::vector<std::string> received;
    std::size_t coalesced = 0;
};

TEST_F(Offload, AReceiverWithoutOffloadGetsOrdinaryDatagrams) {
    EXPECT_EQ(send({1400, 1400, 1400, 70}).segmented, 4U);
    receive();
    EXPECT_EQ(received, sent);
    EXPECT_EQ(coalesced, 0U);
}

TEST_F(Offload, DatagramsOfUnequalSizeKeepTheirBounds) {
    ASSERT_EQ(receive_coalesced(receiver.get()), 0);
    // The runs: 100 | 1400 1400 900 | 900 900 | 1400 1 | 1 | 3000 3000 2048 | 2049.
    const SendOutcome outcome =
        send({100, 1400, 1400, 900, 900, 900, 1400, 1, 1, 3000, 3000, 2048, 2049});
    EXPECT_EQ(outcome.sent, 13U);
    EXPECT_EQ(outcome.segmented, 10U);
    receive();
    EXPECT_EQ(received, sent);
    EXPECT_EQ(coalesced, 10U);
}

TEST_F(Offload, RunsStayWithinTheKernelsLimits) {
    ASSERT_EQ(receive_coalesced(receiver.get()), 0);
    for (const Sizes& sizes : {Sizes(200, 30), Sizes(50, 1472), Sizes(2, 40000)}) {
        const SendOutcome outcome = send(sizes);
        EXPECT_EQ(outcome.sent, sizes.size());
        EXPECT_EQ(outcome.runs_refused, 0U);
        receive();
    }
    EXPECT_EQ(received, sent);
}

TEST_F(Offload, NothingJoinsARunPastAnotherDestinationsDatagram) {
    Destination other{to.address, {}, 0};
    for (Destination* each : {&to, &other, &to}) {
        queue.add({}, pool.allocate(100), std::span(each, 1), SendQueue::Company::kInRun);
    }
    EXPECT_EQ(queue.send(sender.get()).segmented, 0U);
}

TEST_F(Offload, AFloodOfRunsComesInBoundedBatches) {
    ASSERT_EQ(receive_coalesced(receiver.get()), 0);
    send(Sizes(64, 30));
    int error = 0;
    ASSERT_EQ(batch.receive(receiver.get(), error), 64U);
    EXPECT_FALSE(batch.full());
    send(Sizes(std::size_t{64} * 10, 30));
    EXPECT_EQ(batch.receive(receiver.get(), error), 256U);
    EXPECT_TRUE(batch.full());
    EXPECT_EQ(receive(), (Sizes{256, 128}));
}

// A socket without checksums refuses runs, as does a device that cannot compute them.
TEST_F(Offload, ARefusedRunLeavesOneByOneAndRunsAreTriedAgainLater) {
    set_checksums(false);
    const SendOutcome refused = send({500, 500, 40, 700, 700});
    EXPECT_EQ(refused.sent, 5U);
    EXPECT_EQ(refused.failed + refused.segmented, 0U);
    EXPECT_EQ(refused.runs_refused, 2U);
    EXPECT_EQ(refused.last_refusal, EINVAL);
    set_checksums(true);
    for (std::uint32_t n = 0; n < SendQueue::kDatagramsAfterRefusal; n += 64) {
        ASSERT_EQ(send(Sizes(64, 30)).segmented, 0U);
        receive();
    }
    EXPECT_EQ(send({500, 500}).segmented, 2U);
    receive();
    EXPECT_EQ(received, sent);
}

TEST_F(Offload, AnErrorOfTheDestinationIsNoRefusal) {
    to.address = to_socket_address(ip("127.0.0.1"), 0);
    const SendOutcome outcome = send({500, 500, 500});
    EXPECT_EQ(outcome.failed, 3U);
    EXPECT_EQ(outcome.runs_refused, 0U);
    EXPECT_EQ(to.unsegmented, 0U);
}

// Two links on the loopback interface. Node 1 sends three frames of one type to node 2.
struct Pair {
    explicit Pair(Type type) {
        LinkConfig config;
        config.port = free_port();
        config.peers = {{one.node, ip("127.0.0.51")}, {two.node, ip("127.0.0.52")}};
        for (Host* host : {&one, &two}) {
            config.self = host->node;
            config.local = config.peers.at(raw(host->node) - 1).address;
            EXPECT_TRUE(host->link.open(config, *host).has_value());
        }
        for (const char* text : {"a", "b", "c"}) {
            one.send(two.node, type, text, one.node);
        }
        one.link.flush();
        // NOLINTNEXTLINE(cppcoreguidelines-prefer-member-initializer): after the sends
        arrived = run_until(io, [this] { return two.received.size() == 3; });
    }
    boost::asio::io_context io;
    Host one{io, NodeId{1}};
    Host two{io, NodeId{2}};
    bool arrived = false;
};

TEST(LinkOffload, MessagesTravelInRuns) {
    const Pair pair(Type::kMulticast);
    EXPECT_TRUE(pair.arrived);
    EXPECT_EQ(pair.one.link.stats().segmented, 3U);
    EXPECT_EQ(pair.two.link.stats().coalesced, 3U);
}

TEST(LinkOffload, CopiesOfATokenTravelAlone) {
    const Pair pair(Type::kToken);
    EXPECT_TRUE(pair.arrived);
    EXPECT_EQ(pair.one.link.stats().segmented, 0U);
}

TEST(LinkOffload, HeartbeatsTravelAlone) {
    const Pair pair(Type::kLinkLayer);
    EXPECT_TRUE(pair.arrived);
    EXPECT_EQ(pair.one.link.stats().segmented, 0U);
}

// Exits with 0 if links work in a process whose kernel knows no option of level SOL_UDP.
void work_without_udp_options() {
    std::array<sock_filter, 6> program{{
        {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
        {BPF_JMP | BPF_JEQ | BPF_K, 0, 3, SYS_setsockopt},
        {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, args) + sizeof(std::uint64_t)},
        {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SOL_UDP},
        {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | ENOPROTOOPT},
        {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
    }};
    const sock_fprog filter{program.size(), program.data()};
    if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0) {
        ::_exit(2);
    }
    const Pair pair(Type::kMulticast);
    const LinkStats& stats = pair.one.link.stats();
    const bool counted = stats.offload_refused == 2 && stats.last_offload_error == ENOPROTOOPT;
    ::_exit(pair.arrived && stats.segmented == 0 && counted ? 0 : 1);
}

TEST(LinkOffloadDeathTest, LinksWorkOnAKernelWithoutOffload) {
    EXPECT_EXIT(work_without_udp_options(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace totem::net::test
