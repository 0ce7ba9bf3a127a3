#include "totem/link/fragments.h"

#include <algorithm>
#include <span>
#include <utility>

#include "totem/core/copy_bytes.h"
#include "totem/link/size_search.h"

namespace totem::link {

namespace {

// Fits one packet of knet on Ethernet, with IPv6 and encryption.
constexpr std::size_t kResentPieceBytes = 1280;
// 2^32 divided by the golden ratio. Its multiples spread evenly, however many there are.
constexpr std::uint32_t kGoldenStep = 2654435769U;

bool stays_whole(const Datagram& datagram, std::size_t limit) {
    const std::size_t total = datagram.head_size + datagram.body.size();
    return total <= limit || total > UINT16_MAX;
}

}  // namespace

void Fragmenter::send(const Datagram& datagram, std::size_t limit, std::vector<Datagram>& out) {
    limit = std::max<std::size_t>(limit, SizeSearch::kFloor);
    if (stays_whole(datagram, limit)) {
        out.push_back(datagram);
    } else {
        cut(datagram, limit, next_id_++, out);
    }
}

void Fragmenter::resend(const Datagram& datagram, const DataHeader& header, std::size_t limit,
                        std::vector<Datagram>& out) {
    limit = std::clamp<std::size_t>(limit, SizeSearch::kFloor, kResentPieceBytes);
    if (stays_whole(datagram, limit)) {
        out.push_back(datagram);
        return;
    }
    auto* resent = std::ranges::find_if(resent_, [&header](const Resent& other) {
        return other.times != 0 && other.ring == header.ring && other.seq == header.seq;
    });
    if (resent == resent_.end()) {
        resent = &resent_[std::exchange(next_resent_, (next_resent_ + 1) % resent_.size())];
        *resent = {header.ring, header.seq, next_id_++};
    }
    const std::size_t first = out.size();
    cut(datagram, limit, resent->id, out);
    const auto pieces = std::span(out).subspan(first);
    const std::uint32_t fraction = resent->times++ * kGoldenStep;
    const auto start = static_cast<std::ptrdiff_t>((fraction * pieces.size()) >> 32U);
    std::ranges::rotate(pieces, pieces.begin() + start);
}

void Fragmenter::cut(const Datagram& datagram, std::size_t limit, std::uint32_t id,
                     std::vector<Datagram>& out) {
    const std::size_t total = datagram.head_size + datagram.body.size();
    const FrameRef whole = datagram.head_size == 0 ? datagram.body : flatten(*pool_, datagram);
    const std::size_t piece = limit - kFragmentHeaderBytes;
    Fragment fragment{self_, id, static_cast<std::uint16_t>(total),
                      static_cast<std::uint16_t>(piece), 0};
    for (std::size_t offset = 0; offset < total; offset += piece, ++fragment.index) {
        Datagram& part = out.emplace_back();
        part.link = datagram.link;
        part.to = datagram.to;
        part.retransmits = datagram.retransmits;
        part.head_size = kFragmentHeaderBytes;
        encode_fragment_header(fragment, std::span(part.head).first<kFragmentHeaderBytes>());
        part.body = whole.slice(offset, std::min(piece, total - offset));
    }
}

void Reassembler::expire(Instant now) {
    if (last_piece_ && now - *last_piece_ > kForgetAfter) {
        *this = Reassembler(*pool_);
    }
}

FrameRef Reassembler::add(Instant now, const Fragment& fragment, Bytes piece) {
    expire(now);
    last_piece_ = now;
    auto* slot = std::ranges::find_if(slots_, [&fragment](const Slot& other) {
        return !other.frame.empty() && other.of.from == fragment.from &&
               other.of.id == fragment.id && other.of.total == fragment.total &&
               other.of.piece == fragment.piece;
    });
    if (slot == slots_.end()) {
        slot = &slots_[std::exchange(next_slot_, (next_slot_ + 1) % slots_.size())];
        *slot = {fragment, pool_->allocate(fragment.total), {}, fragment.total};
    }
    if (slot->have[fragment.index]) {
        return {};
    }
    slot->have[fragment.index] = true;
    copy_bytes(piece, slot->frame.writable().subspan(std::size_t{fragment.index} * fragment.piece));
    slot->missing -= piece.size();
    return slot->missing == 0 ? std::exchange(slot->frame, {}) : FrameRef{};
}

}  // namespace totem::link
