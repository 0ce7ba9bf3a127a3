// Who leaves events unread, or announces requests that do not come, is named in the log before
// others have to suffer for it.
#include <algorithm>
#include <mutex>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/ipc/toy_daemon.h"

namespace {

using totem::ipc::LogLevel;
using totem::ipc::ServerOptions;
using toy::Client;
using toy::eventually;

class Watching : public ::testing::Test {
  protected:
    Watching() : suffix_("-watching" + std::to_string(::getpid())) {}

    ServerOptions options() {
        ServerOptions options;
        options.services = {toy::cmap_service(), toy::cpg_service()};
        options.name_suffix = suffix_;
        options.log = [this](LogLevel, std::string_view, const std::string& text) {
            const std::lock_guard lock(mutex_);
            log_.push_back(text);
        };
        return options;
    }
    std::ptrdiff_t count_logged(std::string_view part) {
        const std::lock_guard lock(mutex_);
        return std::ranges::count_if(
            log_, [part](const std::string& line) { return line.find(part) != std::string::npos; });
    }
    bool logged(std::string_view part) { return count_logged(part) > 0; }
    [[nodiscard]] std::string cmap() const { return "cmap" + suffix_; }
    [[nodiscard]] std::string cpg() const { return "cpg" + suffix_; }

    std::string suffix_;
    std::mutex mutex_;
    std::vector<std::string> log_;
};

TEST_F(Watching, a_client_that_stops_reading_is_named_early_and_once_more_when_it_reads) {
    ServerOptions watched = options();
    watched.named_after = std::chrono::seconds(1);  // the good one must get to read in half of it
    toy::Daemon daemon(std::move(watched));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client slow(cpg());
    Client good(cpg());
    ASSERT_TRUE(slow.connected() && good.connected());
    ASSERT_TRUE(good.ask_events(1, 100));
    ASSERT_EQ(good.event(100, 5000), 0);
    ASSERT_TRUE(slow.ask_events(3, 100));  // far less than its own buffer holds
    const std::string name = "ipc_watching_te (pid " + std::to_string(::getpid()) + ") of cpg ";
    EXPECT_TRUE(
        eventually([&] { return logged(name + "does not keep up: 3 events unread, 0 KiB"); }));
    EXPECT_FALSE(logged("has read its events again"));
    for (std::uint32_t i = 0; i < 3; ++i) {
        ASSERT_EQ(slow.event(100, 5000), i);
    }
    EXPECT_TRUE(eventually([&] { return logged(name + "has read its events again"); }));
    EXPECT_EQ(count_logged("does not keep up"), 1);
    EXPECT_TRUE(slow.echo(100));
}

TEST_F(Watching, a_client_that_reads_all_but_the_latest_event_has_caught_up) {
    ServerOptions watched = options();
    watched.named_after = std::chrono::milliseconds(200);
    toy::Daemon daemon(std::move(watched));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client slow(cpg());
    ASSERT_TRUE(slow.connected());
    ASSERT_TRUE(slow.ask_events(10, 100));
    ASSERT_TRUE(eventually([&] { return logged("does not keep up: 10 events unread"); }));
    EXPECT_TRUE(eventually([&] {
        return slow.ask_events(1, 100) && slow.event(100, 5000) >= 0 &&
               logged("has read its events again");
    }));
}

// As corosync-quorumtool while it waits for a name server.
TEST_F(Watching, a_client_that_leaves_news_of_the_state_unread_is_not_named) {
    ServerOptions watched = options();
    watched.named_after = std::chrono::milliseconds(50);
    toy::Daemon daemon(std::move(watched));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client tool(cmap());
    Client slow(cpg());
    ASSERT_TRUE(tool.connected() && slow.connected());
    ASSERT_TRUE(tool.ask_events(1, 100));
    ASSERT_TRUE(slow.ask_events(1, 100));
    ASSERT_TRUE(eventually([&] { return logged("of cpg does not keep up"); }));
    ASSERT_EQ(slow.event(100, 5000), 0);
    ASSERT_TRUE(eventually([&] { return logged("of cpg has read its events again"); }));
    EXPECT_FALSE(logged("of cmap"));
}

TEST_F(Watching, a_client_with_much_unread_is_named_at_once) {
    ServerOptions watched = options();
    watched.named_after = std::chrono::hours(1);
    watched.named_bytes = 100'000;
    toy::Daemon daemon(std::move(watched));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client slow(cpg());
    ASSERT_TRUE(slow.connected());
    ASSERT_TRUE(slow.ask_events(3000, 1000));
    EXPECT_TRUE(eventually([&] { return logged("of cpg does not keep up: "); }));
}

// It would keep the daemon busy, or make it wait for each.
TEST_F(Watching, a_client_that_announces_requests_and_sends_none_is_named_and_given_up) {
    toy::Daemon daemon(options());
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client liar(cmap());
    Client good(cmap());
    ASSERT_TRUE(liar.connected() && good.connected() && liar.echo(100));
    int fd = -1;
    qb_ipcc_fd_get(liar.handle(), &fd);
    const std::string bytes(100, '\0');
    ASSERT_EQ(::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), 100);
    EXPECT_TRUE(eventually([&] { return daemon.closed == 1; }));
    EXPECT_TRUE(logged("of cmap announces requests that do not come: disconnected"));
    EXPECT_TRUE(good.echo(100));
}

}  // namespace
