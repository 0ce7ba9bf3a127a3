// When a StatusMember sends, against the real cpg service.
#include "cfs/core/status/status_member.h"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "tests/totem/client/daemons.h"

namespace cfs::status_member_test {
namespace {

using namespace std::chrono_literals;

class Node : public client_test::Doors {
  public:
    Node(client_test::Ring& ring, std::uint32_t id) : Doors(ring, id) {}

    void step(const totem::client::Input& input) override {
        const StatusEffects effects = member_.step(now, input);
        wake_at = effects.wake_at;
        perform(effects.actions);
    }

    totem::Instant now{1000s};
    std::optional<totem::Instant> wake_at;
    StatusStore store;

  private:
    StatusMember member_{{.pid = 1}, store};
};

class SampleSpacing : public ::testing::Test {
  protected:
    void SetUp() override {
        ring.form(ring.all);
        sender.step(totem::client::Open{});
        receiver.step(totem::client::Open{});
        settle();
    }
    void settle() {
        while (sender.run() || receiver.run() || ring.settle(ring.all)) {
        }
    }
    void set(const std::string& key, const std::string& data) {
        ASSERT_EQ(sender.store.set(sender.now, key, data), Errno::kOk);
        sender.step(totem::client::Wake{});
        settle();
    }
    std::size_t arrived() { return receiver.store.metrics.take_new().size(); }

    client_test::Ring ring{2};
    Node sender{ring, 1};
    Node receiver{ring, 2};
};

TEST_F(SampleSpacing, SamplesGatherAfterTheFirstAndValuesDoNot) {
    const totem::Instant start = sender.now;
    set("rrd/vm/100", "1");
    EXPECT_EQ(arrived(), 1U);
    sender.now += 49ms;
    set("rrd/vm/101", "1");
    set("rrd/vm/102", "1");
    set("tasklist", "now");
    EXPECT_EQ(receiver.store.values.others().at(NodeId{1}).get("tasklist"), "now");
    EXPECT_EQ(arrived(), 0U);
    ASSERT_EQ(sender.wake_at, start + 50ms);
    sender.now = start + 50ms;
    sender.step(totem::client::Wake{});
    settle();
    EXPECT_EQ(arrived(), 2U);
}

TEST_F(SampleSpacing, AFullMessageIsFollowedAtOnce) {
    for (int guest = 100; guest < 199; ++guest) {
        ASSERT_EQ(
            sender.store.set(sender.now, "rrd/vm/" + std::to_string(guest), std::string(1000, '1')),
            Errno::kOk);
    }
    set("rrd/vm/199", "1");
    EXPECT_EQ(arrived(), 100U);
}

}  // namespace
}  // namespace cfs::status_member_test
