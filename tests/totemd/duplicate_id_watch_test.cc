// Who gives way when two machines have one id, and above all who does not.
#include "totemd/duplicate_id_watch.h"

#include <gtest/gtest.h>

#include "tests/totem/net/link_fixture.h"
#include "totem/core/codec.h"

namespace totem::daemon {
namespace {

class DuplicateIdWatchTest : public ::testing::Test {
  protected:
    static constexpr NodeId kSelf{2};
    static constexpr NodeId kThird{1};

    void SetUp() override { watch_.start(Duration::zero()); }
    void claim() { watch_.on_claim(net::test::ip("192.0.2.2")); }
    void hear(TraceKind kind, NodeId from) {
        watch_.on_trace({.kind = kind, .peer = from, .ring = {}});
    }
    // Once every probation is over.
    int refusals() {
        io_.restart();
        io_.run();
        return refusals_;
    }

    bool withholds_messages() {
        Datagram datagram{.body = pool_.allocate(kDataHeaderBytes)};
        encode_data_header({.from = kSelf, .system_from = kSelf, .seq = {}, .ring = {}},
                           datagram.body.writable().first<kDataHeaderBytes>());
        return watch_.withholds(datagram);
    }

    void send_join() { EXPECT_FALSE(watch_.withholds({.body = encode(pool_, Join{})})); }
    bool withholds_commit_token() {
        CommitToken token;
        token.from = kSelf;
        return watch_.withholds({.body = encode(pool_, token)});
    }

    FramePool pool_;
    boost::asio::io_context io_;
    int refusals_ = 0;
    DuplicateIdWatch watch_{io_, kSelf, [this](const std::string&) { ++refusals_; }};
};

TEST_F(DuplicateIdWatchTest, ARivalIsNotEnoughWithoutAThirdThatCouldLetItIn) {
    claim();
    hear(TraceKind::kJoinReceived, kSelf);
    hear(TraceKind::kCommitReceived, kSelf);
    EXPECT_EQ(refusals(), 0);
    hear(TraceKind::kJoinReceived, kThird);
    EXPECT_EQ(refusals(), 1);
    claim();
    EXPECT_EQ(refusals(), 1);
}

TEST_F(DuplicateIdWatchTest, NorIsAThirdWithoutARival) {
    hear(TraceKind::kJoinReceived, kThird);
    EXPECT_EQ(refusals(), 0);
    claim();
    EXPECT_EQ(refusals(), 1);
}

TEST_F(DuplicateIdWatchTest, WhoIsPassedACommitTokenStays) {
    claim();
    hear(TraceKind::kJoinReceived, kThird);
    hear(TraceKind::kCommitReceived, kThird);
    EXPECT_EQ(refusals(), 0);
}

TEST_F(DuplicateIdWatchTest, WhoHasHadQuorumStays) {
    watch_.on_quorum();
    claim();
    hear(TraceKind::kJoinReceived, kThird);
    EXPECT_EQ(refusals(), 0);
}

TEST_F(DuplicateIdWatchTest, MessagesAreWithheldAfterTheStartUntilTheNodeIsLetIn) {
    watch_.start(std::chrono::hours(1));
    EXPECT_TRUE(withholds_messages());
    const MergeDetect merge{.from = kSelf, .system_from = kSelf, .ring = {}};
    EXPECT_FALSE(watch_.withholds({.body = encode(pool_, merge)}));
    hear(TraceKind::kCommitReceived, kThird);
    EXPECT_FALSE(withholds_messages());
}

TEST_F(DuplicateIdWatchTest, LaterMessagesAreWithheldOnlyWithARival) {
    EXPECT_FALSE(withholds_messages());
    claim();
    EXPECT_TRUE(withholds_messages());
}

TEST_F(DuplicateIdWatchTest, WithARivalOnlyTheRepeatsOfACommitTokenGoOut) {
    send_join();
    EXPECT_FALSE(withholds_commit_token());
    claim();
    for (int attempt = 0; attempt < 2; ++attempt) {
        send_join();
        EXPECT_TRUE(withholds_commit_token());
        EXPECT_FALSE(withholds_commit_token());
    }
    send_join();
    hear(TraceKind::kCommitReceived, kThird);
    EXPECT_FALSE(withholds_commit_token());
}

}  // namespace
}  // namespace totem::daemon
