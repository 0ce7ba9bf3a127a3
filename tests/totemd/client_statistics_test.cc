// stats.ipcs.*: keys that come and go with clients, and what they say.
#include "totemd/report/client_statistics.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace totem::daemon {
namespace {

using group::CmapChange;
using group::CmapEvent;
using group::CmapStore;
using group::CmapValue;
using group::ConnectionId;
using group::ServiceId;

constexpr const char* kClient = "stats.ipcs.service2.77.0x1f.";

ipc::ClientCounters client(std::uint64_t requests, bool gone = false) {
    ipc::ClientCounters counters;
    counters.connection = ConnectionId{31};
    counters.service = ServiceId::kCpg;
    counters.pid = 77;
    counters.process = {'p', 'm', 'x', 'c', 'f', 's'};
    counters.requests = requests;
    counters.gone = gone;
    return counters;
}

class ClientStatisticsTest : public ::testing::Test, public group::CmapTracker {
  protected:
    void on_change(std::uint64_t /*id*/, const CmapChange& change) override {
        if (change.event == CmapEvent::kDelete && change.key.ends_with(".requests")) {
            last_requests = *change.old_value;
        }
        events.push_back(change.event);
    }
    std::optional<std::uint64_t> number(const std::string& name) {
        statistics.fill(map, kClient + name);
        return map.find_u64(kClient + name);
    }

    ClientStatistics statistics;
    CmapStore map;
    std::vector<CmapEvent> events;
    CmapValue last_requests;
};

TEST_F(ClientStatisticsTest, KeysComeAndGoWithTheClient) {
    map.track({"stats.ipcs.service", 15, 1}, *this);
    statistics.on_counters(client(0));
    EXPECT_TRUE(statistics.take_news());
    EXPECT_FALSE(statistics.take_news());
    statistics.fill(map, "");
    EXPECT_EQ(events, std::vector(13, CmapEvent::kAdd));
    EXPECT_EQ(map.find_text(std::string(kClient) + "procname"), "pmxcfs");
    EXPECT_EQ(map.find_u64("stats.ipcs.global.active"), 1U);
    statistics.on_counters(client(4));
    EXPECT_FALSE(statistics.take_news());
    EXPECT_EQ(number("requests"), 4U);
    events.clear();
    statistics.on_counters(client(9, true));
    EXPECT_TRUE(statistics.take_news());
    statistics.fill(map, "");
    EXPECT_EQ(std::ranges::count(events, CmapEvent::kDelete), 13);
    EXPECT_EQ(last_requests, CmapValue::u64(9));
    EXPECT_EQ(map.find_u64("stats.ipcs.global.active"), 0U);
    EXPECT_EQ(map.find_u64("stats.ipcs.global.closed"), 1U);
    EXPECT_EQ(map.size(), 2U);
    map.untrack(*this, 1);
}

TEST_F(ClientStatisticsTest, OneThatNobodyLookedAtLeavesNothing) {
    statistics.on_counters(client(0));
    statistics.on_counters(client(3, true));
    statistics.count_invalid(ConnectionId{31});
    statistics.fill(map, "stats.srp.");
    EXPECT_EQ(map.size(), 0U);
    statistics.fill(map, "stats.");
    EXPECT_EQ(map.size(), 2U);
}

TEST_F(ClientStatisticsTest, ClearingCountsAnew) {
    statistics.on_counters(client(5));
    statistics.count_invalid(ConnectionId{31});
    statistics.count_overload(ConnectionId{31});
    statistics.count_overload(ConnectionId{31});
    EXPECT_EQ(number("invalid_request"), 1U);
    EXPECT_EQ(number("overload"), 2U);
    statistics.clear();
    statistics.on_counters(client(7));
    EXPECT_EQ(number("requests"), 2U);
    EXPECT_EQ(number("invalid_request"), 0U);
    EXPECT_EQ(number("overload"), 0U);
    EXPECT_EQ(map.find_u64("stats.ipcs.global.active"), 1U);
}

}  // namespace
}  // namespace totem::daemon
