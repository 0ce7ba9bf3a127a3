// The checker of status values accepts a correct history, and reports each way of breaking S16.
#include <array>
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/status_values.h"

namespace sim {
namespace {

// Node 1 has set a value twice, and node 2 has the newer one.
class StatusHistory : public ::testing::Test {
  protected:
    StatusHistory() {
        send(0, StatusEvent::Kind::kStarted);
        send(1, StatusEvent::Kind::kStarted);
        send(0, StatusEvent::Kind::kValueSet, "old");
        send(0, StatusEvent::Kind::kValueSet, "new");
        copy("new");
    }
    void send(std::uint32_t node, StatusEvent::Kind kind, const std::string& data = {}) {
        checker.on(StatusEvent{{Instant{}, node, 1}, kind, &stores.at(node), "key", data});
    }
    void copy(const std::string& data) {
        stores[1].values.receive(id_of(0), {"key", data});
        send(1, StatusEvent::Kind::kStepped);
    }
    std::string verdict(NodeMask members = all_nodes(2)) {
        checker.on(Settled{{Instant{std::chrono::seconds{9}}, 0, 1}, members, true});
        return findings.first() ? findings.first()->evidence : "";
    }

    std::array<cfs::StatusStore, 2> stores;
    Findings findings;
    StatusValues checker{findings, 2};
};

TEST_F(StatusHistory, IsCorrect) { EXPECT_EQ(verdict(), ""); }

TEST_F(StatusHistory, AValueGoesBack) {
    copy("old");
    copy("new");
    EXPECT_NE(verdict().find("older than the copy before"), std::string::npos);
}

TEST_F(StatusHistory, AValueNeverArrives) {
    send(0, StatusEvent::Kind::kValueSet, "newer");
    EXPECT_EQ(verdict(), "key of node 1 is \"new\" long after the heal, not \"newer\"");
}

TEST_F(StatusHistory, AValueMayStayWhileItsNodeIsAway) { EXPECT_EQ(verdict(mask_of(1)), ""); }

TEST_F(StatusHistory, AValueOutlivesTheRestartOfItsNode) {
    send(0, StatusEvent::Kind::kGone);
    send(0, StatusEvent::Kind::kStarted);
    EXPECT_EQ(verdict(), "");
}

TEST_F(StatusHistory, AValueIsLostInTheRestartOfItsNode) {
    send(0, StatusEvent::Kind::kGone);
    send(0, StatusEvent::Kind::kStarted);
    copy("");
    EXPECT_NE(verdict().find("is nothing, which was never set"), std::string::npos);
}

TEST_F(StatusHistory, AValueOutlivesItsRemovalAfterARestart) {
    send(0, StatusEvent::Kind::kGone);
    send(0, StatusEvent::Kind::kStarted);
    send(0, StatusEvent::Kind::kValueSet, "");
    EXPECT_EQ(verdict(), "key of node 1 is \"new\" long after the heal, not nothing");
}

TEST_F(StatusHistory, AMetricNeverArrives) {
    send(0, StatusEvent::Kind::kMetricSet, "1:2");
    EXPECT_EQ(verdict(), "it lacks the newest sample of key of node 1");
}

TEST_F(StatusHistory, ALogEntryIsLost) {
    stores[0].log.add({.text = "entry"}, 0);
    send(0, StatusEvent::Kind::kLogged, "entry");
    EXPECT_EQ(verdict(), "it lacks the log entry \"entry\" of node 1");
}

TEST_F(StatusHistory, ALogEntryIsNotTheNewest) {
    stores[0].log.add({.text = "entry"}, 0);
    stores[0].log.add({.text = "cause"}, 0);
    send(0, StatusEvent::Kind::kLogged, "entry");
    EXPECT_EQ(verdict(), "a new log entry is not the newest of its node");
}

TEST_F(StatusHistory, LogsDiffer) {
    stores[0].log.add({}, 0);
    EXPECT_NE(verdict().find("log differs"), std::string::npos);
}

}  // namespace
}  // namespace sim
