// Nodes with the real quorum and votequorum services on an in-memory total order: rings form, split
// and merge as a test says, synchronisations can be cut short, and what each node reports is kept.
//
// Checked on every call: quorum is gained only when a synchronisation completes or on a settled
// ring (Q16), lost at once when those that came along do not suffice, and reported with the ring's
// own id (Q5).
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "tests/totem/api/total_order.h"
#include "votequorum/core/service.h"

namespace votequorum_test {

using doors_test::Dice;
using doors_test::FakeOutbox;
using doors_test::Nodes;
using totem::Configuration;
using totem::FramePool;
using totem::NodeId;
using totem::RingId;
using votequorum::Options;
using votequorum::QuorumService;
using votequorum::QuorumView;
using votequorum::VoteQuorum;

// One life of one node.
class TestNode final : public votequorum::QuorumListener {
  public:
    TestNode(const Options& options, FramePool& pool)
        : out(pool), quorum(QuorumService::Model::kSet), votes(options, quorum) {
        quorum.listen(this);
    }
    TestNode(const TestNode&) = delete;
    TestNode& operator=(const TestNode&) = delete;
    TestNode(TestNode&&) = delete;
    TestNode& operator=(TestNode&&) = delete;
    ~TestNode() override { EXPECT_EQ(votes.ballot().broken_invariant(), std::nullopt); }

    void on_membership(const votequorum::MembershipChange& change,
                       totem::group::Outbox& /*outbox*/) override {
        EXPECT_EQ(change.ring, ring);
        memberships.push_back(change);
    }
    void on_quorum(const QuorumView& view, totem::group::Outbox& /*outbox*/) override {
        EXPECT_EQ(view.ring, ring);
        EXPECT_TRUE(!view.quorate || views.empty() || views.back().quorate || may_gain);
        views.push_back(view);
    }

    void configuration(const Configuration& change) {
        ring = change.ring;
        may_gain = false;
        if (change.kind == Configuration::Kind::kTransitional) {
            std::erase_if(out.sent, [](const auto& message) { return message.ring_bound; });
        }
        quorum.on_configuration(change, out);
        votes.on_configuration(change, out);
        if (votes.ballot().tally().total < votes.ballot().threshold() &&
            !votes.ballot().options().tie_breaker.on() &&
            !votes.device().master_wins().value_or(false)) {
            EXPECT_FALSE(quorum.view().quorate);
        }
    }
    void complete() {
        quorum.on_sync_complete(out);
        may_gain = true;
        votes.on_sync_complete(out);
        settled = true;
        EXPECT_EQ(quorum.view().ring, ring);
    }
    void receive(NodeId sender, const doors_test::Sent& message, const totem::FrameRef& frame) {
        // Of each function's messages (wire.md 6.3).
        static constexpr std::array<std::size_t, 4> kBytes{32, 32, 280, 528};
        EXPECT_EQ(message.service, totem::group::ServiceId::kVotequorum);
        EXPECT_EQ(message.bytes.size(), kBytes.at(message.function));
        votes.on_message(sender, message.function, frame, out);
    }
    [[nodiscard]] bool quorate() const { return quorum.view().quorate; }

    FakeOutbox out;
    QuorumService quorum;
    VoteQuorum votes;
    RingId ring;
    bool may_gain = false;
    bool settled = false;
    std::vector<QuorumView> views;
    std::vector<votequorum::MembershipChange> memberships;
};

class Cluster : public doors_test::TotalOrder<TestNode> {
  public:
    explicit Cluster(std::uint64_t seed = 1) : dice(seed) { shuffle_with(dice); }

    void start(const Options& options) {
        nodes[options.self] = std::make_unique<TestNode>(options, pool);
    }
    // `count` nodes 1.. with one vote each.
    void start_all(std::uint32_t count, Options options = {}) {
        options.expected_votes = count;
        for (std::uint32_t id = 1; id <= count; ++id) {
            options.self = NodeId{id};
            start(options);
        }
    }
    void crash(NodeId node) { nodes.erase(node); }
    // It is about to stop, and all on its ring hear what it has to say.
    void say_farewell(NodeId node) {
        TestNode& leaver = *nodes.at(node);
        leaver.votes.leave(leaver.out);
        settle({leaver.votes.members().begin(), leaver.votes.members().end()});
        EXPECT_FALSE(leaver.votes.taking_leave());
    }

    // The nodes (ascending) form a ring, synchronise, and everything sent is delivered.
    void form(const Nodes& members) {
        begin(members);
        activate(members);
        for (const NodeId node : members) {
            nodes.at(node)->complete();
        }
        settle(members);
    }
    // Whether a ring of `members` is quorate; all of them must say the same (Q1).
    bool quorate(std::initializer_list<std::uint32_t> members) {
        Nodes ring;
        for (const std::uint32_t node : members) {
            ring.push_back(NodeId{node});
        }
        form(ring);
        const bool first = at(*members.begin()).quorate();
        for (const std::uint32_t node : members) {
            EXPECT_EQ(at(node).quorate(), first) << "node " << node;
        }
        return first;
    }
    // The same, overtaken before activation.
    void form_and_abort(const Nodes& members) {
        begin(members);
        for (const NodeId node : members) {
            nodes.at(node)->out.sent.clear();
        }
        aborted_.insert(members.begin(), members.end());
    }
    // The same, overtaken when only some have activated.
    void form_and_activate_some(const Nodes& members) {
        begin(members);
        deliver(members);
        for (const NodeId node : members) {
            if (dice.one_in(2)) {
                nodes.at(node)->votes.sync_activate(nodes.at(node)->out);
            } else {
                aborted_.insert(node);
            }
            nodes.at(node)->out.sent.clear();
        }
    }
    // So much time passes for everybody; whoever wanted to be woken by then is.
    void wait(std::chrono::milliseconds span) {
        for (const auto& [id, node] : nodes) {
            node->out.time += span;
            if (node->out.wake && *node->out.wake <= node->out.time) {
                node->out.wake.reset();
                node->votes.on_wake(node->out);
            }
        }
    }
    // The quorum device's client of `node` asks for something that needs no time.
    void register_device(std::uint32_t node, const Nodes& members) {
        EXPECT_EQ(at(node).votes.register_device(kDevice, at(node).out),
                  votequorum::DeviceAnswer::kLater);
        settle(members);
        EXPECT_TRUE(at(node).votes.device().registered());
    }
    votequorum::DeviceAnswer poll(std::uint32_t node, bool votes) {
        return at(node).votes.poll_device({kDevice, at(node).ring, votes}, at(node).out);
    }
    // One message from `sender`, as it came from the wire.
    void inject(NodeId sender, std::uint16_t function, std::vector<std::byte> message,
                const Nodes& members) {
        const auto frame = pool.copy(message);
        for (const NodeId node : members) {
            nodes.at(node)->votes.on_message(sender, function, frame, nodes.at(node)->out);
        }
    }

    static constexpr const char* kDevice = "Qdevice";

    Dice dice;
    // The node for whose ring the quorum device votes when rings form; kNoNode: for none.
    NodeId device_favours = totem::kNoNode;

  private:
    void begin(const Nodes& members) {
        new_ring(members, [&](NodeId node, const auto& transitional, const auto& regular) {
            TestNode& each = at(node);
            each.settled = false;
            each.out.wake.reset();
            each.configuration(transitional);
            if (aborted_.erase(node) > 0) {
                each.quorum.sync_abort(each.out);
                each.votes.sync_abort(each.out);
            }
            each.configuration(regular);
            each.quorum.sync_begin(each.ring, transitional.members, members, each.out);
            each.votes.sync_begin(each.ring, transitional.members, members, each.out);
            if (each.votes.device().registered()) {
                const bool votes = std::ranges::binary_search(members, device_favours);
                EXPECT_EQ(poll(raw(node), votes), votequorum::DeviceAnswer::kDone);
            }
            EXPECT_EQ(each.votes.sync_step(each.out), totem::group::SyncStep::kDone);
        });
    }
    void activate(const Nodes& members) {
        deliver(members);
        for (const NodeId node : members) {
            nodes.at(node)->votes.sync_activate(nodes.at(node)->out);
        }
    }

    std::set<NodeId> aborted_;
};

[[nodiscard]] inline Nodes ids(std::initializer_list<std::uint32_t> numbers) {
    Nodes nodes;
    for (const std::uint32_t number : numbers) {
        nodes.push_back(NodeId{number});
    }
    return nodes;
}

}  // namespace votequorum_test
