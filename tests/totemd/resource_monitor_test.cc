// resources.system.*: looked at while there is a limit, and failed above it.
#include "totemd/report/resource_monitor.h"

#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace totem::daemon {
namespace {

using group::CmapStore;
using group::CmapValue;
using std::chrono::seconds;

constexpr const char* kMemory =
    "MemTotal:        1000 kB\nMemFree:          100 kB\nMemAvailable:     600 kB\n"
    "SwapCached:         0 kB\nSwapTotal:       1000 kB\nSwapFree:        1000 kB\n";

class ResourceMonitorTest : public ::testing::Test {
  protected:
    ResourceMonitorTest()
        : monitor(
              map, [this](const std::string& path) { return ++reads, files[path]; },
              [this](const std::string& text) { said.push_back(text); }) {}
    std::string state(const std::string& resource) {
        return std::string(map.find_text("resources.system." + resource + ".state").value_or("-"));
    }
    void look_after(seconds time) {
        now += time;
        monitor.look(now);
    }

    CmapStore map;
    std::map<std::string, std::string> files{{"/proc/meminfo", kMemory},
                                             {"/proc/loadavg", "0.10 0.20 0.35 2/345 6789\n"}};
    int reads = 0;
    std::vector<std::string> said;
    ResourceMonitor::Time now{seconds(1000)};
    ResourceMonitor monitor;
};

TEST_F(ResourceMonitorTest, ReadsNothingWithoutALimit) {
    look_after(seconds(10));
    EXPECT_EQ(reads, 0);
    EXPECT_EQ(state("memory_used"), "stopped");
    EXPECT_EQ(state("load_15min"), "stopped");
    EXPECT_EQ(map.find_u64("resources.system.load_15min.poll_period"), 3000U);
    EXPECT_EQ(map.size(), 8U);
}

TEST_F(ResourceMonitorTest, FailsAboveTheLimitUntilThatIsChanged) {
    map.set_internal("resources.system.memory_used.max", CmapValue::text("25"));
    look_after(seconds(1));
    EXPECT_EQ(state("memory_used"), "running");
    EXPECT_EQ(*map.find("resources.system.memory_used.current"), CmapValue::u32(20));
    EXPECT_EQ(map.find_u64("resources.system.memory_used.last_updated"), 1001'000'000'000U);
    files["/proc/meminfo"].replace(files["/proc/meminfo"].find("600"), 3, "200");
    look_after(seconds(1));  // not due yet
    EXPECT_EQ(state("memory_used"), "running");
    look_after(seconds(2));
    EXPECT_EQ(state("memory_used"), "failed");
    EXPECT_EQ(said, std::vector<std::string>{
                        "resources.system.memory_used is 40.00, more than the limit of 25"});
    files["/proc/meminfo"] = kMemory;
    look_after(seconds(3));
    EXPECT_EQ(state("memory_used"), "failed");
    EXPECT_EQ(said.size(), 1U);
    map.set_internal("resources.system.memory_used.max", CmapValue::text("50"));
    look_after(seconds(1));
    EXPECT_EQ(state("memory_used"), "running");
    map.erase_internal("resources.system.memory_used.max");
    look_after(seconds(1));
    EXPECT_EQ(state("memory_used"), "stopped");
}

TEST_F(ResourceMonitorTest, Load) {
    map.set_internal("resources.system.load_15min.max", CmapValue::text("0.3"));
    look_after(seconds(1));
    EXPECT_EQ(*map.find("resources.system.load_15min.current"), CmapValue::f64(0.35));
    EXPECT_EQ(state("load_15min"), "failed");
}

TEST_F(ResourceMonitorTest, WhatCannotBeReadChangesNothing) {
    map.set_internal("resources.system.load_15min.max", CmapValue::text("5"));
    files["/proc/loadavg"] = "";
    look_after(seconds(1));
    EXPECT_EQ(map.find_u64("resources.system.load_15min.last_updated"), 0U);
    EXPECT_FALSE(memory_used("MemTotal: 0 kB\nMemAvailable: 0 kB\n"));
    EXPECT_FALSE(memory_used("nothing"));
    EXPECT_FALSE(load_15min("0.1"));
    EXPECT_FALSE(load_15min(" "));
}

}  // namespace
}  // namespace totem::daemon
