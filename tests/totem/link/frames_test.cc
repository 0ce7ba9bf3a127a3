// The link layer's frames: their bytes, and what damaged ones can do.
#include "totem/link/frames.h"

#include <string>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"

namespace link_test {
namespace {

std::string hex(const totem::FrameRef& frame) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string text;
    for (const std::byte byte : frame.bytes()) {
        text += kDigits[std::to_integer<unsigned>(byte) / 16];
        text += kDigits[std::to_integer<unsigned>(byte) % 16];
    }
    return text;
}

TEST(Frames, AHeartbeatHasTheDocumentedBytes) {
    totem::FramePool pool;
    totem::link::Heartbeat heartbeat{{NodeId{2}, 3, 4}, 5,  6,  true, false, false, 7, 8,
                                     {0x5C0, true},     {}, {}, {}};
    heartbeat.reports.push_back({LinkId{1}, true, totem::link::Rank::kFaulty,
                                 totem::link::Rank::kGood, totem::link::Fault::kSmallMtu, 9, 0x102,
                                 0x304, 0x506});
    const totem::FrameRef frame = encode(pool, heartbeat);
    EXPECT_EQ(hex(frame),
              "70c0034000020000000000000001"
              "0300000000000000040000000000000005000000000000000600000000000000"
              "07000000000000000800000000000000c0050501"
              "010102000409020104030605");
    EXPECT_EQ(totem::link::decode_heartbeat(frame.bytes()), heartbeat);
    for (std::size_t size = 0; size < frame.size(); ++size) {
        EXPECT_FALSE(totem::link::decode_heartbeat(frame.bytes().first(size))) << size;
    }
}

TEST(Frames, AContactReportAnEnvelopeAndTheMarkHaveTheDocumentedBytes) {
    totem::FramePool pool;
    totem::link::Heartbeat heartbeat;
    heartbeat.contact = {1, 2, 3, 4, true, {}};
    heartbeat.contact->gossip.push_back({});
    heartbeat.contact->gossip.push_back({5, 2});
    const totem::FrameRef frame = encode(pool, heartbeat);
    EXPECT_EQ(hex(frame.slice(66, frame.size() - 66)),
              "010000000200000000000000030000000000000004000000010002001f45");
    EXPECT_EQ(totem::link::decode_heartbeat(frame.bytes()), heartbeat);
    EXPECT_FALSE(totem::link::decode_heartbeat(frame.bytes().first(frame.size() - 1)));

    totem::FrameRef envelope = pool.allocate(totem::link::kEnvelopeBytes);
    totem::link::encode_envelope({NodeId{1}, NodeId{2}, NodeId{3}, 4},
                                 envelope.writable().first<totem::link::kEnvelopeBytes>());
    EXPECT_EQ(hex(envelope), "70c0034400010000000000000001020000000300000004");

    totem::Join join{.from = NodeId{2}, .system_from = NodeId{2}, .proc = {}, .failed = {}};
    join.proc.insert(NodeId{0x00014C51});  // an id that looks like the mark
    const totem::FrameRef plain = encode(pool, join);
    const totem::FrameRef marked = totem::link::mark(pool, plain.bytes(), 7, true);
    EXPECT_EQ(hex(marked), hex(plain) + "514c01000700000001000000");
    EXPECT_TRUE(totem::link::decode_introduction(marked.bytes()).value().leases);
    EXPECT_FALSE(totem::link::decode_introduction(plain.bytes()).value().marked);
    EXPECT_TRUE(totem::link::decode_introduction(marked.bytes()).value().marked);
    EXPECT_EQ(totem::decode_join(marked.bytes()).value().proc, join.proc);
}

TEST(Frames, ALeaseReportHasTheDocumentedBytesAloneAndInAHeartbeat) {
    totem::FramePool pool;
    const totem::link::LeaseReport report{1, 2ms, true, 3ms, 4, 5, 6};
    const std::string bytes =
        "0100000000000000020000000103000000040000000000000005000000000000000600000000000000";
    const totem::FrameRef alone = encode(pool, totem::link::LeaseFrame{{NodeId{2}, 7, 0}, report});
    EXPECT_EQ(hex(alone), "70c003450002000000000000000107000000000000000000000000000000" + bytes);
    EXPECT_EQ(totem::link::decode_lease(alone.bytes()).value().report, report);
    EXPECT_FALSE(totem::link::decode_lease(alone.bytes().first(alone.size() - 1)));

    totem::link::Heartbeat heartbeat;
    heartbeat.contact.emplace();
    heartbeat.lease = report;
    const totem::FrameRef frame = encode(pool, heartbeat);
    EXPECT_TRUE(hex(frame).ends_with(bytes));
    EXPECT_EQ(totem::link::decode_heartbeat(frame.bytes()), heartbeat);
}

TEST(Frames, PathsRecoverFromAStormOfDamagedFrames) {
    Fabric fabric(2, 2, true);
    fabric.delay_of = dropping([](const Packet& p) { return p.frame.size() > 1000; });
    fabric.run(2s);
    fabric.send(1, 0, fabric.data(1, 1400));
    const std::vector<Packet> samples = fabric.sent;  // frames of every type
    fabric.delay_of = dropping(nothing);
    Dice dice;
    for (int i = 0; i < 20000; ++i) {
        const auto count = static_cast<std::uint32_t>(samples.size());
        const Packet& sample = samples[count - 1 - dice.below(i % 4 == 0 ? 3 : count)];
        totem::FrameRef frame = fabric.pool().copy(sample.frame.bytes());
        const auto size = static_cast<std::uint32_t>(frame.size());
        frame.writable()[dice.below(std::min(size, 90U))] = static_cast<std::byte>(dice.below(256));
        frame.truncate(i % 8 == 0 ? 1 + dice.below(size) : size);
        fabric.step(sample.to, [&](auto& layer, auto& out) {
            layer.receive(fabric.now(), {static_cast<LinkId>(sample.network), frame}, out);
        });
        fabric.run(200us);
    }
    fabric.run(30s);
    for (const unsigned node : {1U, 2U}) {
        for (const auto& path : fabric.at(node).layer->paths()) {
            EXPECT_EQ(path.state, totem::link::PathState::kUp) << to_string(path.in.fault);
            EXPECT_TRUE(path.in_use);
        }
    }
}

}  // namespace
}  // namespace link_test
