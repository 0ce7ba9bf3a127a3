// The messages that compare and fetch corosync.conf, given to a starting node; and its stored
// record.
#include "reconfig/rejoin/confirmation.h"
#include "reconfig/rejoin/reconciler.h"
#include "tests/fuzz/target.h"

namespace reconfig::rejoin::fuzzing {

namespace {

using fuzz::as_text;
using fuzz::Buffer;
using fuzz::buffer_of;
using fuzz::Buffers;
using fuzz::data_file;
using fuzz::joined;
using fuzz::split;

Endpoint endpoint_of(NodeId node) { return {{}, totem::config::IpAddress::v4(raw(node))}; }

Setup setup_of(std::uint64_t version) {
    Setup setup{NodeId{1}, "fuzz", version, true, "version " + std::to_string(version),
                {},        0,      true};
    for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
        setup.nodes.push_back({node, "node" + std::to_string(raw(node)), {endpoint_of(node)}});
    }
    return setup;
}

FileId file_of(const Setup& setup) { return {setup.version, digest_of(setup.text)}; }

void round_trip(const Message& message) {
    TOTEM_CHECK(decode(unwrap_plain(wrap_plain(message.sender, encode(message)))) == message);
}

// The record in the first part is the node's own. An empty part makes node 2 a member.
void run(fuzz::Bytes input) {
    const Buffers parts = split(input);
    const auto record = parts.empty() ? std::nullopt : decode_confirmed(as_text(parts.front()));
    TOTEM_CHECK(!record || decode_confirmed(encode(*record)) == record);
    const auto origin = parts.empty() ? std::nullopt : decode_origin(as_text(parts.front()), {});
    TOTEM_CHECK(!origin || decode_origin(encode(*origin), {}) == origin);
    Reconciler node(setup_of(2), origin.value_or(Origin{record}), 0);
    RingState ring{.members = {{NodeId{1}, 2}}};
    Instant now{};
    Effects out;
    static_cast<void>(node.step(now, ring, out));
    for (const Buffer& part : parts) {
        const fuzz::Bytes wrapped = unwrap_plain(part);
        if (auto message = decode(wrapped.empty() ? fuzz::Bytes(part) : wrapped)) {
            round_trip(*message);
            message->nonce += static_cast<std::uint64_t>(now.time_since_epoch().count());
            node.on_message(now, endpoint_of(message->sender), *message, out);
        } else if (part.empty()) {
            ring = {Quorum::kMajority, false, {{NodeId{1}, 2}, {NodeId{2}, 2}}};
        }
        now += std::chrono::milliseconds(100);
        static_cast<void>(node.step(now, ring, out));
    }
    static_cast<void>(node.step(now + Reconciler::kDiffersAfter, ring, out));
    for (const Outgoing& sent : out.send) {
        round_trip(sent.message);
    }
}

Buffers seeds() {
    const NodeId peer{2};
    const Setup own = setup_of(2);
    const Setup newer = setup_of(3);
    const FileId file = file_of(newer);
    const Standing standing{.file = file,
                            .confirmed = file,
                            .votes_digest = 1,
                            .quorum = Quorum::kMajority,
                            .stored = true,
                            .listed = {NodeId{1}, peer, NodeId{3}},
                            .members = {peer, NodeId{3}}};
    const auto size = static_cast<std::uint32_t>(newer.text.size());
    const Buffer status = encode({peer, 0, Status{3, Listing::kListed, size, standing}});
    const Buffer piece = encode({peer, 0, Piece{file.digest, 0, newer.text}});
    const Buffer query =
        encode({peer, 0, Query{digest_of(own.cluster_name), 3, "node2", standing}});
    const Buffer record = buffer_of(encode(record_of(own, file_of(own))));
    return {joined({record, query, status, piece}),
            joined({record, {}, status, piece}),
            wrap_plain(peer, query),
            encode({peer, 0, PieceRequest{file_of(own).digest, 0, "node2"}}),
            data_file("released/totemd_confirmed"),
            data_file("released/totemd_origin")};
}

}  // namespace

}  // namespace reconfig::rejoin::fuzzing

fuzz::Target fuzz::rejoin_target() {
    return {"rejoin", reconfig::rejoin::fuzzing::run, reconfig::rejoin::fuzzing::seeds};
}
