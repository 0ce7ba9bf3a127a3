// Small frames ride with the token: when they do, how far, and what happens when they cannot.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"
#include "totem/link/rider_codec.h"

namespace link_test {
namespace {

using totem::Datagram;
using totem::FrameRef;
using totem::link::Rider;

bool same_bytes(const FrameRef& a, const FrameRef& b) {
    return std::ranges::equal(a.bytes(), b.bytes());
}

totem::link::HeaderBytes all_headers(totem::Bytes /*data*/) { return ~totem::link::HeaderBytes(); }

// Plays the ring above the link layers of four nodes. Node 1 has the token first.
class Circle : public Fabric {
  public:
    static constexpr unsigned kNodes = 4;

    explicit Circle(unsigned networks = 1, bool multicast = false, Duration hop = 300us)
        : Fabric(kNodes, networks, multicast), hop_(hop) {
        form_ring(true);
        run(1s);
        for (unsigned node = 1; node <= kNodes; ++node) {
            at(node).layer->riders().allow(kRing);
        }
        for (unsigned i = 0; i < 2 * kNodes; ++i) {
            visit();
        }
    }

    // The next node multicasts frames of these sizes, and passes the token on. Returns what its
    // successor has been given since its own last visit: "7 8 token" for two messages and a token.
    std::string visit(const std::vector<std::size_t>& sizes = {}) {
        const unsigned node = visits_ % kNodes + 1;
        const unsigned next = node % kNodes + 1;
        std::vector<Datagram> datagrams;
        datagrams.reserve(sizes.size() + 1);
        for (const std::size_t size : sizes) {
            FrameRef frame = data(++seq_, size);
            const NodeId from{node};
            totem::encode_data_header(
                {.from = from, .system_from = from, .seq = {seq_}, .ring = kRing},
                frame.writable().first<totem::kDataHeaderBytes>());
            datagrams.push_back({.body = frame});
        }
        datagrams.push_back({.to = NodeId{next}, .body = token(++visits_, seq_)});
        sent.clear();
        step(node, [&](auto& layer, auto& out) {
            const std::size_t riding = layer.riders().board(now(), datagrams, all_headers).size();
            for (const Datagram& datagram : std::span(datagrams).subspan(riding)) {
                layer.send(now(), datagram, out);
            }
        });
        packets = std::ranges::count_if(sent, &Packet::of_ring);
        run(hop_);
        return given(next);
    }
    std::string given(unsigned node) {
        std::string words;
        for (const totem::Received& each : std::exchange(at(node).frames, {})) {
            if (const auto header = totem::decode_data_header(each.frame.bytes())) {
                words += std::to_string(header->seq.value) + " ";
            } else if (totem::decode_orf_token(each.frame.bytes())) {
                words += "token ";
            }
        }
        return words.substr(0, words.size() - 1);
    }
    // After `change`, and time for the layers to notice, the token is at node 1 again.
    void after(const std::function<std::optional<Duration>(const Packet&)>& change) {
        delay_of = change;
        run(10s);
        for (unsigned node = 1; node <= kNodes; ++node) {
            visit();
        }
        given(1);
    }

    // The token is at node 1 before and after.
    void turn(int rotations, Duration hop, const std::vector<std::size_t>& sizes) {
        hop_ = hop;
        for (int i = 0; i < rotations * int{kNodes}; ++i) {
            visit(sizes);
        }
    }

    std::ptrdiff_t packets = 0;  // of the last visit

  private:
    Duration hop_;
    std::uint32_t visits_ = 0;
    std::uint32_t seq_ = 0;
};

TEST(Riders, AnswersGoRoundOnceInOneDatagramForEachHop) {
    for (const unsigned networks : {1U, 2U}) {
        Circle circle(networks);
        EXPECT_EQ(circle.visit({100}), "1 token");
        EXPECT_EQ(circle.packets, 4) << "a lone message goes straight to all";
        EXPECT_EQ(circle.visit({100, 200}), "1 2 3 token");
        EXPECT_EQ(circle.packets, 1);
        EXPECT_EQ(circle.visit({100}), "1 2 3 4 token");
        EXPECT_EQ(circle.packets, 1);
        EXPECT_EQ(circle.visit(), "2 3 4 token");
        EXPECT_EQ(circle.visit(), "4 token");
        EXPECT_EQ(circle.visit(), "token");
        EXPECT_EQ(circle.visit(), "token");
    }
}

TEST(Riders, AVisitWhoseFramesDoNotAllFitMulticastsThemAll) {
    Circle circle;
    circle.visit({100});
    circle.visit({100, 1200});
    EXPECT_EQ(circle.packets, 7);
    circle.visit({800});
    EXPECT_EQ(circle.packets, 1);
    circle.visit({800});
    EXPECT_EQ(circle.packets, 4);
}

TEST(Riders, NothingRidesOverMulticastOrLongHopsOrOnAnotherRing) {
    Circle multicast(1, true);
    Circle wide(1, false, 600us);
    Circle other;
    other.at(2).layer->riders().allow({NodeId{1}, 4});
    for (Circle* circle : {&multicast, &wide, &other}) {
        circle->visit({100});
        circle->visit({100});
        EXPECT_EQ(circle->packets, 4);
    }
}

TEST(Riders, TheyFollowALineThatTurnsSlowAndFastAgain) {
    Circle circle;
    circle.turn(10, 10ms, {100});
    EXPECT_EQ(circle.packets, 1) << "a ring that is busy for a moment";
    circle.turn(50, 10ms, {100});
    EXPECT_EQ(circle.packets, 4);
    circle.turn(3, 300us, {100});
    EXPECT_EQ(circle.packets, 1);
}

TEST(Riders, TheyStillRideAfterAnIdleTokenWasHeld) {
    Circle circle;
    circle.turn(20, 50ms, {});
    circle.visit({100});
    circle.visit({100});
    EXPECT_EQ(circle.packets, 1);
}

// As on knet. A token with riders would be the first frame to be lost when the MTU shrinks.
TEST(Riders, TheyRideOnKnetToo) {
    Circle circle;
    totem::link::Config config = circle.at(2).config;
    config.knet = true;
    circle.step(2, [&](auto& layer, auto& out) { layer.reconfigure(circle.now(), config, out); });
    circle.visit({100});
    circle.visit({100});
    EXPECT_EQ(circle.packets, 1);
}

TEST(Riders, ARepeatedTokenCarriesNone) {
    Circle circle;
    circle.visit({100});
    circle.delay_of = dropping([](const Packet& packet) { return packet.of_ring(); });
    EXPECT_EQ(circle.visit({100}), "1");
    circle.delay_of = dropping(nothing);
    circle.run(6ms);
    EXPECT_EQ(circle.given(3), "token");
}

TEST(Riders, ThoseTooLargeForTheNextPathAreMulticastFromThere) {
    Circle circle;
    circle.after(dropping([](const Packet& packet) {
        return packet.from == 3 && packet.to == 4 && packet.frame.size() > 600;
    }));
    circle.visit({100});
    circle.visit({500, 300});
    EXPECT_EQ(circle.packets, 1);
    EXPECT_EQ(circle.visit(), "1 2 3 token");
    EXPECT_EQ(circle.packets, 4);
    EXPECT_EQ(circle.visit(), "2 3 token");
}

TEST(Riders, TheyPassThroughARelay) {
    Circle circle;
    circle.after(dropping([](const Packet& packet) { return packet.from * packet.to == 2 * 3; }));
    circle.visit({100});
    EXPECT_EQ(circle.visit({100}), "1 2 token");
    EXPECT_EQ(circle.packets, 1);
    EXPECT_EQ(circle.visit(), "1 2 token");
}

// Without it, two busy rings would never merge.
TEST(Riders, ARingThatLacksAListedNodeKeepsMulticasting) {
    Circle circle;
    circle.at(2).config.nodes.push_back(NodeId{5});
    circle.step(2, [&](auto& layer, auto& out) {
        layer.reconfigure(circle.now(), circle.at(2).config, out);
    });
    int multicasts = 0;
    for (const Instant end = circle.now() + 1s; circle.now() < end;) {
        circle.visit({100});
        circle.visit({100});
        multicasts += circle.packets > 1 ? 1 : 0;
        circle.visit();
        circle.visit();
    }
    EXPECT_EQ(multicasts, 10);
}

class RiderCodec : public ::testing::Test {
  protected:
    // `zeros` in eight of its bytes are zero.
    Rider rider(std::size_t size, std::uint32_t zeros) {
        FrameRef frame = fabric_.data(1, size);
        for (std::byte& byte : frame.writable().subspan(totem::kDataHeaderBytes)) {
            byte = static_cast<std::byte>(dice_.below(8) < zeros ? 0 : 1 + dice_.below(255));
        }
        return totem::link::make_rider(fabric_.pool(), *totem::decode_data_header(frame.bytes()),
                                       frame, all_headers);
    }
    FrameRef loaded(const std::vector<Rider>& riders, std::uint32_t seq = 1) {
        return encode_riders(fabric_.pool(), fabric_.token(1, seq).bytes(), riders);
    }
    std::vector<Rider> decoded(const FrameRef& frame) {
        std::vector<Rider> riders;
        decode_riders(fabric_.pool(), frame, *totem::decode_orf_token(frame.bytes()), riders);
        return riders;
    }

  private:
    Fabric fabric_{1, 1};
    Dice dice_;
};

TEST_F(RiderCodec, FramesOfEverySizeAndDensityComeBack) {
    for (std::size_t size = totem::kDataHeaderBytes; size <= totem::link::kRiderBytesMax; ++size) {
        const std::vector riders{rider(size, 0), rider(size, 7), rider(size, 8)};
        const auto back = decoded(loaded(riders));
        ASSERT_TRUE(std::ranges::equal(back, riders, same_bytes, &Rider::frame, &Rider::frame));
        ASSERT_TRUE(std::ranges::equal(back, riders, same_bytes, &Rider::packed, &Rider::packed));
        ASSERT_LE(riders.back().packed.size(), 16U);
    }
}

TEST_F(RiderCodec, ATokenWithAMalformedRiderHasNone) {
    const Rider last = rider(100, 4);
    const FrameRef frame = loaded({rider(100, 4), last});
    for (std::size_t cut = 1; cut < last.packed.size(); ++cut) {
        EXPECT_TRUE(decoded(frame.slice(0, frame.size() - cut)).empty()) << cut;
    }
    EXPECT_TRUE(decoded(loaded({last}, 0)).empty()) << "the token has not numbered it";
    EXPECT_TRUE(decoded(loaded(std::vector(totem::link::kRidersMax + 1, last))).empty());
}

}  // namespace
}  // namespace link_test
