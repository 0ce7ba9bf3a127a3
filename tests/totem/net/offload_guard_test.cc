// Which patterns of retransmissions end UDP offload.
#include "totem/net/offload_guard.h"

#include <functional>

#include <gtest/gtest.h>

#include "totem/core/codec.h"

namespace {

class Guard : public ::testing::Test {
  protected:
    void queue(totem::Seq number, std::size_t size) {
        const totem::NodeId self{1};
        totem::Datagram frame{.body = pool.allocate(size)};
        totem::encode_data_header(
            {.from = self, .system_from = self, .seq = number, .ring = {self, 4}},
            frame.body.writable().first<totem::kDataHeaderBytes>());
        guard.on_queued(frame);
    }
    // Sends bursts of four messages, and retransmits the first `lost()` of each to two peers.
    void send(int bursts, const std::function<unsigned(int burst)>& lost) {
        for (int burst = 0; burst < bursts; ++burst, seq = seq + 4) {
            const unsigned count = lost(burst);
            for (unsigned i = 0; i < 4; ++i) {
                queue(seq + i, 100);
            }
            guard.on_flush();
            for (unsigned copy = 0; copy < 2 * count; ++copy) {
                guard.on_queued({.body = {}, .retransmits = seq + copy / 2});
            }
        }
    }

    totem::FramePool pool;
    totem::net::OffloadGuard guard;
    totem::Seq seq{0xFFFFFFFA};
};

TEST_F(Guard, LossOnlyWithOffloadEndsItUntilTheOptionChanges) {
    int losses = 0;
    send(1000, [&](int) {
        losses += guard.offloads() ? 1 : 0;
        return guard.offloads() ? 4 : 0;
    });
    EXPECT_EQ(losses, 12);
    guard.enable(true);
    EXPECT_TRUE(guard.gave_up());
    guard.enable(false);
    EXPECT_FALSE(guard.gave_up() || guard.offloads());
    guard.enable(true);
    EXPECT_TRUE(guard.offloads());
}

// knet splits a large message into fragments, which are then offloaded together.
TEST_F(Guard, LargeMessagesThatAreLostOnlyWithOffloadEndItToo) {
    for (int time = 0; time < 1000; ++time, seq = seq + 1) {
        const bool lost = guard.offloads();
        queue(seq, 4000);
        guard.on_flush();
        if (lost) {
            guard.on_queued({.body = {}, .retransmits = seq});
        }
    }
    EXPECT_TRUE(guard.gave_up());
}

TEST_F(Guard, SteadyLossIsTheNetworks) {
    send(1000, [](int burst) { return burst % 3 == 0 ? 4 : 0; });
    send(70, [](int) { return 0; });
    EXPECT_TRUE(guard.offloads());
}

TEST_F(Guard, RepeatedShortOutagesAreTheNetworks) {
    send(2000, [](int burst) { return burst % 200 < 4 ? 4 : 0; });
    EXPECT_TRUE(guard.offloads());
}

TEST_F(Guard, SingleLostMessagesStartNoTrial) {
    send(20, [](int) { return 2; });
    EXPECT_TRUE(guard.offloads());
}

}  // namespace
