// The health of a path: read from the keys of the statistics, and put into words.
#include "totemctl/path_detail.h"

#include <map>
#include <span>

#include <gtest/gtest.h>

namespace {

using Lines = std::vector<std::string>;

class PathDetailTest : public ::testing::Test {
  protected:
    void set_bytes(const std::string& name, cmap_value_types_t type,
                   std::span<const std::byte> bytes) {
        keys["stats.path.node2.link1." + name] = {type, {bytes.begin(), bytes.end()}};
    }
    void set_text(const std::string& name, const std::string& text) {
        set_bytes(name, CMAP_VALUETYPE_STRING,
                  std::as_bytes(std::span(text.c_str(), text.size() + 1)));
    }
    template <typename Number>
    void set_number(const std::string& name, cmap_value_types_t type, Number number) {
        set_bytes(name, type, std::as_bytes(std::span(&number, 1)));
    }
    [[nodiscard]] totemctl::StatsLookup lookup() const {
        return [this](const std::string& key) {
            return keys.contains(key) ? std::optional(keys.at(key)) : std::nullopt;
        };
    }

    std::map<std::string, totemctl::MapValue> keys;
};

TEST_F(PathDetailTest, DaemonWithoutTheKeys) { EXPECT_FALSE(totemctl::read_path(lookup(), 2, 1)); }

TEST_F(PathDetailTest, PeerWithoutHeartbeats) {
    set_text("state", "unknown");
    EXPECT_EQ(path_lines(totemctl::read_path(lookup(), 2, 1).value()),
              Lines{"unknown (no heartbeat yet), not in use"});
}

TEST_F(PathDetailTest, EveryField) {
    set_text("state", "degraded");
    set_text("reason", "from node 2: 30 % of the heartbeats are lost");
    set_number("since_ms", CMAP_VALUETYPE_UINT64, std::uint64_t{1'750'000'007'900});
    set_number("in_use", CMAP_VALUETYPE_UINT8, std::uint8_t{1});
    set_number("recovering", CMAP_VALUETYPE_UINT8, std::uint8_t{1});
    set_number("failures", CMAP_VALUETYPE_UINT32, std::uint32_t{4});
    set_number("latency_us", CMAP_VALUETYPE_UINT64, std::uint64_t{1250});
    set_number("in.loss_percent", CMAP_VALUETYPE_UINT8, std::uint8_t{30});
    set_number("out.loss_percent", CMAP_VALUETYPE_UINT8, std::uint8_t{2});
    set_number("in.mtu", CMAP_VALUETYPE_UINT32, std::uint32_t{1300});
    set_number("out.mtu", CMAP_VALUETYPE_UINT32, std::uint32_t{1400});
    const Lines lines = path_lines(totemctl::read_path(lookup(), 2, 1).value());
    ASSERT_EQ(lines.size(), 2U);
    // The day, hour and minute depend on the time zone.
    EXPECT_EQ(lines[0].substr(0, 24), "degraded since 2025-06-1");
    EXPECT_EQ(lines[0].substr(31),
              ":47, in use, recovering, latency 1.25 ms, loss 30 % in / 2 % out, MTU 1300 in, "
              "MTU 1400 out, failures 4");
    EXPECT_EQ(lines[1], "from node 2: 30 % of the heartbeats are lost");
}

TEST_F(PathDetailTest, PathThatFailsBetweenTwoRequestsIsReadAgain) {
    set_text("state", "up");
    set_number("since_ms", CMAP_VALUETYPE_UINT64, std::uint64_t{1000});
    const totemctl::StatsLookup failing = [this](const std::string& key) {
        if (key.ends_with(".reason")) {
            set_text("state", "down");
            set_text("reason", "to node 2: no heartbeat arrives");
            set_number("since_ms", CMAP_VALUETYPE_UINT64, std::uint64_t{2000});
        }
        return lookup()(key);
    };
    const totemctl::PathDetail path = totemctl::read_path(failing, 2, 1).value();
    EXPECT_EQ(path.state, "down");
    EXPECT_EQ(path.since_ms, 2000U);
}

}  // namespace
