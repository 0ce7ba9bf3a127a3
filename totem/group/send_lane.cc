#include "totem/group/send_lane.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "totem/core/byte_io.h"
#include "totem/core/check.h"
#include "totem/core/codec.h"
#include "totem/core/copy_bytes.h"
#include "totem/group/messages.h"

namespace totem::group {
namespace {

constexpr std::size_t kFrameDataMin = 64;
constexpr std::size_t kFrameDataMax = 65'535;  // so that the length of any part fits 16 bits
constexpr std::uint8_t kFragmentMax = 255;
// A message does not begin in less room than this: its first part would not even tell receivers how
// long it will be, and would cost them more than it saves.
constexpr std::size_t kFirstPartMin = 64;
// After so many frames that continue each other the next message begins in one of its own. A
// receiver that is out of step, as after a forged frame, understands nothing before that.
constexpr std::uint8_t kChainFrames = 32;

// What one frame carries of one message, when it carries nothing else.
constexpr std::size_t whole_max(std::size_t frame_data_max) {
    return frame_data_max - kPackedHeadBytes - kPackedLengthBytes;
}

// Parts that one frame may hold. A real message has 21 bytes at least, so that this never binds.
constexpr std::size_t parts_max(std::size_t frame_data_max) { return frame_data_max / 16; }

// 1 to 255, then 1 again: 0 means "not fragmented".
constexpr std::uint8_t after(std::uint8_t fragment) {
    return fragment == kFragmentMax ? std::uint8_t{1} : static_cast<std::uint8_t>(fragment + 1);
}

// Walks over the pieces of a message as if they were one run of bytes.
class PieceCursor {
  public:
    explicit PieceCursor(const Pieces& pieces) : current_(pieces.head), rest_(pieces.parts) {}

    // The next bytes that lie together, `most` of them at most; not empty before the end.
    [[nodiscard]] std::span<const std::byte> next(std::size_t most) {
        while (current_.empty() && !rest_.empty()) {
            current_ = rest_.front();
            rest_ = rest_.subspan(1);
        }
        const auto run = current_.first(std::min(most, current_.size()));
        current_ = current_.subspan(run.size());
        return run;
    }

  private:
    std::span<const std::byte> current_;
    std::span<const std::span<const std::byte>> rest_;
};

}  // namespace

std::size_t Pieces::bytes() const noexcept {
    std::size_t total = head.size();
    for (const auto part : parts) {
        total += part.size();
    }
    return total;
}

SendLane::SendLane(FramePool& pool, std::size_t frame_data_max) : pool_(&pool) {
    set_frame_data_max(frame_data_max);
}

void SendLane::set_frame_data_max(std::size_t bytes) {
    frame_data_max_ = std::clamp(bytes, kFrameDataMin, kFrameDataMax);
}

std::size_t SendLane::frames_for(std::size_t bytes) const noexcept {
    const std::size_t per_frame = whole_max(frame_data_max_);
    return std::max<std::size_t>(1, (bytes + per_frame - 1) / per_frame);
}

std::size_t SendLane::frames() const noexcept {
    return ready_.size() - ready_head_ + (open_.empty() ? 0U : 1U);
}

void SendLane::push(Guarantee guarantee, const Pieces& message) {
    std::size_t left = message.bytes();
    TOTEM_CHECK(left > 0 && left <= kMessageBytesMax);
    pushed_bytes_ += left;
    if (!open_.empty() && !joins_open_frame(guarantee, left)) {
        queue(close_frame(0));
    }
    for (PieceCursor cursor(message);;) {
        if (open_.empty()) {
            open_frame(guarantee);
        }
        const std::size_t part = std::min(left, open_room());
        for (std::size_t copied = 0; copied < part;) {
            const auto run = cursor.next(part - copied);
            append(run);
            copied += run.size();
        }
        open_lengths_.push_back(static_cast<std::uint16_t>(part));
        left -= part;
        if (left == 0) {
            return;
        }
        queue(close_frame(after(last_fragment_)));
    }
}

MessageSource::Outgoing SendLane::take() {
    Ready ready = next();
    ++taken_;
    mid_message_ = ready.fragmented != 0;
    if (ready.fragmented == 0 || ready.begins) {
        chain_.clear();
    }
    if (ready.fragmented != 0) {
        chain_.push_back(ready);
    }
    return {std::move(ready.frame), ready.guarantee};
}

SendLane::Ready SendLane::next() {
    if (ready_head_ == ready_.size()) {
        TOTEM_CHECK(!open_.empty());
        return close_frame(0);
    }
    Ready ready = std::move(ready_[ready_head_]);
    ++ready_head_;
    if (ready_head_ == ready_.size()) {
        ready_.clear();
        ready_head_ = 0;
    }
    return ready;
}

void SendLane::clear(const Pieces& filler) {
    ready_.clear();
    ready_head_ = 0;
    open_ = {};
    open_lengths_.clear();
    last_fragment_ = 0;
    // The chain stays open until the ring has taken the filler, which the next clear() may
    // overtake.
    if (!chain_.empty()) {
        push(Guarantee::kAgreed, filler);
        queue(close_frame(0));
    }
}

void SendLane::send_again(const Pieces& filler) {
    if (chain_.empty()) {
        return;
    }
    // The frames that were taken belong to the ring, which writes its header into them: copies go.
    std::vector<Ready> again;
    again.reserve(chain_.size() + 1 + ready_.size() - ready_head_);
    SendLane breaker(*pool_, frame_data_max_);
    breaker.push(chain_.front().guarantee, filler);
    again.push_back(breaker.close_frame(0));
    for (const Ready& sent : chain_) {
        again.push_back(sent.begins ? beginning_alone(sent)
                                    : Ready{pool_->copy(sent.frame.bytes()), sent.guarantee,
                                            sent.fragmented, false});
    }
    std::move(ready_.begin() + static_cast<std::ptrdiff_t>(ready_head_), ready_.end(),
              std::back_inserter(again));
    ready_ = std::move(again);
    ready_head_ = 0;
    chain_.clear();
}

void SendLane::hash(StateHash& into) const {
    into.add(std::uint64_t{frames()}).add(pushed_bytes_).add(taken_);
    into.add(std::uint64_t{chain_.size()}).add(std::uint64_t{open_end_});
}

std::size_t SendLane::open_room() const noexcept {
    const std::size_t used = kPackedHeadBytes + kPackedLengthBytes * (open_lengths_.size() + 1) +
                             (open_end_ - open_start_);
    const bool table_full = open_lengths_.size() >= parts_max(open_data_max_);
    return table_full || used >= open_data_max_ ? 0 : open_data_max_ - used;
}

bool SendLane::joins_open_frame(Guarantee guarantee, std::size_t bytes) const noexcept {
    const std::size_t room = open_room();
    return guarantee == open_guarantee_ &&
           (bytes <= room || (room >= kFirstPartMin && last_fragment_ < kChainFrames));
}

void SendLane::open_frame(Guarantee guarantee) {
    open_data_max_ = frame_data_max_;
    open_start_ =
        kDataHeaderBytes + kPackedHeadBytes + kPackedLengthBytes * parts_max(frame_data_max_);
    open_end_ = open_start_;
    open_ = pool_->allocate(open_start_ + whole_max(frame_data_max_));
    open_guarantee_ = guarantee;
    open_lengths_.clear();
}

void SendLane::append(std::span<const std::byte> bytes) {
    if (!bytes.empty()) {
        std::memcpy(open_.writable().subspan(open_end_, bytes.size()).data(), bytes.data(),
                    bytes.size());
        open_end_ += bytes.size();
    }
}

SendLane::Ready SendLane::close_frame(std::uint8_t fragmented) {
    const std::size_t table = kPackedLengthBytes * open_lengths_.size();
    const std::size_t head_start = open_start_ - table - kPackedHeadBytes;
    auto head = open_.writable().subspan(head_start, kPackedHeadBytes + table);
    encode_packed_head(
        {fragmented, last_fragment_, static_cast<std::uint16_t>(open_lengths_.size())}, head);
    ByteWriter lengths(head.subspan(kPackedHeadBytes));
    for (const std::uint16_t length : open_lengths_) {
        lengths.u16(length);
    }
    const std::size_t start = head_start - kDataHeaderBytes;
    const bool begins = fragmented != 0 && (open_lengths_.size() > 1 || last_fragment_ == 0);
    Ready ready{open_.slice(start, open_end_ - start), open_guarantee_, fragmented, begins};
    open_ = {};
    open_lengths_.clear();
    last_fragment_ = fragmented;
    return ready;
}

SendLane::Ready SendLane::beginning_alone(const Ready& sent) const {
    const auto packed = sent.frame.bytes().subspan(kDataHeaderBytes);
    const auto shared = decode_packed_head(packed);
    TOTEM_CHECK(shared.has_value());
    const std::size_t length = packed_length(packed, shared->count - std::size_t{1});
    Ready alone{pool_->allocate(kDataHeaderBytes + kPackedHeadBytes + kPackedLengthBytes + length),
                sent.guarantee, sent.fragmented, true};
    const auto out = alone.frame.writable().subspan(kDataHeaderBytes);
    encode_packed_head({sent.fragmented, 0, 1}, out);
    ByteWriter(out.subspan(kPackedHeadBytes)).u16(static_cast<std::uint16_t>(length));
    copy_bytes(packed.last(length), out.subspan(kPackedHeadBytes + kPackedLengthBytes));
    return alone;
}

void SendLane::queue(Ready ready) {
    // The taken front is cut off once it is the larger part: a constant cost per frame.
    if (ready_head_ > ready_.size() - ready_head_ && ready_.size() == ready_.capacity()) {
        ready_.erase(ready_.begin(), ready_.begin() + static_cast<std::ptrdiff_t>(ready_head_));
        ready_head_ = 0;
    }
    ready_.push_back(std::move(ready));
}

}  // namespace totem::group
