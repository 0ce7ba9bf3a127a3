// Plain packets of knet, given to a node with two links: headers, fragments and decompression.
#include "tests/fuzz/target.h"
#include "tests/totem/knet/pair.h"
#include "totem/net/knet_compression.h"

namespace fuzz::knet {

namespace {

using knet_test::Flying;
using std::chrono::milliseconds;

struct CompressingPair final : knet_test::Pair {
    totem::FrameRef compress(Bytes frame) override { return compression.compress(frame); }
    totem::FrameRef decompress(std::uint8_t model, Bytes frame) override {
        return compression.decompress(model, frame);
    }

    totem::net::KnetCompression compression{pool};
};

// Each packet starts with a byte for its link and for the time before it.
void run(Bytes input) {
    CompressingPair pair;
    pair.run(milliseconds(6));  // the links are up, and their MTU is being searched
    pair.drops = [](const Flying&) { return true; };
    for (const Buffer& packet : split(input)) {
        if (packet.size() < 2 || packet.size() > 65536) {
            continue;
        }
        const auto first = std::to_integer<unsigned>(packet.front());
        pair.now += milliseconds(10 * (first / 2));
        pair.deliver({2, first % 2, pair.pool.copy(Bytes(packet).subspan(1))});
        for (const totem::FrameRef& frame : std::exchange(pair.at(1).frames, {})) {
            TOTEM_CHECK(frame.size() >= totem::kFrameHeaderBytes &&
                        frame.size() <= totem::knet::kFrameBytesMax);
        }
        pair.sent.clear();
        // The rest are the packets that were still under way.
        TOTEM_CHECK(pair.pool.live() <= 2 * totem::knet::Inbound::kPartialsMax + 16);
    }
    pair.send(1, totem::kLinkByPings, knet_test::message(pair.pool, 3000));
    pair.run(milliseconds(2));
}

Buffer sent_by_node_2(CompressingPair& pair) {
    Buffers packets;
    for (const Flying& packet : std::exchange(pair.sent, {})) {
        if (packet.from == 2) {
            Buffer& bytes = packets.emplace_back(buffer_of(packet.bytes.bytes()));
            bytes.insert(bytes.begin(), static_cast<std::byte>(packet.link));
        }
    }
    return joined(packets);
}

Buffers seeds() {
    CompressingPair pair;
    pair.run(milliseconds(10));
    Buffers all{sent_by_node_2(pair)};
    for (std::uint8_t model = 0; model <= 7; ++model) {
        pair.compression.use(model, 1);
        pair.at(2).config.compression = model;
        pair.at(2).config.mtu = totem::knet::kMtuMin;
        pair.restart(2);
        pair.send(2, {}, knet_test::message(pair.pool, 1200));
        all.push_back(sent_by_node_2(pair));
    }
    return all;
}

}  // namespace

}  // namespace fuzz::knet

fuzz::Target fuzz::knet_target() { return {"knet", knet::run, knet::seeds}; }
