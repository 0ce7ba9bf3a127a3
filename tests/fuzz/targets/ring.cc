// Frames of the ring, given to a node of a running ring of two.
#include <memory>

#include "tests/fuzz/stack_pair.h"
#include "tests/fuzz/target.h"

namespace fuzz::ring {

namespace {

std::unique_ptr<StackPair> settled_pair() {
    auto pair = std::make_unique<StackPair>();
    pair->start(1);
    pair->start(2);
    TOTEM_CHECK(pair->run_until([&] { return pair->settled(); }, std::chrono::seconds(60)));
    return pair;
}

// What is no frame of the ring is delivered as the content of the next message in order.
void run(Bytes input) {
    const auto pair = settled_pair();
    for (const Buffer& frame : split(input)) {
        if (totem::peek_type(frame)) {
            pair->step(1, totem::Input(totem::Received{.frame = pair->member(1).pool.copy(frame)}));
        } else {
            pair->deliver_to_first(frame);
        }
        pair->run_until([] { return false; }, std::chrono::microseconds(500));
    }
}

Buffers seeds() {
    const auto pair = settled_pair();
    Buffers all = pair->payloads;
    const NodeId peer{2};
    const totem::RingId ring = pair->member(1).stack.node().ring();
    const totem::NodeList both(std::vector{NodeId{1}, peer});
    totem::FramePool pool;
    const auto frame = [&pool](const auto& value) {
        return buffer_of(encode(pool, value).bytes());
    };
    const auto commit = std::make_unique<totem::CommitToken>();
    commit->from = peer;
    commit->ring = {peer, ring.seq + 4};
    commit->addresses = both;
    commit->entries.push_back({ring, {}, {}});
    commit->entries.push_back({ring, {}, {}});
    totem::OrfToken token;
    token.from = peer;
    token.token_seq = 1000;
    token.seq = token.aru = pair->member(1).stack.node().snapshot().high_seq;
    token.ring = ring;
    token.rtr.push_back({ring, token.seq});
    all.push_back(joined({frame(token), frame(totem::HoldCancel{peer, ring})}));
    all.push_back(frame(totem::MergeDetect{peer, peer, commit->ring}));
    all.push_back(joined({frame(totem::Join{peer, peer, ring.seq, both, {}}), frame(*commit)}));
    for (const std::string& kind : frames::kinds()) {
        const Buffers captured = frames::captured(kind);
        all.insert(all.end(), captured.begin(), captured.end());
    }
    return all;
}

}  // namespace

}  // namespace fuzz::ring

fuzz::Target fuzz::ring_target() { return {"ring", ring::run, ring::seeds}; }
