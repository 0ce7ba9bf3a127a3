// What a link counts is told once it grows, and not more than once a minute.
#include "totemd/report/link_watch.h"

#include <cerrno>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "totem/net/networks.h"

namespace {

using totem::daemon::LinkWatch;
using totem::net::LinkStats;

class LinkWatchTest : public ::testing::Test {
  protected:
    [[nodiscard]] std::vector<std::string> look(const LinkStats& stats) {
        said_.clear();
        now_ += std::chrono::seconds(2);
        watch_.look(now_, stats);
        return said_;
    }

    boost::asio::io_context io_;
    totem::FramePool pool_;
    totem::net::ReadySet ready_{io_};
    totem::net::Networks link_{io_, ready_, pool_};
    std::vector<std::string> said_;
    LinkWatch watch_{io_, link_, [this](const std::string& text) { said_.push_back(text); }};
    std::chrono::steady_clock::time_point now_ = std::chrono::steady_clock::now();
};

TEST_F(LinkWatchTest, TellsOfFramesForWhichThereWasNoRoom) {
    LinkStats stats;
    EXPECT_TRUE(look(stats).empty());
    stats.send_full = 7;
    const std::vector<std::string> said = look(stats);
    ASSERT_EQ(said.size(), 1U);
    EXPECT_NE(said[0].find("no room (7 so far)"), std::string::npos) << said[0];
    EXPECT_TRUE(look(stats).empty());
}

TEST_F(LinkWatchTest, TellsOnceThatOffloadIsRefused) {
    LinkStats stats;
    stats.count_refusal(0);
    EXPECT_TRUE(look(stats).empty());
    stats.count_refusal(EIO);
    const std::vector<std::string> said = look(stats);
    ASSERT_EQ(said.size(), 1U);
    EXPECT_TRUE(said[0].starts_with("UDP offload is refused: Input/output error")) << said[0];
    stats.count_refusal(EINVAL);
    now_ += std::chrono::hours(1);
    EXPECT_TRUE(look(stats).empty());
}

TEST_F(LinkWatchTest, TellsWhyMulticastCannotBeSetUp) {
    LinkStats stats;
    stats.multicast_error = ENOBUFS;
    EXPECT_EQ(look(stats), std::vector<std::string>{
                               "Multicast cannot be set up on the network interface: No buffer "
                               "space available (105)"});
    EXPECT_TRUE(look(stats).empty()) << "within the minute";
    now_ += std::chrono::minutes(1);
    EXPECT_EQ(look(stats).size(), 1U) << "it still cannot";
}

}  // namespace
