#include "sim/node/frame_trace.h"

#include "sim/network/wire.h"
#include "sim/node/invariant_report.h"
#include "totem/core/token_invariants.h"

namespace sim {

void FrameTrace::received(const Where& where, const Input& input, const totem::Node& node,
                          const std::optional<Configured>& ring) {
    constexpr std::size_t kDamagedInput = 6;
    recorder_->input(node.state(),
                     input.type ? static_cast<std::size_t>(*input.type) : kDamagedInput);
    frames_before_ = frames_seen(node);
    for (const totem::link::Rider& rider : input.riders) {
        expect_held(where, rider.frame.bytes(), node, ring);
    }
    if (input.type == totem::FrameType::kData && input.riders.empty()) {
        expect_held(where, input.frame, node, ring);
    }
}

std::vector<totem::link::Rider> FrameTrace::new_riders(const totem::FrameRef& frame,
                                                       totem::FramePool& pool) const {
    std::vector<totem::link::Rider> riders;
    static const std::size_t smallest = totem::link::bare_size({});
    if (frame.size() <= smallest) {
        return riders;
    }
    const auto token = totem::decode_orf_token(frame.bytes());
    if (token && token_.followed_by(*token)) {
        totem::link::decode_riders(pool, frame, *token, riders);
    }
    return riders;
}

void FrameTrace::stepped(const totem::Node& node) {
    if (!held_.empty() && frames_seen(node) != frames_before_) {
        for (const Held& event : held_) {
            recorder_->publish(event);
        }
    }
    held_.clear();
}

void FrameTrace::expect_held(const Where& where, totem::Bytes frame, const totem::Node& node,
                             const std::optional<Configured>& ring) {
    const auto header = totem::decode_data_header(frame);
    // In GATHER a node still takes what belongs to the ring that it has left, and nothing of one
    // whose recovery it has given up.
    const bool gathers = node.state() == totem::State::kGather && ring;
    if (!header || !(header->ring == (gathers ? ring->ring : node.ring()))) {
        return;
    }
    held_.push_back({where, header->ring, header->seq});
    if (!header->encapsulated) {
        return;
    }
    if (const auto inner = totem::decode_data_header(frame.subspan(totem::kDataHeaderBytes))) {
        held_.push_back({where, inner->ring, inner->seq});
    }
}

void FrameTrace::publish_data(const Where& where, const totem::Datagram& datagram) {
    const auto bytes = datagram.head_size > 0
                           ? totem::Bytes(datagram.head).first(datagram.head_size)
                           : datagram.body.bytes();
    const auto header = totem::decode_data_header(bytes);
    if (!header) {
        return;
    }
    recorder_->publish(Spoke{where, static_cast<std::uint8_t>(totem::FrameType::kData),
                             header->ring, header->seq});
    const auto known = recorder_->ledger().find(header->ring, header->seq);
    if (header->system_from != id_of(where.node) || (known && known->bytes_known)) {
        return;
    }
    Originated event{
        where, header->ring, header->seq, header->guarantee, header->encapsulated, true, 0, 0};
    const auto payload =
        datagram.head_size > 0 ? datagram.body.bytes() : bytes.subspan(totem::kDataHeaderBytes);
    event.hash = hash_bytes(payload);
    event.size = static_cast<std::uint32_t>(payload.size());
    recorder_->publish(event);
}

void FrameTrace::publish_join(const Where& where, totem::Bytes bytes) {
    const auto join = totem::decode_join(bytes);
    if (!join) {
        return;
    }
    recorder_->publish(Spoke{where,
                             static_cast<std::uint8_t>(totem::FrameType::kJoin),
                             RingId{id_of(where.node), join->ring_seq},
                             {}});
    if (join->from == totem::kNoNode && !join->failed.contains(id_of(where.node))) {
        recorder_->report({"frames", "M12", "a leave that excludes nobody but others", where});
    }
}

void FrameTrace::sent(const Where& where, const totem::Datagram& datagram,
                      const totem::RingConfig& config) {
    const totem::Bytes start = start_of(datagram);
    const auto type = totem::peek_type(start);
    TOTEM_CHECK(type);
    if (*type == totem::FrameType::kData) {
        publish_data(where, datagram);
    } else if (*type == totem::FrameType::kOrfToken) {
        if (const auto token = totem::decode_orf_token(start)) {
            token_ = totem::link::SentToken::of(*token);
            recorder_->publish(TokenSent{where, &*token});
            report_ring_invariant(*recorder_, totem::broken_invariant(*token, config), where);
            recorder_->publish(
                Spoke{where, static_cast<std::uint8_t>(*type), token->ring, token->seq});
        }
    } else if (*type == totem::FrameType::kCommitToken) {
        if (const auto token = totem::decode_commit_token(start)) {
            recorder_->publish(Spoke{where, static_cast<std::uint8_t>(*type), token->ring, {}});
        }
    } else if (*type == totem::FrameType::kJoin) {
        publish_join(where, start);
    } else if (*type == totem::FrameType::kHoldCancel) {
        if (const auto message = totem::decode_hold_cancel(start)) {
            recorder_->publish(Spoke{where, static_cast<std::uint8_t>(*type), message->ring, {}});
        }
    }
}

}  // namespace sim
