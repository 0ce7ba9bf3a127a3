// A client that is let in and takes what it can get: nobody else is to notice.
#include <cerrno>
#include <string>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "tests/totem/ipc/toy_daemon.h"

namespace {

using toy::Client;

class Greedy : public ::testing::Test {
  protected:
    static totem::ipc::ServerOptions options() {
        totem::ipc::ServerOptions options;
        options.services = {toy::cpg_service()};
        options.name_suffix = "-greedy" + std::to_string(::getpid());
        return options;
    }
    void SetUp() override {
        ASSERT_TRUE(daemon_.start()) << daemon_.problem;
        daemon_.server().set_ready(true);
    }

    const std::string cpg_ = "cpg" + options().name_suffix;
    toy::Daemon daemon_{options()};
};

// libqb would write three of them full, of any size, while everybody waits.
TEST_F(Greedy, large_buffers_are_refused) {
    constexpr std::size_t kMiB = 1024 * 1024;
    EXPECT_TRUE(Client(cpg_, 4 * kMiB).connected());
    const Client greedy(cpg_, 4 * kMiB + 1);
    EXPECT_FALSE(greedy.connected());
    EXPECT_EQ(greedy.error, EMSGSIZE);
}

// libqb owes a byte for each event that the socket had no room for, and waits for ever when a part
// of them can be sent.
TEST_F(Greedy, events_that_are_not_fetched_hold_up_nobody) {
    constexpr std::uint32_t kEvents = 45'000;
    constexpr int kLong = 20'000;
    Client greedy(cpg_, std::size_t{4} * 1024 * 1024);
    Client good(cpg_);
    ASSERT_TRUE(greedy.connected() && good.connected());
    ASSERT_TRUE(greedy.ask_events(kEvents, 4) && good.echo(100, kLong));
    int fd = -1;
    qb_ipcc_fd_get(greedy.handle(), &fd);
    char byte = 0;
    ASSERT_EQ(::recv(fd, &byte, 1, 0), 1);
    ASSERT_TRUE(greedy.ask_events(1, 4));
    ASSERT_TRUE(good.echo(100, kLong));
    for (std::uint32_t i = 0; i < kEvents; ++i) {
        ASSERT_EQ(greedy.event(4, 5000), i);
    }
}

// Strangers could take the last ones, and then nobody is heard any more.
TEST_F(Greedy, the_last_descriptors_are_not_for_clients) {
    rlimit limit{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
    const int next = ::dup(STDERR_FILENO);
    ::close(next);
    constexpr int kStrangers = 64;
    const rlimit few{static_cast<rlim_t>(next + kStrangers + 16), limit.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &few), 0);
    const Client late(cpg_);
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
    EXPECT_EQ(late.error, EMFILE);
    EXPECT_TRUE(Client(cpg_).connected());
}

}  // namespace
