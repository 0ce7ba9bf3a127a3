// What a machine that resumes a snapshot of node 3 makes of the heartbeats of real layers.
#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"
#include "totem/link/rollback_watch.h"

namespace link_test {
namespace {

class Rollback : public ::testing::Test {
  protected:
    Rollback() {
        fabric_.form_ring(true);
        fabric_.settle();
        watch_.configure(fabric_.at(3).config);
    }

    // The machine's clock is `age` behind that of node 3. Returns how often it renews its session.
    int renewals(Duration time, Duration age) {
        int count = 0;
        for (Duration passed{}; passed < time; passed += 10ms) {
            fabric_.sent.clear();
            fabric_.run(10ms);
            for (const Packet& packet : fabric_.sent) {
                const auto heartbeat = totem::link::decode_heartbeat(packet.frame.bytes());
                const bool arrives = heartbeat && packet.to == 3 && packet.from != unheard_;
                count += arrives && watch_.on_heartbeat(fabric_.now() - age, *heartbeat) ? 1 : 0;
            }
        }
        return count;
    }

    Fabric fabric_{3, 1};
    totem::link::RollbackWatch watch_;
    unsigned unheard_ = 0;  // a node whose heartbeats do not reach the machine
};

TEST_F(Rollback, RenewsOnceWithinASecond) {
    fabric_.at(3).running = false;
    fabric_.run(10s);
    EXPECT_EQ(renewals(1s, 10min), 1);
    EXPECT_EQ(renewals(20s, 10min), 0) << "the peers still repeat their echoes";
}

TEST_F(Rollback, AQuickOneWaitsForTheSilenceOfTheOtherSender) {
    fabric_.at(3).running = false;
    EXPECT_EQ(renewals(2500ms, 1s), 0);
    EXPECT_EQ(renewals(1s, 1s), 1) << "although its clock has passed the echo meanwhile";
}

TEST_F(Rollback, AReloadDoesNotHideIt) {
    totem::link::Config reloaded = fabric_.at(3).config;
    reloaded.incarnation += 100;
    watch_.configure(reloaded);
    fabric_.at(3).running = false;
    EXPECT_EQ(renewals(5s, 10min), 1);
}

TEST_F(Rollback, ACloneLeavesARunningOriginalAlone) {
    EXPECT_EQ(renewals(20s, 10min), 0);
    fabric_.run(20s);  // the clone hears nothing
    EXPECT_EQ(renewals(5s, 10min), 0);
    fabric_.at(3).running = false;
    EXPECT_EQ(renewals(2s, 10min), 0) << "a pause of the original";
    fabric_.at(3).running = true;
    EXPECT_EQ(renewals(5s, 10min), 0);
    fabric_.restart(3);
    fabric_.introduce(3);
    EXPECT_EQ(renewals(10s, 10min), 0) << "a restart of the original";
}

TEST_F(Rollback, OnePeerThatHearsTheOriginalKeepsACloneOut) {
    fabric_.delay_of =
        dropping([](const Packet& packet) { return packet.from == 3 && packet.to == 1; });
    fabric_.run(10s);
    unheard_ = 2;
    EXPECT_EQ(renewals(200ms, 10min), 0);
    unheard_ = 0;
    EXPECT_EQ(renewals(10s, 10min), 0);
}

TEST_F(Rollback, ANodeThatIsMerelyUnheardKeepsItsSession) {
    EXPECT_EQ(renewals(5s, 0s), 0);
    fabric_.delay_of = dropping([](const Packet& packet) { return packet.from == 3; });
    EXPECT_EQ(renewals(20s, 0s), 0);
}

}  // namespace
}  // namespace link_test
