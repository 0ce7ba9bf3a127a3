#include "totem/knet/inbound.h"

#include <algorithm>
#include <utility>

#include "totem/core/check.h"
#include "totem/core/copy_bytes.h"
#include "totem/knet/config.h"

namespace totem::knet {

namespace {

std::size_t steps(std::uint16_t from, std::uint16_t to) {
    return static_cast<std::uint16_t>(to - from);
}

}  // namespace

void Inbound::forget() {
    delivered_.reset();
    partials_ = {};
}

void Inbound::advance(LinkId link, std::uint16_t number) {
    for (Partial& partial : partials_) {
        const std::uint16_t other = partial.of.number;
        if (partial.used != 0 && partial.link == link &&
            std::min(steps(other, number), steps(number, other)) >= kWindow) {
            partial = {};
        }
    }
    if (steps(number, newest_) < kWindow) {
        return;
    }
    if (steps(newest_, number) >= kWindow) {
        delivered_.reset();
        newest_ = number;
    }
    while (newest_ != number) {
        delivered_[++newest_ % kWindow] = false;
    }
}

FrameRef Inbound::add(Instant now, LinkId link, const Data& data, FrameRef payload,
                      FramePool& pool) {
    TOTEM_CHECK(data.index >= 1 && data.index <= data.count && !payload.empty());
    if (now - std::exchange(heard_at_, now) >= kForgetAfter) {
        forget();
    }
    advance(link, data.number);
    if (delivered_[data.number % kWindow] || payload.size() > kFrameBytesMax) {
        return {};
    }
    if (data.count > 1) {
        Partial& partial = partial_for(link, data);
        if (!store(partial, data.index, std::move(payload), pool)) {
            partial = {};
        }
        payload =
            partial.have.count() == data.count ? finish(std::exchange(partial, {})) : FrameRef{};
    }
    delivered_[data.number % kWindow] = !payload.empty();
    return payload;
}

Inbound::Partial& Inbound::partial_for(LinkId link, const Data& data) {
    auto* partial = std::ranges::find_if(partials_, [&](const Partial& other) {
        return other.used != 0 && other.link == link && other.of.number == data.number &&
               other.of.count == data.count && other.of.compression == data.compression;
    });
    if (partial == partials_.end()) {
        partial = std::ranges::min_element(partials_, {}, &Partial::used);
        *partial = {};
        partial->link = link;
        partial->of = data;
    }
    partial->used = ++uses_;
    return *partial;
}

bool Inbound::store(Partial& partial, std::uint8_t index, FrameRef payload, FramePool& pool) {
    partial.have[index] = true;
    if (index == partial.of.count) {
        partial.last = std::move(payload);
        return true;
    }
    const std::size_t piece = payload.size();
    if (partial.piece == 0 && (partial.of.count - 1U) * piece < kFrameBytesMax) {
        partial.piece = piece;
        partial.frame = pool.allocate(std::min(partial.of.count * piece, kFrameBytesMax));
    }
    if (piece != partial.piece) {
        return false;
    }
    copy_bytes(payload.bytes(), partial.frame.writable().subspan((index - 1U) * piece));
    return true;
}

FrameRef Inbound::finish(Partial partial) {
    const std::size_t offset = (partial.of.count - 1U) * partial.piece;
    if (offset + partial.last.size() > partial.frame.size()) {
        return {};
    }
    copy_bytes(partial.last.bytes(), partial.frame.writable().subspan(offset));
    partial.frame.truncate(offset + partial.last.size());
    return std::move(partial.frame);
}

}  // namespace totem::knet
