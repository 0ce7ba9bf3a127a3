// FrameTrace: decodes the frames that a node's ring sends and receives into events for the
// checkers.
#pragma once

#include <optional>

#include "sim/trace/recorder.h"
#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/core/node.h"

namespace sim {

// The first bytes of a datagram, which hold its header.
[[nodiscard]] inline totem::Bytes start_of(const totem::Datagram& datagram) {
    return datagram.head_size > 0 ? totem::Bytes(datagram.head) : datagram.body.bytes();
}

class FrameTrace {
  public:
    struct Input {
        std::optional<totem::FrameType> type;  // absent: it is damaged, or no frame
        totem::Bytes frame;
    };

    explicit FrameTrace(Recorder& recorder) : recorder_(&recorder) {}

    // The daemon is gone.
    void reset() { token_ring_ = {}; }

    // Before `node` gets it. `ring` is the one that it installed last.
    void received(const Where& where, const Input& input, const totem::Node& node,
                  const std::optional<Configured>& ring);
    void sent(const Where& where, const totem::Datagram& datagram, const totem::Node& node);

    // The ring of the last token that the node sent.
    [[nodiscard]] const RingId& token_ring() const noexcept { return token_ring_; }

  private:
    void publish_held(const Where& where, totem::Bytes frame, const totem::Node& node,
                      const std::optional<Configured>& ring);
    void publish_recovered(const Where& where, const totem::DataHeader& outer, totem::Bytes frame);
    void publish_data(const Where& where, const totem::Datagram& datagram);
    void publish_join(const Where& where, totem::Bytes bytes);

    Recorder* recorder_;
    RingId token_ring_;
};

}  // namespace sim
