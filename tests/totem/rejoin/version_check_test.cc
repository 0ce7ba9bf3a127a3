// Node 3 asks nodes 1 and 2, which answer through real responders, on a clock of the test.
#include "totem/rejoin/version_check.h"

#include <functional>

#include <gtest/gtest.h>

#include "totem/rejoin/responder.h"

namespace totem::rejoin {
namespace {

using namespace std::chrono_literals;
using Kind = Notice::Kind;

Endpoint at(std::uint32_t host, std::uint8_t link = 0) {
    return {LinkId{link}, config::IpAddress::v4(0x0A000000U + link * 256U + host)};
}

Setup setup_of(std::uint32_t self, std::uint64_t version) {
    Setup setup{NodeId{self}, "lab", version, true, std::string(1000, 'x'), {}};
    setup.text += std::to_string(version);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        setup.nodes.push_back({NodeId{id}, "node" + std::to_string(id), {at(id)}});
    }
    return setup;
}

struct Member {
    explicit Member(std::uint32_t id) : setup(setup_of(id, 2)) {}

    rejoin::Setup setup;
    Responder responder{setup};
    RingState ring{true, true, {NodeId{1}, NodeId{2}}};
    bool up = true;
    Effects said;
};

class Rejoin : public ::testing::Test {
  public:
    // Steps node 3 when it asks for that. Answers come at once.
    void run(Duration time) {
        const Instant end = now + time;
        while (now < end) {
            Effects out;
            const Instant next = check.step(now, ring, out);
            ASSERT_GT(next, now);
            notices.insert(notices.end(), out.notices.begin(), out.notices.end());
            if (out.fetched) {
                fetched.push_back(*out.fetched);
            }
            ever_open = ever_open || !check.muted();
            const auto answers = std::ranges::count_if(
                out.send, [this](const Outgoing& outgoing) { return carry(outgoing); });
            now = std::min(end, answers > 0 ? now + 100us : next);
        }
    }

    bool carry(const Outgoing& outgoing) {
        ++sent;
        Member& member = outgoing.to.address.bytes[3] == 1 ? one : two;
        member.said.send.clear();
        if (member.up) {
            member.responder.answer(
                {now, at(3, static_cast<std::uint8_t>(outgoing.to.link)), outgoing.message},
                member.ring, member.said);
        }
        if (member.said.send.empty() || lose(outgoing.to, member.said.send.front().message)) {
            return false;
        }
        tape.push_back(member.said.send.front().message);
        check.on_message(now, outgoing.to, tape.back());
        return true;
    }

    void on_both(const std::function<void(Member&)>& change) {
        for (Member* member : {&one, &two}) {
            change(*member);
            member->responder.reconfigure();
        }
    }

    [[nodiscard]] std::vector<Kind> kinds() const {
        std::vector<Kind> result;
        std::ranges::transform(notices, std::back_inserter(result), &Notice::kind);
        return result;
    }

    void expect_removed(Listing listing) {
        run(30s);
        EXPECT_FALSE(ever_open);
        EXPECT_TRUE(fetched.empty());
        ASSERT_EQ(kinds(), std::vector{Kind::kRemoved});
        EXPECT_EQ(notices.front().listing, listing);
        EXPECT_EQ(one.said.notices.front().kind, Kind::kRefused);

        Effects out;
        const PieceRequest request{digest_of(one.setup.text), 0, "node3"};
        one.responder.answer({now, at(3), {NodeId{3}, 0, request}}, one.ring, out);
        EXPECT_TRUE(out.send.empty());
    }

    Instant now{1h};
    rejoin::Setup own = setup_of(3, 1);
    RingState ring{false, false, {NodeId{3}}};
    VersionCheck check{own, 12345};
    Member one{1};
    Member two{2};
    std::function<bool(const Endpoint&, Message&)> lose = [](auto&, auto&) { return false; };
    std::vector<Notice> notices;
    std::vector<Fetched> fetched;
    std::vector<Message> tape;
    std::size_t sent = 0;
    bool ever_open = false;
};

TEST_F(Rejoin, AnOutdatedNodeFetchesTheFileBeforeItJoins) {
    run(5s);
    ASSERT_EQ(fetched.size(), 1U);
    EXPECT_EQ(fetched.front().text, one.setup.text);
    EXPECT_EQ(fetched.front().version, 2U);
    EXPECT_EQ(kinds(), std::vector{Kind::kFetching});
    EXPECT_FALSE(ever_open);
    own = setup_of(3, 2);
    run(1ms);
    EXPECT_FALSE(check.muted());
}

TEST_F(Rejoin, ACurrentOrNewerNodeJoinsAfterOneRoundTrip) {
    own.version = 3;
    run(1ms);
    EXPECT_FALSE(check.muted());
    EXPECT_TRUE(notices.empty());
}

TEST_F(Rejoin, AFileWithoutAVersionAsksNobody) {
    own.version = 0;
    run(5s);
    EXPECT_FALSE(check.muted());
    EXPECT_EQ(sent, 0U);
}

TEST_F(Rejoin, ANodeThatIsOffDelaysTheStartOnlyBriefly) {
    own.version = 2;
    two.up = false;
    run(VersionCheck::kSettle + 1ms);
    EXPECT_FALSE(check.muted());
}

TEST_F(Rejoin, ANetworkThatComesUpLateDoesNotSkipTheCheck) {
    on_both([](Member& member) { member.up = false; });
    run(60s);
    on_both([](Member& member) { member.up = true; });
    check.on_ring_frame(now);
    run(100ms);
    EXPECT_EQ(fetched.size(), 1U);
    EXPECT_FALSE(ever_open);
}

TEST_F(Rejoin, NodesThatNeverAnswerAreJoinedAfterTheGrace) {
    on_both([](Member& member) { member.up = false; });
    check.on_ring_frame(now);
    run(VersionCheck::kGrace - 1ms);
    EXPECT_TRUE(check.muted());
    run(2ms);
    EXPECT_FALSE(check.muted());
    EXPECT_GE(sent, 10U);
}

TEST_F(Rejoin, NothingIsFetchedUntilAMemberIsADonor) {
    on_both([](Member& member) { member.ring.donor = false; });
    run(90s);
    EXPECT_EQ(kinds(), std::vector(2, Kind::kNoDonor));
    EXPECT_TRUE(fetched.empty());
    two.ring.donor = true;
    run(1s);
    EXPECT_EQ(fetched.size(), 1U);
    EXPECT_FALSE(ever_open);
}

TEST_F(Rejoin, OnlyASealedDonorSendsPieces) {
    const Responder::Request request{
        now, at(3), {NodeId{3}, 0, PieceRequest{digest_of(one.setup.text), 0, "node3"}}};
    Effects out;
    one.responder.answer(request, {}, out);
    two.setup.sealed = false;
    two.responder.answer(request, two.ring, out);
    EXPECT_TRUE(out.send.empty());
    one.responder.answer(request, one.ring, out);
    EXPECT_EQ(out.send.size(), 1U);
}

TEST_F(Rejoin, WithoutSecauthTheNodeOnlyReports) {
    own.sealed = false;
    run(5s);
    EXPECT_EQ(kinds(), std::vector{Kind::kNotSealed});
    EXPECT_FALSE(ever_open);
}

TEST_F(Rejoin, TheLargestFileIsFetchedAndALargerOneIsNot) {
    on_both([](Member& member) { member.setup.text.resize(kTextMax + 1); });
    run(1s);
    EXPECT_EQ(kinds(), std::vector{Kind::kTooLarge});
    on_both([](Member& member) { member.setup.text.resize(kTextMax); });
    run(3s);
    ASSERT_EQ(fetched.size(), 1U);
    EXPECT_EQ(fetched.front().text, one.setup.text);
}

TEST_F(Rejoin, LostPiecesAreAskedForAgain) {
    lose = [count = 0](auto&, auto&) mutable { return ++count % 2 == 0; };
    run(2s);
    EXPECT_EQ(fetched.size(), 1U);
}

TEST_F(Rejoin, ADonorWhosePiecesAreDamagedIsReplaced) {
    lose = [](const Endpoint& from, Message& message) {
        if (auto* piece = std::get_if<Piece>(&message.body); piece != nullptr && from == at(1)) {
            piece->text.front() = '!';
        }
        return false;
    };
    run(4s);
    ASSERT_EQ(fetched.size(), 1U);
    EXPECT_EQ(fetched.front().from, at(2));
    EXPECT_EQ(fetched.front().text, two.setup.text);
}

TEST_F(Rejoin, AFileThatTheHostRefusedIsFetchedRarelyAndANewOneAtOnce) {
    run(VersionCheck::kFetchAgain + 2s);
    EXPECT_EQ(fetched.size(), 2U);
    on_both([](Member& member) { member.setup = setup_of(raw(member.setup.self), 3); });
    run(1s);
    EXPECT_EQ(fetched.back().version, 3U);
}

TEST_F(Rejoin, ARemovedNodeGetsNothing) {
    on_both([](Member& member) { member.setup.nodes.pop_back(); });
    expect_removed(Listing::kAbsent);
}

TEST_F(Rejoin, NorIfItsIdHasAnotherAddress) {
    on_both([](Member& member) { member.setup.nodes.back().endpoints = {at(9)}; });
    expect_removed(Listing::kOtherAddress);
}

TEST_F(Rejoin, NorIfItsIdHasAnotherName) {
    on_both([](Member& member) { member.setup.nodes.back().name = "successor"; });
    expect_removed(Listing::kOtherName);
}

TEST_F(Rejoin, ARemovedNodeStaysOutWhileTheMembersAreAwayUntilItIsListedAgain) {
    on_both([](Member& member) { member.setup.nodes.pop_back(); });
    run(1s);
    on_both([](Member& member) { member.up = false; });
    run(60s);
    EXPECT_FALSE(ever_open);
    on_both([](Member& member) {
        member.up = true;
        member.setup = setup_of(raw(member.setup.self), 3);
    });
    run(3s);
    EXPECT_EQ(fetched.size(), 1U);
}

TEST_F(Rejoin, OneUnchangedAddressIsEnough) {
    for (ListedNode& node : own.nodes) {
        node.endpoints.push_back(at(raw(node.id), 1));
    }
    on_both([](Member& member) { member.setup.nodes.back().endpoints = {at(9), at(3, 1)}; });
    run(1s);
    EXPECT_EQ(kinds(), std::vector{Kind::kFetching});
    EXPECT_EQ(fetched.size(), 1U);
}

TEST_F(Rejoin, AFileEditedOnOneMachineDoesNotOutrankAQuorateRing) {
    own.version = 2;
    one.setup.version = 9;
    one.setup.nodes.resize(1);
    run(1s);
    EXPECT_FALSE(check.muted());
    EXPECT_TRUE(notices.empty());
}

TEST_F(Rejoin, AMemberOfAQuorateRingAsksNobody) {
    ring = {true, true, {NodeId{2}, NodeId{3}}};
    run(5s);
    EXPECT_FALSE(check.muted());
    EXPECT_EQ(sent, 0U);
}

TEST_F(Rejoin, ARunningNodeFetchesOnlyIfItDoesNotKnowAMember) {
    ring.met_others = true;
    run(2s);
    EXPECT_FALSE(check.muted());
    EXPECT_TRUE(fetched.empty());
    one.ring.members.push_back(NodeId{4});
    run(1s);
    EXPECT_TRUE(check.muted());
    EXPECT_EQ(fetched.size(), 1U);
}

TEST_F(Rejoin, OldAnswersAndThoseOfUnlistedHostsAreIgnored) {
    on_both([](Member& member) { member.ring.donor = false; });
    run(1ms);
    const Message answer = tape.front();
    VersionCheck restarted(own, 0x123456789ABCDEF);
    restarted.on_message(now, at(1), answer);
    EXPECT_FALSE(restarted.answered());

    VersionCheck same_seed(own, 12345);
    same_seed.on_message(now, at(9), answer);
    same_seed.on_message(now + VersionCheck::kAnswerLife, at(1), answer);
    EXPECT_FALSE(same_seed.answered());
    same_seed.on_message(now, at(1), answer);
    EXPECT_TRUE(same_seed.answered());
}

TEST_F(Rejoin, AFloodFromOtherAddressesIsLimitedAndStarvesNoListedNode) {
    const Message query{NodeId{3}, 0, Query{digest_of("lab"), 2, "node3"}};
    Effects out;
    for (std::uint32_t host = 10; host < 1000; ++host) {
        one.responder.answer({now, at(host), query}, one.ring, out);
    }
    EXPECT_EQ(out.send.size(), Responder::kAnswersToOthers);
    for (int i = 0; i < 1000; ++i) {
        one.responder.answer({now, at(3), query}, one.ring, out);
    }
    EXPECT_EQ(out.send.size(), Responder::kAnswersToOthers + Responder::kAnswersToListed);
}

TEST_F(Rejoin, AnotherClusterDoesNotAnswer) {
    on_both([](Member& member) { member.setup.cluster_name = "other"; });
    run(1s);
    EXPECT_FALSE(check.answered());
}

TEST(Donor, IsQuorateByTheVotesOfTheFile) {
    EXPECT_TRUE(quorate_without_override({true, false, 2, 3, 3}));
    EXPECT_TRUE(quorate_without_override({true, false, 1, 2, 2}));  // two_node
    EXPECT_TRUE(quorate_without_override({true, false, 2, 2, 3}));  // lowered, but a majority
    EXPECT_FALSE(quorate_without_override({true, false, 1, 1, 3}));
    EXPECT_FALSE(quorate_without_override({true, false, 2, 2, 4}));
    EXPECT_FALSE(quorate_without_override({true, true, 3, 5, 3}));
    EXPECT_FALSE(quorate_without_override({false, false, 2, 3, 3}));
}

}  // namespace
}  // namespace totem::rejoin
