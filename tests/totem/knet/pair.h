// Two ports on two links in virtual time. The test decides what becomes of each packet.
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "totem/core/carriage.h"
#include "totem/core/codec.h"
#include "totem/core/copy_bytes.h"
#include "totem/knet/port.h"

namespace knet_test {

using namespace std::chrono_literals;
using totem::FrameRef;
using totem::Instant;
using totem::LinkId;
using totem::NodeId;
namespace knet = totem::knet;

// A multicast of the ring with a recognisable content.
inline FrameRef message(totem::FramePool& pool, std::size_t size, std::uint32_t seq = 1) {
    FrameRef frame = pool.allocate(size);
    for (std::size_t i = 0; i < size; ++i) {
        frame.writable()[i] = static_cast<std::byte>(i / 3 * 7 + seq);
    }
    totem::encode_data_header(
        {.from = NodeId{1}, .system_from = NodeId{1}, .seq = {seq}, .ring = {NodeId{1}, 8}},
        frame.writable().first<totem::kDataHeaderBytes>());
    return frame;
}

struct Flying {
    unsigned from = 0;
    unsigned link = 0;
    FrameRef bytes;

    [[nodiscard]] knet::Header header() const {
        return knet::decode(bytes.bytes()).value_or(knet::Header{});
    }
    [[nodiscard]] bool is_data() const {
        return std::holds_alternative<knet::Data>(header().content);
    }
};

class Pair : public knet::Host {
  public:
    struct End {
        knet::Config config;
        std::unique_ptr<knet::Port> port;
        std::vector<FrameRef> frames;
        std::vector<knet::Event> events;
    };

    explicit Pair(knet::LinkMode mode = knet::LinkMode::kPassive) {
        for (const unsigned node : {1U, 2U}) {
            at(node).config = {.self = NodeId{node},
                               .nodes = {NodeId{1}, NodeId{2}},
                               .links = {{.id = LinkId{0}}, {.id = LinkId{1}}},
                               .mode = mode,
                               .protection = {16, 32}};
            restart(node);
        }
    }

    End& at(unsigned node) { return ends_.at(node - 1); }
    const knet::Link& link(unsigned node, unsigned number) {
        return at(node).port->peers().front().links()[number];
    }
    void restart(unsigned node, std::uint64_t incarnation = 100) {
        at(node).config.incarnation = incarnation;
        at(node).port = std::make_unique<knet::Port>(at(node).config, pool, *this);
    }
    void send(unsigned node, LinkId link, const FrameRef& frame) {
        at(node).port->send(now, {.link = link, .to = NodeId{3 - node}, .body = frame}, effects_);
        perform(node);
    }
    // The links that a frame takes when the pings choose.
    std::vector<unsigned> chosen(unsigned node) {
        sent.clear();
        send(node, totem::kLinkByPings, message(pool, 100));
        std::vector<unsigned> links;
        links.reserve(sent.size());
        for (const Flying& packet : sent) {
            links.push_back(packet.link);
        }
        return links;
    }
    void deliver(const Flying& packet) {
        const unsigned to = 3 - packet.from;
        auto arrival =
            at(to).port->receive(now, static_cast<LinkId>(packet.link), NodeId{packet.from},
                                 pool.copy(packet.bytes.bytes()), effects_);
        if (!arrival.frame.empty()) {
            at(to).frames.push_back(std::move(arrival.frame));
        }
        perform(to);
    }
    // A packet takes a millisecond.
    void run(totem::Duration time) {
        for (const Instant end = now + time; now < end; now += 1ms) {
            for (const Flying& packet : std::exchange(flying_, {})) {
                deliver(packet);
            }
            wake_if_due(1);
            wake_if_due(2);
        }
    }

    std::uint32_t route_mtu(NodeId /*peer*/, LinkId /*link*/) override { return route; }
    FrameRef compress(std::span<const std::byte> /*frame*/) override { return {}; }
    FrameRef decompress(std::uint8_t /*model*/, std::span<const std::byte> /*frame*/) override {
        return {};
    }

    totem::FramePool pool;
    Instant now{1s};
    std::uint32_t route = 1500;
    std::function<bool(const Flying&)> drops = [](const Flying&) { return false; };
    std::vector<Flying> sent;

  private:
    void wake_if_due(unsigned node) {
        if (now >= at(node).port->deadline()) {
            at(node).port->wake(now, effects_);
            perform(node);
        }
    }
    void launch(const Flying& packet) {
        sent.push_back(packet);
        if (!drops(packet)) {
            flying_.push_back(packet);
        }
    }
    void perform(unsigned node) {
        for (const knet::Send& send : effects_.sends) {
            for (const auto& packet : std::span(effects_.packets).subspan(send.first, send.count)) {
                FrameRef bytes = pool.allocate(packet.size());
                totem::copy_bytes(packet.body.bytes(),
                                  totem::copy_bytes(packet.header(), bytes.writable()));
                launch({node, static_cast<unsigned>(send.link), std::move(bytes)});
            }
        }
        at(node).events.insert(at(node).events.end(), effects_.events.begin(),
                               effects_.events.end());
        effects_.clear();
    }

    knet::Effects effects_;
    std::array<End, 2> ends_;
    std::vector<Flying> flying_;
};

}  // namespace knet_test
