// What a client in pmxcfs's process group sees while the lease has run out.
#include "votequorum/api/pmxcfs_pause.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

#include "tests/totem/client/daemons.h"
#include "totem/core/pmxcfs_groups.h"

namespace client_test {
namespace {

class Paused : public ::testing::Test {
  public:
    Paused() {
        ring.form(ring.all);
        pmxcfs.step(totem::client::Open{});
        settle();
        grant_until({});
    }

    void settle() {
        while (pmxcfs.run() || ring.settle(ring.all)) {
        }
    }
    void grant_until(totem::Instant end) {
        const std::array<totem::link::Grant, 2> grants{{{NodeId{1}, end}, {NodeId{2}, end}}};
        node.votes.on_grants(grants, node.out);
        settle();
    }
    void write(const std::string& text) {
        pmxcfs.send(++writes, text);
        settle();
    }
    void leave_and_rejoin() {
        ring.form({NodeId{1}, NodeId{2}});
        ring.form(ring.all);
        grant_until(totem::Instant::max());
    }
    void wake() {
        node.out.time = std::exchange(node.out.wake, std::nullopt).value();
        node.quorum.on_wake(node.out);
        settle();
    }
    [[nodiscard]] bool quorate() {
        for (const auto& change : pmxcfs.take<totem::client::QuorumChanged>()) {
            told = change.notification.quorate;
        }
        return told;
    }

    Ring ring{3};
    Daemon& node = ring.at(3);
    votequorum::PmxcfsPause pause{node.cpg, node.cpg_door.withheld(), node.quorum,
                                  node.quorum_door};
    Host pmxcfs{ring, 3, {.group = std::string(totem::kPmxcfsGroup), .pid = 1}};
    std::uint64_t writes = 0;
    bool told = false;
};

TEST_F(Paused, WritesWaitUntilTheLeaseReturns) {
    write("a");
    write("b");
    wake();
    EXPECT_FALSE(node.quorum.view().quorate);
    EXPECT_TRUE(quorate());
    EXPECT_TRUE(pmxcfs.delivered.empty());
    grant_until(totem::Instant::max());
    EXPECT_TRUE(quorate());
    EXPECT_EQ(pmxcfs.delivered, (std::vector<std::string>{"a", "b"}));
}

TEST_F(Paused, ALateWriteReturnsWithoutQuorumEvenIfTheNodeRejoinsAtOnce) {
    write("late");
    leave_and_rejoin();
    EXPECT_TRUE(node.quorum.view().quorate);
    EXPECT_FALSE(quorate());
    EXPECT_TRUE(pmxcfs.delivered.empty());
    wake();
    EXPECT_FALSE(quorate());
    EXPECT_EQ(pmxcfs.delivered.size(), 1U);
    wake();
    EXPECT_TRUE(quorate());
}

TEST_F(Paused, WithoutALateWriteQuorumReturnsAtOnce) {
    leave_and_rejoin();
    EXPECT_TRUE(quorate());
    write("new");
    EXPECT_EQ(pmxcfs.delivered.size(), 1U);
}

TEST_F(Paused, TooManyMessagesEndItsQuorum) {
    const std::string piece(100'000, 'x');
    while (writes * piece.size() <= votequorum::PmxcfsPause::kBytesMax) {
        write(piece);
    }
    wake();
    EXPECT_FALSE(quorate());
    wake();
    EXPECT_EQ(pmxcfs.delivered.size(), writes);
}

}  // namespace
}  // namespace client_test
