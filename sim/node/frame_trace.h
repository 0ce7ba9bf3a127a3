// FrameTrace: decodes the frames that a node's ring sends and receives into events for the
// checkers.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "sim/trace/recorder.h"
#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/core/node.h"
#include "totem/core/stats.h"
#include "totem/link/rider_codec.h"
#include "totem/link/token_flow.h"

namespace sim {

// The first bytes of a datagram, which hold its header.
[[nodiscard]] inline totem::Bytes start_of(const totem::Datagram& datagram) {
    return datagram.head_size > 0 ? totem::Bytes(datagram.head) : datagram.body.bytes();
}

// The frames that a ring has taken or refused. It stays when the link layer drops or holds one.
[[nodiscard]] inline std::uint64_t frames_seen(const totem::Node& node) {
    const totem::NodeStats& stats = node.stats();
    return stats.rx_msg_dropped + stats.orf_token_rx + stats.mcast_rx + stats.memb_join_rx +
           stats.memb_merge_detect_rx + stats.memb_commit_token_rx + stats.token_hold_cancel_rx;
}

class FrameTrace {
  public:
    struct Input {
        std::optional<totem::FrameType> type;  // absent: it is damaged, or no frame
        totem::Bytes frame;
        std::span<const totem::link::Rider> riders;  // the ring gets them before the frame
    };

    explicit FrameTrace(Recorder& recorder) : recorder_(&recorder) {}

    // The daemon is gone.
    void reset() { token_ = {}; }

    // Before `node` gets it. `ring` is the one that it installed last.
    void received(const Where& where, const Input& input, const totem::Node& node,
                  const std::optional<Configured>& ring);
    // After each step of `node`, before its effects. Publishes what received() has found, unless
    // the link layer has kept the frame from the ring.
    void stepped(const totem::Node& node);
    void sent(const Where& where, const totem::Datagram& datagram, const totem::RingConfig& config);

    // The ring of the last token that the node sent.
    [[nodiscard]] const RingId& token_ring() const noexcept { return token_.ring; }
    // Those of `frame`, if it is a token that has been round since the node last sent it.
    [[nodiscard]] std::vector<totem::link::Rider> new_riders(const totem::FrameRef& frame,
                                                             totem::FramePool& pool) const;

  private:
    void expect_held(const Where& where, totem::Bytes frame, const totem::Node& node,
                     const std::optional<Configured>& ring);
    void publish_data(const Where& where, const totem::Datagram& datagram);
    void publish_join(const Where& where, totem::Bytes bytes);

    Recorder* recorder_;
    totem::link::SentToken token_;
    // Of the frame that the next step brings:
    std::uint64_t frames_before_ = 0;
    std::vector<Held> held_;
};

}  // namespace sim
