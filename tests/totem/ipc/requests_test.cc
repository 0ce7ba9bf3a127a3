// Requests of ordinary clients: none is lost or reordered, whatever the pace of the client.
#include <atomic>
#include <linux/sockios.h>
#include <malloc.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <thread>

#include <gtest/gtest.h>

#include "tests/totem/ipc/watched_daemon.h"
#include "totem/ipc/streaming.h"

namespace {

using totem::ipc::Streaming;
using toy::Client;
using toy::eventually;

int socket_of(Client& client) {
    int fd = -1;
    qb_ipcc_fd_get(client.handle(), &fd);
    return fd;
}

// Waits until the daemon has read everything that the client wrote to its socket.
bool socket_drained(Client& client) {
    int unread = 1;
    return eventually(
        [&] { return ::ioctl(socket_of(client), SIOCOUTQ, &unread) == 0 && unread == 0; });
}

class RequestsTest : public toy::WatchedDaemon {
  protected:
    // Sends without waiting for anything. True: all arrived.
    [[nodiscard]] bool burst(Client& client, int count) {
        const int before = daemon_.counted;
        for (int sent = 0; sent < count;) {
            sent += client.send(toy::kCount, 100) > 0 ? 1 : 0;
        }
        return eventually([&] { return daemon_.counted == before + count; });
    }
};

TEST_F(RequestsTest, BurstsBetweenRoundTripsLoseNothing) {
    for (const std::string& service : {cpg(), cmap()}) {
        Client client(service);
        for (int i = 0; i < 5; ++i) {
            ASSERT_TRUE(burst(client, 50 + (37 * i))) << i;
            ASSERT_TRUE(client.echo(100) && client.echo(100'000)) << i;
        }
    }
}

TEST_F(RequestsTest, AnsweredRequestsKeepNoMemory) {
    constexpr std::size_t kRequests = 10'000;
    const auto allocated = [] { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; };
    Client client(cmap());
    for (int i = 0; i < 100; ++i) {
        ASSERT_TRUE(client.echo(100));
    }
    const std::size_t before = allocated();
    for (std::size_t i = 0; i < kRequests; ++i) {
        ASSERT_TRUE(client.echo(100));
    }
    EXPECT_LT(allocated(), before + (2 * kRequests));
}

TEST_F(RequestsTest, RepliesThatFindNoRoomComeLater) {
    constexpr int kRequests = 40;  // twice as many replies as the client's buffer holds
    Client client(cmap(), std::size_t{64} * 1024);
    for (int i = 0; i < kRequests; ++i) {
        ASSERT_TRUE(client.send(toy::kEcho, 3200) > 0 && socket_drained(client)) << i;
    }
    for (int i = 0; i < kRequests; ++i) {
        ASSERT_EQ(client.reply(), toy::kEcho) << i;
    }
}

TEST_F(RequestsTest, EveryDisconnectIsReported) {
    for (int i = 1; i <= 10; ++i) {
        Client client(cpg());
        ASSERT_TRUE(client.echo(100));
        client.close();
        ASSERT_TRUE(eventually([&] { return daemon_.closed == i; })) << i;
    }
}

TEST_F(RequestsTest, OneNotificationWithoutARequestDisconnectsNoClient) {
    Client client(cpg());
    ASSERT_TRUE(client.echo(100));
    const char byte = 0;
    ASSERT_EQ(::send(socket_of(client), &byte, 1, MSG_NOSIGNAL), 1);
    ASSERT_TRUE(socket_drained(client));
    Client other(cpg());
    EXPECT_TRUE(other.echo(100));
    EXPECT_TRUE(client.echo(100));
}

TEST_F(RequestsTest, RoundTripsGoOnWhileOtherClientsComeAndGo) {
    Client steady(cpg());
    std::atomic<bool> done{false};
    std::thread others([&] {
        while (!done) {
            Client busy(cpg());
            EXPECT_TRUE(busy.connected() && burst(busy, 20));
        }
    });
    for (int i = 0; i < 1000; ++i) {
        EXPECT_TRUE(steady.echo(100)) << i;
    }
    done = true;
    others.join();
}

TEST_F(RequestsTest, ARequestSentUnderBackpressureArrivesAfterwards) {
    Client client(cpg());
    for (int i = 0; i < 20; ++i) {
        qb_ipcc_fc_enable_max_set(client.handle(), 2);
        daemon_.server().set_ordered_stopped(true);
        ASSERT_TRUE(eventually([&] { return client.send(toy::kEvents, 16) < 0; })) << i;
        qb_ipcc_fc_enable_max_set(client.handle(), 1);  // as libcpg does for all calls but a send
        ASSERT_GT(client.send(toy::kCount, 100), 0);
        daemon_.server().set_ordered_stopped(false);
        ASSERT_TRUE(eventually([&] { return daemon_.counted == i + 1; })) << i;
    }
}

// Answers to what was sent before come in between, so that each request looks like the only one.
TEST(Streaming, IsBelievedForAWhile) {
    Streaming streaming;
    EXPECT_FALSE(streaming.looked(1));
    EXPECT_FALSE(streaming.looked(0));
    EXPECT_TRUE(streaming.looked(2));
    EXPECT_FALSE(streaming.looked(0));  // there is nothing to take soon
    for (int i = 0; i < 7; ++i) {
        EXPECT_TRUE(streaming.looked(1)) << i;
    }
    EXPECT_FALSE(streaming.looked(1));
    EXPECT_TRUE(streaming.looked(3));
}

}  // namespace
