// Link layers without a ring, joined by networks in virtual time whose faults the test decides.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "totem/core/codec.h"
#include "totem/link/layer.h"

namespace link_test {

using namespace std::chrono_literals;
using totem::Duration;
using totem::Instant;
using totem::LinkId;
using totem::NodeId;

struct Packet {
    unsigned from = 0;
    unsigned to = 0;
    unsigned network = 0;
    bool multicast = false;
    totem::FrameRef frame;
    bool by_pings = false;  // the layer has left the network to knet

    [[nodiscard]] bool of_ring() const {
        return !totem::link::peek_link_type(frame.bytes()) &&
               !totem::link::decode_plain_beacon(frame.bytes());
    }
};

class Fabric {
  public:
    static constexpr Duration kDelay = 100us;
    static constexpr totem::RingId kRing{NodeId{1}, 8};

    struct Member final : totem::link::QuorumTest {
        totem::link::Config config;
        std::unique_ptr<totem::link::Layer> layer;
        std::vector<totem::Received> frames;  // given to the ring
        std::vector<totem::link::PathChange> changes;
        std::vector<totem::Trace> traces;
        std::vector<std::pair<Instant, totem::Input>> inputs;  // given to the ring
        totem::NodeList failed;
        bool running = true;
        std::optional<std::size_t> quorum;  // in nodes; absent: no votes are counted

        [[nodiscard]] totem::link::SideQuorum quorum_of(
            std::span<const NodeId> nodes) const override {
            if (!quorum) {
                return QuorumTest::quorum_of(nodes);
            }
            return nodes.size() >= *quorum ? totem::link::SideQuorum::kExclusive
                                           : totem::link::SideQuorum::kNone;
        }
    };

    Fabric(unsigned nodes, unsigned networks, bool multicast = false) : members_(nodes) {
        totem::link::Config config;
        config.multicast = multicast;
        config.token = 1000ms;
        for (unsigned network = 0; network < networks; ++network) {
            config.networks.push_back({.id = static_cast<LinkId>(network)});
        }
        for (unsigned node = 1; node <= nodes; ++node) {
            config.nodes.push_back(NodeId{node});
        }
        for (unsigned node = 1; node <= nodes; ++node) {
            config.self = NodeId{node};
            at(node).config = config;
            restart(node);
        }
    }

    Member& at(unsigned node) { return members_.at(node - 1); }
    [[nodiscard]] Instant now() const { return now_; }
    totem::FramePool& pool() { return pool_; }

    void restart(unsigned node) {
        at(node).config.incarnation = ++incarnations_;
        at(node).layer =
            std::make_unique<totem::link::Layer>(now_, at(node).config, pool_, at(node));
    }
    // Calls the layer of `node`, and performs what it asks for.
    void step(unsigned node,
              const std::function<void(totem::link::Layer&, totem::link::Effects&)>& call) {
        totem::link::Effects out;
        Member& member = at(node);
        call(*member.layer, out);
        member.frames.insert(member.frames.end(), out.frames.begin(), out.frames.end());
        member.changes.insert(member.changes.end(), out.changes.begin(), out.changes.end());
        const totem::link::Decisions& decisions = out.decisions;
        member.traces.insert(member.traces.end(), decisions.traces.begin(), decisions.traces.end());
        for (const totem::Input& input : decisions.for_ring) {
            member.inputs.emplace_back(now_, input);
        }
        for (const totem::Datagram& datagram : out.datagrams) {
            transmit(node, datagram);
        }
        for (const totem::Input& input : decisions.for_ring) {
            join_without(node, std::get_if<totem::Exclude>(&input));
        }
    }
    void send(unsigned node, unsigned to, const totem::FrameRef& frame) {
        step(node, [&](auto& layer, auto& out) {
            layer.send(now_, {.to = NodeId{to}, .body = frame}, out);
        });
    }
    void run(Duration time) {
        const Instant end = now_ + time;
        while (advance(end)) {
        }
        now_ = end;
    }
    // Every node passes on a commit token of all nodes. If `capable`, it has introduced itself.
    void form_ring(bool capable) {
        const auto commit = std::make_unique<totem::CommitToken>();
        commit->ring = kRing;
        for (const NodeId node : at(1).config.nodes) {
            commit->addresses.insert(node);
            commit->entries.push_back({});
        }
        for (unsigned node = 1; node <= members_.size(); ++node) {
            commit->from = NodeId{node};
            at(node).failed.clear();
            send(node, node, totem::encode(pool_, *commit));
            if (capable) {
                introduce(node);
            }
        }
    }
    void introduce(unsigned node) {
        send(node, 0, totem::encode(pool_, totem::MergeDetect{NodeId{node}, NodeId{node}, kRing}));
    }
    // Runs until all paths are known, and forgets what happened on the way.
    void settle() {
        run(1s);
        sent.clear();
        for (Member& member : members_) {
            member.frames.clear();
            member.changes.clear();
            member.traces.clear();
        }
    }

    totem::link::PathStatus path(unsigned node, unsigned peer, unsigned network) {
        for (const totem::link::PathStatus& status : at(node).layer->paths()) {
            if (std::pair(status.peer, status.link) ==
                std::pair(NodeId{peer}, static_cast<LinkId>(network))) {
                return status;
            }
        }
        return {};
    }
    totem::FrameRef data(std::uint32_t seq, std::size_t size = 100) {
        totem::FrameRef frame = pool_.allocate(size);
        for (std::size_t i = 0; i < size; ++i) {
            frame.writable()[i] = static_cast<std::byte>(i * 7 + seq);
        }
        totem::encode_data_header(
            {.from = NodeId{1}, .system_from = NodeId{1}, .seq = {seq}, .ring = kRing},
            frame.writable().first<totem::kDataHeaderBytes>());
        return frame;
    }
    totem::FrameRef token(std::uint32_t token_seq, std::uint32_t seq) {
        totem::OrfToken token;
        token.from = NodeId{1};
        token.ring = kRing;
        token.token_seq = token_seq;
        token.seq = {seq};
        return totem::encode(pool_, token);
    }

  private:
    totem::FramePool pool_;  // outlives the frames below

  public:
    // The packet's delay; nothing drops it.
    std::function<std::optional<Duration>(const Packet&)> delay_of = [](const Packet&) {
        return kDelay;
    };
    std::vector<Packet> sent;
    unsigned pings_choose = 0;  // a network

  private:
    // What the ring does when it is told to exclude nodes; the join goes nowhere.
    void join_without(unsigned node, const totem::Exclude* exclude) {
        if (exclude != nullptr) {
            at(node).failed.insert_all(totem::NodeList(exclude->nodes));
            send(node, node,
                 encode(pool_,
                        totem::Join{NodeId{node}, NodeId{node}, kRing.seq,
                                    totem::NodeList(at(node).config.nodes), at(node).failed}));
        }
    }
    void transmit(unsigned from, const totem::Datagram& datagram) {
        const bool to_all = datagram.to == totem::kNoNode;
        for (unsigned to = 1; to <= members_.size(); ++to) {
            if (to == from || (!to_all && datagram.to != NodeId{to})) {
                continue;
            }
            const bool by_pings = datagram.link == totem::kLinkByPings;
            sent.push_back(
                {from, to, by_pings ? pings_choose : static_cast<unsigned>(datagram.link),
                 to_all && at(from).config.multicast, flatten(pool_, datagram), by_pings});
            if (const auto delay = delay_of(sent.back())) {
                flying_.emplace(now_ + *delay, sent.back());
            }
        }
    }
    bool advance(Instant end) {
        std::pair<Instant, unsigned> wake{Instant::max(), 0};
        for (unsigned node = 1; node <= members_.size(); ++node) {
            const auto deadline = at(node).layer->deadline();
            wake = at(node).running && deadline ? std::min(wake, {*deadline, node}) : wake;
        }
        const bool arrival =
            !flying_.empty() && flying_.begin()->first <= std::max(now_, wake.first);
        const Instant next = arrival ? flying_.begin()->first : wake.first;
        if (next > end) {
            return false;
        }
        now_ = std::max(now_, next);
        if (!arrival) {
            step(wake.second, [this](auto& layer, auto& out) { layer.wake(now_, out); });
            return true;
        }
        const Packet packet = flying_.extract(flying_.begin()).mapped();
        if (at(packet.to).running) {
            const totem::Received received{static_cast<LinkId>(packet.network), packet.frame,
                                           NodeId{packet.from}};
            step(packet.to, [&](auto& layer, auto& out) { layer.receive(now_, received, out); });
        }
        return true;
    }

    std::vector<Member> members_;
    std::multimap<Instant, Packet> flying_;
    std::uint64_t incarnations_ = 0;
    Instant now_{1h};
};

// A delay_of that drops the packets for which `drops` is true.
inline std::function<std::optional<Duration>(const Packet&)> dropping(
    const std::function<bool(const Packet&)>& drops) {
    return [drops](const Packet& packet) {
        return drops(packet) ? std::nullopt : std::optional(Fabric::kDelay);
    };
}
inline bool nothing(const Packet& /*packet*/) { return false; }
inline bool network_one(const Packet& packet) { return packet.network == 1; }

// Repeatable random numbers.
class Dice {
  public:
    std::uint32_t below(std::uint32_t limit) {
        state_ = state_ * 6364136223846793005ULL + 1442695040888963407ULL;
        return static_cast<std::uint32_t>(state_ >> 33U) % limit;
    }

  private:
    std::uint64_t state_ = 1;
};

}  // namespace link_test
