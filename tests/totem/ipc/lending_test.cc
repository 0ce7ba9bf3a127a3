// Clients that the clients' thread leaves to the protocol thread, while they ask for one small
// thing at a time: nobody else is woken for them, nobody else's turn is theirs, and nothing is lost
// when they are taken back.
#include <algorithm>
#include <linux/sockios.h>
#include <malloc.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/ipc/watched_daemon.h"
#include "totem/ipc/manners.h"
#include "totem/ipc/streaming.h"

namespace {

using totem::ipc::Manners;
using totem::ipc::Streaming;
using toy::Client;
using toy::eventually;

class LendingTest : public toy::WatchedDaemon {
  protected:
    LendingTest() : WatchedDaemon(true) {}
    // Whether requests of this client are taken without the clients' thread.
    [[nodiscard]] bool is_lent(Client& client) {
        if (!eventually([this] { return asleep(); })) {
            return false;
        }
        const std::string before = sleeps();
        bool answered = true;
        for (int i = 0; i < 3; ++i) {
            answered = answered && client.echo(100);
        }
        EXPECT_TRUE(answered);
        return eventually([this] { return asleep(); }) && sleeps() == before;
    }
    // Asks calmly until it is lent.
    [[nodiscard]] bool lend(Client& client) {
        return eventually([&] { return is_lent(client); });
    }
    // Sends, and waits until the daemon has read the request; not for its answer.
    [[nodiscard]] static bool hand_in(Client& client, toy::Request id, std::size_t size) {
        return client.send(id, size) > 0 && heard(client);
    }
    [[nodiscard]] static int socket_of(Client& client) {
        int fd = -1;
        qb_ipcc_fd_get(client.handle(), &fd);
        return fd;
    }
    [[nodiscard]] static bool heard(Client& client) {
        int unread = 1;
        return eventually(
            [&] { return ::ioctl(socket_of(client), SIOCOUTQ, &unread) == 0 && unread == 0; });
    }
    // Sends without waiting for anything.
    [[nodiscard]] bool burst(Client& client, int count) {
        const int before = daemon_.counted;
        for (int sent = 0; sent < count;) {
            sent += client.send(toy::kCount, 100) > 0 ? 1 : 0;
        }
        return eventually([&] { return daemon_.counted == before + count; });
    }
};

TEST_F(LendingTest, a_calm_client_wakes_the_protocol_thread_alone) {
    Client client(cpg());
    ASSERT_TRUE(client.connected());
    EXPECT_TRUE(lend(client));
}

TEST_F(LendingTest, so_does_one_that_asks_for_what_is_answered_on_the_spot) {
    Client client(cmap());
    ASSERT_TRUE(client.connected());
    ASSERT_TRUE(lend(client));
    ASSERT_TRUE(burst(client, 200));
    ASSERT_TRUE(client.echo(100));
    ASSERT_TRUE(client.echo(100'000));
    EXPECT_TRUE(lend(client));
}

// Whatever was noted of each would have to be gone through by the clients' thread when it wakes.
TEST_F(LendingTest, requests_leave_nothing_behind) {
    constexpr std::size_t kRequests = 10'000;
    const auto allocated = [] { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; };
    Client client(cmap());
    ASSERT_TRUE(lend(client));
    const std::size_t before = allocated();
    for (std::size_t i = 0; i < kRequests; ++i) {
        ASSERT_TRUE(client.echo(100));
    }
    EXPECT_LT(allocated(), before + 2 * kRequests);
}

// Others, who ask at the same time, do not keep one from being lent: each is answered at once.
TEST_F(LendingTest, all_who_wait_for_an_answer_are_lent_together) {
    std::vector<Client> clients;
    for (int i = 0; i < 12; ++i) {
        clients.emplace_back(cmap());
        ASSERT_TRUE(clients.back().connected());
    }
    ASSERT_TRUE(eventually([&] {
        return std::ranges::all_of(clients, [&](Client& client) { return is_lent(client); });
    }));
    std::vector<std::thread> threads;
    const std::string before = sleeps();
    for (Client& client : clients) {
        threads.emplace_back([&client] {
            for (int i = 0; i < 300; ++i) {
                EXPECT_TRUE(client.echo(100));
            }
        });
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
    EXPECT_EQ(sleeps(), before);
}

TEST_F(LendingTest, a_query_does_not_overtake_what_was_asked_before) {
    Client client(cmap());
    ASSERT_TRUE(lend(client));
    daemon_.take_local = false;
    ASSERT_TRUE(hand_in(client, toy::kEcho, 16));
    ASSERT_TRUE(hand_in(client, toy::kQuery, 16));
    daemon_.take_local = true;
    EXPECT_EQ(client.reply(), toy::kEcho);
    EXPECT_EQ(client.reply(), toy::kQuery);
}

TEST_F(LendingTest, a_query_with_a_large_reply_is_taken_back) {
    Client client(cmap());
    ASSERT_TRUE(lend(client));
    ASSERT_TRUE(hand_in(client, toy::kQuery, 1000));
    ASSERT_EQ(client.reply(), toy::kQuery);
    EXPECT_FALSE(is_lent(client));
}

TEST_F(LendingTest, replies_to_queries_that_find_no_room_come_later) {
    constexpr int kQueries = 40;  // twice what its buffer holds
    Client client(cmap(), 64 * 1024);
    ASSERT_TRUE(lend(client));
    for (int i = 0; i < kQueries; ++i) {
        ASSERT_TRUE(hand_in(client, toy::kQuery, 32));
    }
    EXPECT_GT(daemon_.queried, 0);
    for (int i = 0; i < kQueries; ++i) {
        ASSERT_EQ(client.reply(), toy::kQuery) << i;
    }
}

TEST_F(LendingTest, a_burst_is_taken_back_and_loses_nothing) {
    Client client(cpg());
    for (int i = 0; i < 5; ++i) {
        ASSERT_TRUE(lend(client)) << i;
        ASSERT_TRUE(burst(client, 50 + 37 * i)) << i;
        ASSERT_TRUE(client.echo(100)) << i;
    }
}

TEST_F(LendingTest, a_large_request_is_taken_back) {
    Client client(cpg());
    ASSERT_TRUE(lend(client));
    ASSERT_TRUE(client.echo(100'000));
    EXPECT_FALSE(is_lent(client));
    EXPECT_TRUE(lend(client));
}

TEST_F(LendingTest, a_client_that_goes_is_told_of) {
    for (int i = 1; i <= 10; ++i) {
        Client client(cpg());
        ASSERT_TRUE(lend(client));
        client.close();
        ASSERT_TRUE(eventually([&] { return daemon_.closed == i; })) << i;
    }
}

// libqb waits for the request; one such client does not get to do that again, and when there were
// several nobody does any more.
TEST_F(LendingTest, who_announces_a_request_and_sends_none_is_never_lent_again) {
    for (int i = 0; i < 8; ++i) {
        Client liar(cpg());
        ASSERT_TRUE(lend(liar)) << i;
        const char byte = 0;
        ASSERT_EQ(::send(socket_of(liar), &byte, 1, MSG_NOSIGNAL), 1);
        ASSERT_TRUE(heard(liar));
        // Is served once the clients' thread can go on, which then is done with the liar.
        Client other(cpg());
        ASSERT_TRUE(other.echo(100));
        for (int n = 0; n < 100; ++n) {
            ASSERT_TRUE(liar.echo(100));
        }
        ASSERT_FALSE(is_lent(liar)) << i;
    }
    Client late(cpg());
    for (int n = 0; n < 100; ++n) {
        ASSERT_TRUE(late.echo(100));
    }
    EXPECT_FALSE(is_lent(late));
}

TEST_F(LendingTest, while_the_clients_thread_is_awake_it_serves_all) {
    Client calm(cpg());
    ASSERT_TRUE(lend(calm));
    std::atomic<bool> done{false};
    std::thread others([&] {
        while (!done) {
            Client busy(cpg());
            EXPECT_TRUE(busy.connected() && burst(busy, 20));
        }
    });
    for (int i = 0; i < 1000; ++i) {
        EXPECT_TRUE(calm.echo(100)) << i;
    }
    done = true;
    others.join();
    EXPECT_TRUE(lend(calm));
}

// Once libqb has been told to read nothing, what the client writes all the same is told of once
// only, too early.
TEST_F(LendingTest, while_the_ring_changes_requests_wait_and_then_come) {
    for (int i = 0; i < 20; ++i) {
        Client client(cpg());  // the same one would be harder to lend each time
        qb_ipcc_fc_enable_max_set(client.handle(), 1);  // as all calls but to send: they wait
        ASSERT_TRUE(lend(client)) << i;
        const std::string before = sleeps();
        daemon_.server().set_ordered_stopped(true);
        ASSERT_TRUE(eventually([&] { return sleeps() != before && asleep(); }));
        const int counted = daemon_.counted;
        ASSERT_GT(client.send(toy::kCount, 100), 0);
        daemon_.server().set_ordered_stopped(false);
        ASSERT_TRUE(eventually([&] { return daemon_.counted == counted + 1; })) << i;
    }
}

TEST(Manners, AreBelievedAfterSomeRequestsAndHarderEachTime) {
    Manners manners;
    const auto ask = [&](int times) {
        for (int i = 0; i < times; ++i) {
            manners.asked(true);
        }
        return manners.one_at_a_time();
    };
    EXPECT_FALSE(ask(7));
    EXPECT_TRUE(ask(1));
    manners.asked(false);
    EXPECT_FALSE(ask(15));
    EXPECT_TRUE(ask(1));
    manners.asked(false);
    EXPECT_FALSE(ask(31));
    EXPECT_TRUE(ask(16 * 32));
    manners.asked(false);
    EXPECT_TRUE(ask(8)) << "it had been worth it";
    manners.bar();
    EXPECT_FALSE(ask(100000));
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
