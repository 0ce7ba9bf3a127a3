// One node's switch port drops large frames in both directions, while tokens and joins pass.
#include <algorithm>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/mini_ring.h"

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using totem::NodeId;
using totem::testing::Flight;
using totem::testing::MiniRing;
using totem::testing::Record;

constexpr std::size_t kMtu = 1000;
constexpr milliseconds kToken{200};
constexpr milliseconds kConsensus{240};

MiniRing::Options fast_timers() {
    MiniRing::Options options;
    options.latency = milliseconds(1);
    options.config.token = kToken;
    options.config.token_retransmit = milliseconds(50);
    options.config.hold = milliseconds(30);
    options.config.merge = milliseconds(20);
    options.config.consensus = kConsensus;
    options.config.fail_recv_const = 10;
    return options;
}

struct Cluster {
    Cluster(std::uint32_t count, std::uint32_t small_node) : small(small_node) {
        for (std::uint32_t id = 1; id <= count; ++id) {
            all.push_back(id);
            if (id != small) {
                healthy.push_back(id);
            }
        }
        ring.start_all(count);
        EXPECT_TRUE(ring.form(all));
        ring.forget_histories();
        ring.drop = [this](const Flight& flight) {
            const bool port = flight.from == NodeId{small} || flight.to == NodeId{small};
            return port && flight.bytes.size() > kMtu;
        };
    }

    // Like a service that sends its state to every new member, `senders` send a large message on
    // each ring of all nodes.
    void send_state(const std::vector<std::uint32_t>& senders) {
        if (!ring.formed(all) || ring.node(small).ring() == loaded) {
            return;
        }
        loaded = ring.node(small).ring();
        for (const std::uint32_t id : senders) {
            ring.submit(id, std::string(kMtu, 'x'));
        }
    }

    // Meanwhile a healthy node sends a small message every 10 ms.
    void run(const std::vector<std::uint32_t>& senders, milliseconds time) {
        for (milliseconds passed{}; passed < time; passed += milliseconds(10)) {
            send_state(senders);
            ring.submit(healthy.front(), "small");
            ++submitted;
            ring.run_for(milliseconds(10));
        }
    }

    // How many rings `id` has installed. Each must have had all healthy nodes.
    std::size_t rings_with_all_healthy(std::uint32_t id) {
        const auto is_healthy = [this](NodeId node) { return node != NodeId{small}; };
        std::size_t rings = 0;
        for (const Record& record : ring.records(id)) {
            if (record.kind != Record::Kind::kRegular) {
                continue;
            }
            ++rings;
            EXPECT_EQ(std::ranges::count_if(record.members, is_healthy), std::ssize(healthy))
                << "node " << id << ": " << to_text(record);
        }
        return rings;
    }

    // The healthy nodes stay together, back off from the other one, and deliver all that they sent.
    void expect_majority_undisturbed(const std::vector<std::uint32_t>& senders) {
        run(senders, 50 * kConsensus);
        ASSERT_TRUE(ring.form(healthy, 2 * kToken));
        ring.run_for(milliseconds(100));
        const std::string small_message = std::to_string(healthy.front()) + ":small";
        for (const std::uint32_t id : healthy) {
            // Pauses of 1, 3, 7, 15 and 15 consensus timeouts, with two rings between each pair.
            EXPECT_LE(rings_with_all_healthy(id), 11U) << "node " << id;
            EXPECT_EQ(std::ranges::count(ring.messages(id), small_message), submitted);
        }
    }

    MiniRing ring{fast_timers()};
    std::uint32_t small;
    std::vector<std::uint32_t> all;
    std::vector<std::uint32_t> healthy;
    totem::RingId loaded;
    std::ptrdiff_t submitted = 0;
};

// The number of nodes, and the one with the small MTU.
using Position = std::tuple<std::uint32_t, std::uint32_t>;

class SmallMtu : public ::testing::TestWithParam<Position> {
  protected:
    Cluster cluster_{std::get<0>(GetParam()), std::get<1>(GetParam())};
};

TEST_P(SmallMtu, AHealthyNodeSendsLargeFrames) {
    cluster_.expect_majority_undisturbed({cluster_.healthy.back()});
}

TEST_P(SmallMtu, TheNodeItselfSendsLargeFrames) {
    cluster_.expect_majority_undisturbed({cluster_.small});
}

TEST_P(SmallMtu, AllNodesSendLargeFrames) { cluster_.expect_majority_undisturbed(cluster_.all); }

TEST_P(SmallMtu, TheSenderDoesNotNotice) {
    totem::RingConfig patient = fast_timers().config;
    patient.fail_recv_const = 1'000'000;
    cluster_.ring.input(cluster_.small, totem::Reconfigure{.config = patient});
    cluster_.expect_majority_undisturbed({cluster_.small});
}

TEST_P(SmallMtu, TheFaultFirstShowsInRecovery) {
    cluster_.ring.submit(cluster_.small, std::string(kMtu, 'x'));
    cluster_.ring.run_for(milliseconds(50));
    cluster_.ring.input(cluster_.healthy.front(), totem::ForceGather{});
    cluster_.expect_majority_undisturbed({cluster_.small});
}

TEST_P(SmallMtu, TheNodeReturnsAfterTheRepair) {
    cluster_.run(cluster_.all, 40 * kConsensus);
    ASSERT_TRUE(cluster_.ring.form(cluster_.healthy, 2 * kToken));
    cluster_.ring.drop = nullptr;
    EXPECT_TRUE(cluster_.ring.form(cluster_.all, 16 * kConsensus));
}

INSTANTIATE_TEST_SUITE_P(EachPosition, SmallMtu,
                         ::testing::Values(Position{3, 1}, Position{3, 2}, Position{3, 3},
                                           Position{5, 1}, Position{5, 2}, Position{5, 3},
                                           Position{5, 4}, Position{5, 5}));

TEST(SmallMtuBackOff, StartsAgainAfterALongTimeWithoutFaults) {
    Cluster cluster(3, 3);
    cluster.run({1}, 40 * kConsensus);
    const auto fault = std::exchange(cluster.ring.drop, nullptr);
    ASSERT_TRUE(cluster.ring.form(cluster.all));
    cluster.ring.run_for(40 * kConsensus);
    cluster.ring.drop = fault;
    cluster.ring.submit(1, std::string(kMtu, 'x'));
    ASSERT_TRUE(cluster.ring.form(cluster.healthy));
    EXPECT_FALSE(cluster.ring.form(cluster.all, kConsensus / 2));
    EXPECT_TRUE(cluster.ring.form(cluster.all, 2 * kConsensus));
}

// corosync names itself in its fail set before any other member has noticed.
TEST(SmallMtuBackOff, AppliesToANodeThatExcludesItself) {
    Cluster cluster(3, 3);
    MiniRing& ring = cluster.ring;
    for (int round = 0; round < 2; ++round) {
        ASSERT_TRUE(ring.form(cluster.all));
        ring.submit(1, std::string(kMtu, 'x'));
        ring.run_for(milliseconds(50));
        totem::Join join;
        join.from = join.system_from = NodeId{3};
        join.ring_seq = ring.node(3).ring().seq;
        for (const std::uint32_t id : cluster.all) {
            join.proc.insert(NodeId{id});
        }
        join.failed.insert(NodeId{3});
        for (const std::uint32_t id : cluster.healthy) {
            ring.receive(id, encode(ring.pool(id), join).bytes());
        }
        ASSERT_TRUE(ring.form(cluster.healthy));
    }
    EXPECT_FALSE(ring.form(cluster.all, 3 * kConsensus - milliseconds(20)));
    EXPECT_TRUE(ring.form(cluster.all, seconds(1)));
}

}  // namespace
