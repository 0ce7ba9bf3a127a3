// BatchOrder: collects the frames of one receive batch, and puts the tokens behind the others. A
// token would otherwise report messages as missing that have already arrived.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "totem/core/codec.h"
#include "totem/core/effects.h"

namespace totem::net {

// The type byte of a frame, unchecked.
[[nodiscard]] inline std::optional<FrameType> type_in(std::span<const std::byte> frame) {
    constexpr std::size_t kTypeOffset = 3;
    return frame.size() > kTypeOffset ? std::optional(static_cast<FrameType>(frame[kTypeOffset]))
                                      : std::nullopt;
}

[[nodiscard]] inline std::optional<FrameType> type_in(const Datagram& datagram) {
    const auto head = std::span(datagram.head).first(datagram.head_size);
    return type_in(head.empty() ? datagram.body.bytes() : head);
}

[[nodiscard]] inline bool is_token(std::optional<FrameType> type) {
    return type == FrameType::kOrfToken || type == FrameType::kCommitToken;
}

class BatchOrder {
  public:
    void add(Received received) {
        (is_token(type_in(received.frame.bytes())) ? tokens_ : frames_)
            .push_back(std::move(received));
    }
    // Valid until clear(). Each kind keeps its order of arrival.
    [[nodiscard]] std::span<Received> ordered() {
        std::ranges::move(tokens_, std::back_inserter(frames_));
        tokens_.clear();
        return frames_;
    }
    void clear() { frames_.clear(); }

  private:
    std::vector<Received> frames_;
    std::vector<Received> tokens_;
};

}  // namespace totem::net
