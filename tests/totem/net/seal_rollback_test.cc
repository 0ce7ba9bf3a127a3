// A seal that is rolled back with its memory: it has the same random numbers as before.
#include <set>

#include "tests/totem/net/seal_fixture.h"

namespace totem::net::test {
namespace {

class SnapshotRandom final : public RandomSource {
  public:
    void fill(std::span<std::byte> out) override { std::ranges::fill(out, std::byte{++calls_}); }

  private:
    std::uint8_t calls_ = 0;
};

// Node 1, resumed from a snapshot that was taken at its start.
struct Resumed : Life {
    Resumed() : Life(kOne) {
        seal = std::make_unique<PacketSeal>(PacketSeal::Config{kOne}, keys(), pool, random);
        seal->set_nodes(std::array{kOne, kTwo});
    }
    SnapshotRandom random;
};

class RolledBackSeal : public ::testing::Test {
  protected:
    RolledBackSeal() {
        Resumed first;
        introduce(first, two_);
        for (int i = 0; i < 100; ++i) {
            EXPECT_TRUE(is_accepted_with_new_nonce(first));
        }
    }

    bool is_accepted_with_new_nonce(Life& sender) {
        const Bytes frame = sender.say(kTwo, "frame");
        const auto header = std::span(frame).first(kSealHeaderBytes).subspan(12);
        const bool fresh = nonces_.emplace(header.begin(), header.end()).second;
        return two_.verdict(frame) == Verdict::kAccepted && fresh;
    }

    Life two_{kTwo};
    std::set<Bytes> nonces_;  // counter and salt
};

TEST_F(RolledBackSeal, IsAcceptedOnlyWithANewSaltWhichDiffersAfterEachRollback) {
    for (const std::uint64_t peer_time : {5000U, 9000U}) {
        Resumed again;
        EXPECT_FALSE(is_accepted_with_new_nonce(again));
        again.seal->renew_session(peer_time);
        two_.now += std::chrono::milliseconds(10);
        introduce(again, two_);
        for (int i = 0; i < 100; ++i) {
            EXPECT_TRUE(is_accepted_with_new_nonce(again));
        }
    }
}

// Otherwise it could not read the heartbeats that show the rollback.
TEST_F(RolledBackSeal, CanProveAPeerThatItDoesNotKnowOnceItsSessionIsSilent) {
    Resumed again;
    carry(two_, again, two_.say(kOne, "heartbeat"));
    EXPECT_EQ(again.reported(SealEvent::Kind::kSessionStarted), 0U);
    two_.now += std::chrono::seconds(3);
    again.now += std::chrono::seconds(3);
    carry(two_, again, two_.say(kOne, "heartbeat"));
    EXPECT_EQ(again.verdict(two_.say(kOne, "heartbeat")), Verdict::kAccepted);
    EXPECT_EQ(two_.verdict(again.say(kTwo, "frame")), Verdict::kReplayed);
}

TEST_F(RolledBackSeal, RefusesRecordingsOfItsPeersAfterTheRenewal) {
    Resumed again;
    again.seal->renew_session(1);
    two_.now += std::chrono::milliseconds(10);
    introduce(again, two_);
    const Bytes recorded = two_.say(kOne, "sent after the snapshot");
    again.seal->renew_session(2);
    EXPECT_EQ(carry(two_, again, recorded), Verdict::kUnproven);
    EXPECT_EQ(again.verdict(recorded), Verdict::kReplayed);
    EXPECT_EQ(again.verdict(two_.say(kOne, "new")), Verdict::kAccepted);
}

}  // namespace
}  // namespace totem::net::test
