// Two whole stacks, services and doors included, that hear each other: the smallest cluster in
// which a message of another node means something. Virtual time; keeps the payload of every
// multicast.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/frames.h"
#include "tests/totem/group/stack_ring.h"
#include "totem/api/cfg_door.h"
#include "totem/api/cmap_door.h"
#include "totem/api/cpg_door.h"
#include "totem/core/codec.h"
#include "totem/group/cfg_service.h"
#include "totem/group/cmap_service.h"
#include "totem/group/cmap_store.h"
#include "totem/group/cpg_service.h"
#include "totem/group/stack.h"
#include "votequorum/api/quorum_door.h"
#include "votequorum/api/votequorum_door.h"
#include "votequorum/core/quorum_service.h"
#include "votequorum/core/service.h"

namespace fuzz {

using frames::Frame;
using totem::NodeId;

inline totem::group::ClusterFacts facts_of(std::uint32_t id) {
    totem::group::ClusterFacts facts;
    facts.self = NodeId{id};
    facts.cluster_name = "fuzz";
    for (const std::uint32_t node : {1U, 2U}) {
        facts.nodes.push_back({NodeId{node}, "node" + std::to_string(node), {}});
    }
    return facts;
}

inline votequorum::Options votes_of(std::uint32_t id) {
    votequorum::Options options;
    options.self = NodeId{id};
    options.expected_votes = 2;
    options.two_node = true;
    options.listed = {NodeId{1}, NodeId{2}};
    return options;
}

// One node, put together as the daemon does it.
struct Services {
    Services(std::uint32_t id, totem::group::Stack& stack)
        : cmap(store, facts_of(id)),
          cfg(facts_of(id)),
          cpg(NodeId{id}),
          quorum(votequorum::QuorumService::Model::kSet),
          votes(votes_of(id), quorum),
          cmap_door(store),
          cfg_door(cfg, store),
          cpg_door(cpg),
          quorum_door(quorum),
          votequorum_door(votes) {
        for (totem::group::Service* each :
             std::array<totem::group::Service*, 5>{&cmap, &cfg, &cpg, &quorum, &votes}) {
            stack.add(*each);
        }
        for (totem::group::Door* each : std::array<totem::group::Door*, 5>{
                 &cmap_door, &cfg_door, &cpg_door, &quorum_door, &votequorum_door}) {
            stack.add(*each);
        }
    }

    totem::group::CmapStore store;
    totem::group::CmapService cmap;
    totem::group::CfgService cfg;
    totem::group::CpgService cpg;
    votequorum::QuorumService quorum;
    votequorum::VoteQuorum votes;
    totem::ipc::CmapDoor cmap_door;
    totem::ipc::CfgDoor cfg_door;
    totem::ipc::CpgDoor cpg_door;
    votequorum::QuorumDoor quorum_door;
    votequorum::VotequorumDoor votequorum_door;
};

class StackPair : public group_test::StackRing {
  public:
    StackPair() : StackRing(2) {
        after_step = [this](Member& at) { count(at); };
        on_send = [this](const Frame& bytes) { keep_payload(bytes); };
    }

    // The payloads that these two have multicast themselves.
    std::vector<Frame> payloads;
    // Of node 1:
    std::size_t events = 0;     // to clients
    std::size_t malformed = 0;  // notices of a message that could not be read

    // `payload` as the next message of node 2, in total order.
    void deliver_to_first(const Frame& payload) {
        Member& at = member(1);
        const totem::Node& node = at.stack.node();
        const totem::DataHeader header{.from = NodeId{2},
                                       .system_from = NodeId{2},
                                       .seq = node.snapshot().high_seq + 1,
                                       .ring = node.ring()};
        totem::FrameRef frame = at.pool.allocate(totem::kDataHeaderBytes + payload.size());
        totem::encode_data_header(header, frame.writable().first<totem::kDataHeaderBytes>());
        std::ranges::copy(payload, frame.writable().begin() + totem::kDataHeaderBytes);
        step(1, totem::Input(totem::Received{.frame = std::move(frame)}));
    }
    // Both on one ring of two, with nothing left to tell each other.
    [[nodiscard]] bool settled() {
        return std::ranges::all_of(std::array{1U, 2U}, [this](std::uint32_t id) {
            const totem::group::Stack& stack = member(id).stack;
            const totem::Snapshot now = stack.node().snapshot();
            return now.state == totem::State::kOperational && now.members_size == 2 &&
                   now.ring == member(1).stack.node().ring() && stack.ready() &&
                   !stack.synchronising();
        });
    }

    // Where both stand, for a failure.
    [[nodiscard]] std::string describe() {
        std::string text;
        for (const std::uint32_t id : {1U, 2U}) {
            const totem::group::Stack& stack = member(id).stack;
            const totem::Snapshot now = stack.node().snapshot();
            text += "node " + std::to_string(id) + ": state " +
                    std::to_string(static_cast<int>(now.state)) + ", ring number " +
                    std::to_string(now.ring.seq) + ", members " + std::to_string(now.members_size) +
                    ", ready " + std::to_string(stack.ready()) + ", synchronising " +
                    std::to_string(stack.synchronising()) + "\n";
        }
        return text;
    }

  private:
    void count(Member& at) {
        if (at.id == NodeId{1}) {
            events += at.clients.size();
            malformed += static_cast<std::size_t>(
                std::ranges::count(at.notices, totem::group::Notice::Kind::kMalformedMessage,
                                   &totem::group::Notice::kind));
        }
        at.clients.clear();
        at.notices.clear();
    }
    void keep_payload(const Frame& bytes) {
        const auto header = totem::decode_data_header(bytes);
        if (header && !header->encapsulated && payloads.size() < 500) {
            payloads.emplace_back(bytes.begin() + totem::kDataHeaderBytes, bytes.end());
        }
    }

    Services first_{1, member(1).stack};
    Services second_{2, member(2).stack};
};

}  // namespace fuzz
