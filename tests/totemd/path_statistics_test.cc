// stats.path.*: the keys of each state, and what a tracker sees when paths change or go.
#include "totemd/report/path_statistics.h"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace totem::daemon {
namespace {

using link::Fault;
using link::PathState;
using link::PathStatus;
using std::chrono::microseconds;
using std::chrono::seconds;
using Keys = std::vector<std::string>;

PathStatus healthy_path(std::uint32_t peer, std::uint8_t network) {
    PathStatus path;
    path.peer = NodeId{peer};
    path.link = LinkId{network};
    path.state = PathState::kUp;
    path.since = Instant(seconds(40));
    path.round_trip = microseconds(250);
    path.in_use = true;
    return path;
}

class PathStatisticsTest : public ::testing::Test, public group::CmapTracker {
  protected:
    void on_change(std::uint64_t /*id*/, const group::CmapChange& change) override {
        changed.emplace_back(change.key);
    }
    void fill(const std::vector<PathStatus>& paths, std::string_view about = {}) {
        statistics.fill(map, about, paths, clocks);
    }
    [[nodiscard]] Keys keys_below(const std::string& prefix) const {
        Keys keys;
        std::optional<std::string> at;
        while (const auto item = map.next(prefix, at)) {
            at = item->key;
            keys.push_back(at->substr(prefix.size()));
        }
        return keys;
    }

    PathStatistics::Now clocks{Instant(seconds(100)),
                               std::chrono::system_clock::time_point(seconds(5000))};
    PathStatistics statistics;
    group::CmapStore map;
    Keys changed;
};

TEST_F(PathStatisticsTest, HealthyPath) {
    fill({healthy_path(2, 1)});
    EXPECT_EQ(keys_below("stats.path.node2.link1."),
              (Keys{"failures", "in.fault", "in.loss_percent", "in_use", "latency_us", "out.fault",
                    "out.loss_percent", "recovering", "since_ms", "state"}));
    EXPECT_EQ(map.find_text("stats.path.node2.link1.state"), "up");
    EXPECT_EQ(map.find_text("stats.path.node2.link1.in.fault"), "none");
    EXPECT_EQ(map.find_u64("stats.path.node2.link1.since_ms"), 4'940'000U);
    EXPECT_EQ(map.find_u64("stats.path.node2.link1.latency_us"), 250U);
    EXPECT_EQ(map.find_u8("stats.path.node2.link1.in_use"), 1U);
}

TEST_F(PathStatisticsTest, APathThatHasStoppedLosingShowsNoPercentage) {
    PathStatus path = healthy_path(2, 0);
    path.state = PathState::kDegraded;
    path.in = {Fault::kLossy, 0, 0};
    fill({path});
    EXPECT_EQ(map.find_text("stats.path.node2.link0.reason"),
              "from node 2: heartbeats were lost a short while ago");
}

TEST_F(PathStatisticsTest, FaultsShowTheirDirectionUntilThePathHeals) {
    PathStatus path = healthy_path(2, 0);
    path.state = PathState::kDegraded;
    path.in = {Fault::kLossy, 30, 0};
    path.out = {Fault::kSmallMtu, 0, 1400};
    path.recovering = true;
    path.failures = 3;
    fill({path});
    EXPECT_EQ(map.find_text("stats.path.node2.link0.reason"),
              "from node 2: 30 % of the heartbeats are lost; to node 2: its MTU is 1400, less "
              "than netmtu, so larger frames are sent in fragments");
    EXPECT_EQ(map.find_text("stats.path.node2.link0.in.fault"), "lossy");
    EXPECT_EQ(map.find_u8("stats.path.node2.link0.in.loss_percent"), 30U);
    EXPECT_EQ(map.find_text("stats.path.node2.link0.out.fault"), "small_mtu");
    EXPECT_EQ(map.find_u32("stats.path.node2.link0.out.mtu"), 1400U);
    EXPECT_EQ(map.find_u8("stats.path.node2.link0.recovering"), 1U);
    EXPECT_EQ(map.find_u32("stats.path.node2.link0.failures"), 3U);
    fill({healthy_path(2, 0)});
    EXPECT_EQ(map.find("stats.path.node2.link0.reason"), nullptr);
    EXPECT_EQ(map.find("stats.path.node2.link0.out.mtu"), nullptr);
}

TEST_F(PathStatisticsTest, UnknownPathHasNoMeasurements) {
    PathStatus path;
    path.peer = NodeId{3};
    fill({path});
    EXPECT_EQ(keys_below("stats.path.node3.link0."),
              (Keys{"failures", "in_use", "recovering", "state"}));
    EXPECT_EQ(map.find_text("stats.path.node3.link0.state"), "unknown");
}

TEST_F(PathStatisticsTest, KeysOfRemovedPathsVanish) {
    fill({healthy_path(2, 0), healthy_path(2, 1), healthy_path(20, 0)});
    fill({healthy_path(20, 0)}, "stats.path.node2.link1.state");
    EXPECT_EQ(keys_below("stats.path.node2."), Keys{});
    EXPECT_EQ(map.find_text("stats.path.node20.link0.state"), "up");
}

TEST_F(PathStatisticsTest, TrackerSeesChangesButNoClockDrift) {
    PathStatus path = healthy_path(2, 0);
    fill({path});
    map.track({"stats.path.", group::kCmapTrackAll, 1}, *this);
    clocks.steady += seconds(10);
    clocks.wall += seconds(11);
    fill({path});
    EXPECT_EQ(changed, Keys{});
    path.state = PathState::kDown;
    path.in.fault = Fault::kDead;
    path.since = clocks.steady;
    fill({path});
    EXPECT_EQ(changed, (Keys{"stats.path.node2.link0.state", "stats.path.node2.link0.since_ms",
                             "stats.path.node2.link0.reason", "stats.path.node2.link0.in.fault"}));
    EXPECT_EQ(map.find_u64("stats.path.node2.link0.since_ms"), 5'011'000U);
    map.untrack(*this, 1);
}

}  // namespace
}  // namespace totem::daemon
