// What a client that asks for vouching is told, by group layers with the real cpg service.
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/group/layer_bus.h"
#include "totem/api/cpg_door.h"
#include "totem/client/messages.h"
#include "totem/client/token_requests.h"

namespace vouching_test {

namespace client = totem::client;
using group_test::BusNode;
using std::chrono::milliseconds;
using totem::NodeId;

// Three nodes, of which the first two have a member of one group. Only node 1's may ask.
class Group {
  public:
    explicit Group(bool asks = true, bool offered = true) {
        for (std::uint32_t node = 1; node <= 3; ++node) {
            parts_.push_back(std::make_unique<Parts>(NodeId{node}));
            bus.node(node).layer.add(parts_.back()->service);
            bus.node(node).layer.add(parts_.back()->door);
            if (offered) {
                bus.node(node).layer.offer_vouching();
            }
        }
        bus.after_step = [this](BusNode& at) { note(at); };
        bus.install({1, 2, 3});
        bus.settle();
        for (std::uint32_t node = 1; node <= 3; ++node) {
            BusNode& at = bus.node(node);
            bus.step(at, [&] { at.layer.open({totem::group::ServiceId::kCpg, kConnection, 7}); });
            request(node, client::cpg_join({node == 3 ? "other" : "group", 7, asks && node == 1},
                                           client::InitialRing::kNotWanted));
        }
        bus.settle();
    }

    void request(std::uint32_t node, const client::Bytes& bytes) {
        BusNode& at = bus.node(node);
        bus.step(at, [&] { EXPECT_TRUE(at.layer.request({kConnection, bytes})); });
    }
    void send(std::uint32_t node, std::size_t bytes = 10) {
        request(node, client::cpg_multicast(totem::Guarantee::kAgreed, client::Bytes(bytes)));
    }
    // The first frame of a long message does not reach node 1's reassembly.
    void lose_a_frame_of(std::uint32_t node) {
        send(node, 2000);
        bus.passes = [](NodeId /*sender*/, NodeId receiver) { return receiver != NodeId{1}; };
        bus.rotate(1);
        bus.passes = nullptr;
        bus.settle();
    }
    // How long node 1's client wants a token that arrives now; by default that of a fast ring.
    totem::Duration wanted(milliseconds per_delivery = {}) {
        std::optional<totem::Instant> until;
        BusNode& at = bus.node(1);
        bus.step(at, [&] { until = at.layer.await_answers({bus.now, per_delivery}); });
        return until.value_or(bus.now) - bus.now;
    }
    bool token_waits(milliseconds longest) { return wanted(longest) != milliseconds{0}; }
    void announce(client::Upcoming next) { request(1, client::cpg_announce({next, 0x07070707})); }
    void ask(std::uint32_t node) {
        request(node,
                client::cpg_multicast(totem::Guarantee::kAgreed, client::Bytes(10, std::byte{7})));
        bus.settle();
    }
    // To node 1's client since the last call, without changes of the group.
    std::string told() { return std::exchange(told_, {}); }

    group_test::LayerBus bus{3};

  private:
    static constexpr totem::group::ConnectionId kConnection{1};
    struct Parts {
        explicit Parts(NodeId node) : service(node) {}
        totem::group::CpgService service;
        totem::ipc::CpgDoor door{service};
    };

    void note(const BusNode& at) {
        for (const totem::group::ClientMessage& message : at.effects.clients) {
            client::Bytes bytes(message.head.begin(), message.head.begin() + message.head_size);
            bytes.insert(bytes.end(), message.body.bytes().begin(), message.body.bytes().end());
            const auto event = client::decode_cpg_event(bytes);
            if (at.id != NodeId{1} || !event) {
                continue;
            }
            if (const auto* news = std::get_if<client::OrderNews>(&*event)) {
                told_ += std::array{"", "vouching ", "not ", "dropped ", "waits "}.at(
                    static_cast<std::size_t>(news->kind));
            } else if (std::holds_alternative<client::GroupMessage>(*event)) {
                told_ += "message ";
            }
        }
    }

    std::vector<std::unique_ptr<Parts>> parts_;
    std::string told_;
};

TEST(Vouching, IsOnlyForAClientThatAsksADaemonThatOffersIt) {
    EXPECT_EQ(Group().told(), "vouching ");
    for (const bool asks : {false, true}) {
        Group group(asks, !asks);
        group.lose_a_frame_of(2);
        group.send(2);
        group.bus.settle();
        EXPECT_FALSE(group.token_waits(milliseconds{5}));
        EXPECT_EQ(group.told(), "message ");
    }
}

TEST(Vouching, EndsBeforeTheRestOfTheOldRingAndResumesAfterTheSynchronisation) {
    Group group;
    group.send(2);
    const auto last = group.bus.node(2).layer.source().take().frame.slice(totem::kDataHeaderBytes);
    group.bus.rest_of_old_ring = [&](BusNode& at) {
        at.layer.on_delivery(
            totem::DeliveredMessage{NodeId{2}, totem::Guarantee::kAgreed, {}, {}, last});
    };
    group.bus.install({1, 2});
    EXPECT_EQ(group.told(), "vouching not message ");
    group.send(2);
    group.bus.settle();
    EXPECT_EQ(group.told(), "vouching message ");
}

TEST(Vouching, ADroppedFrameIsToldInItsPlaceIfItsNodeHasAMember) {
    Group group;
    group.lose_a_frame_of(3);
    group.send(2);
    group.bus.settle();
    group.lose_a_frame_of(2);
    group.send(2);
    group.bus.settle();
    EXPECT_EQ(group.told(), "vouching message dropped message ");
}

// A node that is joined in the middle of a message sends a filler, and then begins again.
TEST(Vouching, AFillerIsNoLoss) {
    Group group;
    group.bus.install({1, 2});
    group.bus.install({3});
    group.bus.settle();
    group.send(2, 2000);
    group.bus.rotate(1);
    group.told();
    group.bus.install({1, 2, 3});
    group.bus.settle();
    EXPECT_EQ(group.told(), "not vouching message ");
}

TEST(Vouching, TheTokenWaitsUntilTheLastMessageIsAnsweredOrOld) {
    constexpr milliseconds kLongest{5};
    Group group;
    EXPECT_FALSE(group.token_waits(kLongest));
    for (int i = 0; i < 2; ++i) {
        group.send(2);
        group.bus.settle();
        EXPECT_TRUE(group.token_waits(kLongest));
        EXPECT_TRUE(group.token_waits(kLongest));
    }
    EXPECT_EQ(group.told(), "vouching message waits message waits ");
    group.request(1, client::cpg_answered(1));
    EXPECT_TRUE(group.token_waits(kLongest));
    group.request(1, client::cpg_answered(2));
    EXPECT_FALSE(group.token_waits(kLongest));
    group.send(2);
    group.bus.settle();
    group.bus.advance(kLongest);
    EXPECT_FALSE(group.token_waits(kLongest));
    EXPECT_EQ(group.told(), "message ");
}

TEST(Vouching, AFastRingWaitsForAnAnnouncedMessageUntilItComesOrIsWithdrawn) {
    Group group;
    group.announce(client::Upcoming::kAnswer);
    EXPECT_EQ(group.wanted(), totem::group::kAnswerWaitMax);
    group.send(1);
    EXPECT_EQ(group.wanted(), milliseconds{0});
    group.announce(client::Upcoming::kNextQuestion);
    EXPECT_EQ(group.wanted(), milliseconds{1});
    group.announce(client::Upcoming::kNothing);
    EXPECT_EQ(group.wanted(), milliseconds{0});
    EXPECT_EQ(group.told(), "vouching ");
}

TEST(Vouching, OnlyAnotherNodesQuestionAnnouncesAnAnswerAndItsOwnTokenGoesOn) {
    Group group;
    group.announce(client::Upcoming::kNothing);
    group.send(2);
    group.send(2, 1);
    group.ask(1);
    group.bus.advance(milliseconds{1});
    EXPECT_EQ(group.wanted(), milliseconds{0});
    group.ask(2);
    EXPECT_EQ(group.wanted(), milliseconds{0});
    group.bus.advance(milliseconds{1});
    EXPECT_EQ(group.wanted(), totem::group::kAnswerWaitMax);
}

TEST(Vouching, TheTokenThatBringsAnswersWaitsForTheClientThatAwaitsThem) {
    Group group;
    group.send(1);
    group.announce(client::Upcoming::kAfterAnswers);
    group.bus.settle();
    EXPECT_EQ(group.wanted(), milliseconds{0});
    group.send(2);
    group.bus.settle();
    EXPECT_EQ(group.wanted(), totem::group::kAnswerWaitMax);
}

TEST(Vouching, AFastRingWaitsOnlyOnceForAClientThatHangs) {
    Group group;
    group.announce(client::Upcoming::kNothing);
    totem::Duration waited{};
    for (int i = 0; i < 5; ++i) {
        group.ask(2);
        group.bus.advance(totem::group::kAnswerWaitMax);
        waited += group.wanted();
    }
    EXPECT_EQ(waited, totem::group::kAnswerWaitMax);
}

TEST(Vouching, ADaemonThatDoesNotSayThatItTakesAnnouncementsGetsNone) {
    for (const bool takes : {false, true}) {
        client::TokenRequests requests;
        requests.on_news({client::OrderNews::Kind::kVouching, 0, takes});
        requests.announce({client::Upcoming::kAnswer});
        EXPECT_EQ(requests.take().has_value(), takes);
        EXPECT_FALSE(requests.take());
    }
}

}  // namespace vouching_test
