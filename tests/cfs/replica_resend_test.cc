// Operations that are slow to come back. A copy would queue behind them and delay every node.
#include "tests/cfs/running_cluster.h"

namespace cfs::testing {
namespace {

class ReplicaResend : public ::testing::Test {
  protected:
    // Submits a part of a large write on node 1, and keeps its message from the ring.
    std::uint64_t submit_held() {
        const std::vector<std::byte> data(std::size_t{64} * 1024);
        const auto ticket = cluster.submit(1, Chunk{1, sequence++, {{0, data}}});
        held.push_back(cluster.node(1).outbox.at(0));
        cluster.node(1).outbox.clear();
        return ticket;
    }

    RunningCluster cluster;
    std::uint32_t sequence = 0;
    std::vector<std::vector<std::byte>> held;
};

TEST_F(ReplicaResend, ASlowLineGetsNoCopies) {
    const std::vector tickets{submit_held(), submit_held(), submit_held()};
    for (std::size_t i = 0; i < tickets.size(); ++i) {
        const std::size_t before = cluster.multicasts;
        cluster.run(milliseconds{3000});
        EXPECT_EQ(cluster.multicasts, before);
        cluster.node(1).outbox.push_back(held[i]);
        cluster.run(milliseconds{100});
        EXPECT_TRUE(cluster.done(tickets[i]));
    }
}

TEST_F(ReplicaResend, ARingThatStandsStillGetsFewCopies) {
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.node(id).deaf = true;
    }
    const std::size_t before = cluster.multicasts;
    const auto ticket = cluster.make(1, "a");
    cluster.run(milliseconds{9000});
    EXPECT_EQ(cluster.multicasts - before, 4U);  // at once, and after 1, 3 and 7 s
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.node(id).deaf = false;
    }
    cluster.run(milliseconds{100});
    EXPECT_TRUE(cluster.done(ticket));
}

TEST_F(ReplicaResend, ALostOneIsResentWhileLaterOnesArrive) {
    const auto ticket = submit_held();
    for (int i = 0; i < 6; ++i) {
        cluster.make(1, "later" + std::to_string(i));
        cluster.run(milliseconds{1000});
    }
    EXPECT_TRUE(cluster.done(ticket));
}

}  // namespace
}  // namespace cfs::testing
