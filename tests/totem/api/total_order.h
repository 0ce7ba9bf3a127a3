// Services on rings that a test forms by hand: what a node has put into its outbox reaches all
// members of its ring in one order. Neither the ring protocol nor the group layer takes part.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "tests/totem/api/fake_outbox.h"

namespace doors_test {

using Nodes = std::vector<NodeId>;

// A Node has the FakeOutbox `out`, its last `ring`, and receive(sender, message, frame).
template <typename Node>
class TotalOrder {
  public:
    [[nodiscard]] Node& at(NodeId node) { return *nodes.at(node); }
    [[nodiscard]] Node& at(std::uint32_t node) { return at(NodeId{node}); }

    // Delivers what was sent until nothing is left to say. True if there was anything.
    bool settle(const Nodes& members) {
        constexpr int kMostRounds = 10;
        int rounds = 0;
        while (rounds <= kMostRounds && deliver(members)) {
            ++rounds;
        }
        EXPECT_LE(rounds, kMostRounds) << "the nodes do not stop talking";
        return rounds > 0;
    }

    FramePool pool;
    std::map<NodeId, std::unique_ptr<Node>> nodes;

  protected:
    // Calls begin(node, transitional, regular) for each of `members`, which are ascending.
    template <typename Begin>
    void new_ring(const Nodes& members, Begin begin) {
        using Change = totem::Configuration;
        const totem::RingId ring{members.front(), last_ring_ += 4};
        std::map<NodeId, Nodes> along;
        for (const NodeId node : members) {
            const totem::RingId old = at(node).ring;
            std::ranges::copy_if(members, std::back_inserter(along[node]), [&](NodeId other) {
                return node == other || (old != totem::RingId{} && old == at(other).ring);
            });
        }
        for (const NodeId node : members) {
            begin(node, Change{Change::Kind::kTransitional, ring, along[node], {}, {}},
                  Change{Change::Kind::kRegular, ring, members, {}, {}});
        }
    }

    // One round of whatever is queued, each sender's messages in their own order.
    bool deliver(const Nodes& members) {
        std::vector<std::pair<NodeId, std::vector<Sent>>> queued;
        for (const NodeId node : members) {
            if (!at(node).out.sent.empty()) {
                queued.emplace_back(node, std::exchange(at(node).out.sent, {}));
            }
        }
        const bool any = !queued.empty();
        while (!queued.empty()) {
            const std::size_t turn = shuffle_ != nullptr ? shuffle_->below(queued.size()) : 0;
            for (const Sent& message : queued[turn].second) {
                hand_out(queued[turn].first, message, members);
            }
            queued.erase(queued.begin() + static_cast<std::ptrdiff_t>(turn));
        }
        return any;
    }

    // From now on the senders of a round take their turns in a random order.
    void shuffle_with(Dice& dice) { shuffle_ = &dice; }

  private:
    void hand_out(NodeId sender, const Sent& message, const Nodes& members) {
        const FrameRef frame = pool.copy(message.bytes);
        for (const NodeId node : members) {
            at(node).receive(sender, message, frame);
        }
    }

    Dice* shuffle_ = nullptr;
    std::uint64_t last_ring_ = 0;
};

}  // namespace doors_test
