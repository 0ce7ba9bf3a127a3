#include "totem/link/riders.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace totem::link {

namespace {

// A busy ring sends no merge_detect, so other rings know of it only by its multicasts.
constexpr std::chrono::milliseconds kMulticastEvery{100};
// With longer hops, the wait for the token costs more than the datagrams.
constexpr std::chrono::microseconds kHopMax{500};
// A ring whose rotations have all been slower for so long has a slow line, and is not merely busy.
constexpr std::chrono::seconds kSlowFor{2};
// Of a token with riders, where the transport has larger frames and fragments them by itself.
constexpr std::size_t kLoadedBytesMax = 4096;

bool is_token(const Datagram& datagram) {
    const auto type = peek_type(datagram.body.bytes());
    return datagram.head_size == 0 && type && *type == FrameType::kOrfToken;
}

}  // namespace

void Riders::plan(std::span<const NodeId> members) {
    members_ = std::ssize(members);
    outsiders_ = std::ranges::any_of(settings_->config.nodes, [members](NodeId node) {
        return !std::ranges::binary_search(members, node);
    });
}

std::span<const Rider> Riders::unload(const FrameRef& frame, const OrfToken& token) {
    if (frame.size() == bare_size(token) || !sent_.followed_by(token)) {
        return {};
    }
    decode_riders(*pool_, frame, token, aboard_);
    return aboard_;
}

// Those of the successor have been everywhere, and so have any from before this node's last visit.
void Riders::drop_arrived(const OrfToken& token, NodeId successor) {
    std::erase_if(aboard_, [&](const Rider& rider) {
        return rider.header.from == successor || !(rider.header.ring == token.ring) ||
               rider.header.seq <= sent_.seq;
    });
}

// No larger than a full multicast, so that an envelope fits around it too.
bool Riders::fit(const OrfToken& token) const {
    std::size_t size = bare_size(token) + kRidersMarkBytes;
    for (const Rider& rider : aboard_) {
        size += rider.packed.size();
    }
    return aboard_.size() <= kRidersMax &&
           size <= std::min({settings_->config.frame_max - kDataHeaderBytes, kLoadedBytesMax,
                             router_->smallest_limit()});
}

bool Riders::board_all(std::span<const Datagram> frames, const OrfToken& token,
                       FindHeaders find_headers) {
    const std::size_t before = aboard_.size();
    const bool all = std::ranges::all_of(frames, [&](const Datagram& datagram) {
        const auto header = decode_data_header(datagram.body.bytes());
        if (header->encapsulated || datagram.body.size() > kRiderBytesMax) {
            return false;
        }
        aboard_.push_back(make_rider(*pool_, *header, datagram.body, find_headers));
        return fit(token);
    });
    aboard_.resize(all ? aboard_.size() : before);
    return all;
}

std::span<const Datagram> Riders::board(Instant now, std::span<const Datagram> step,
                                        FindHeaders find_headers) {
    const auto last = std::ranges::find_if(step, is_token);
    if (last == step.begin() || last == step.end() || last->to == settings_->config.self ||
        settings_->config.multicast || slow_for_ >= kSlowFor) {
        return {};
    }
    const auto token = decode_orf_token(last->body.bytes());
    if (!token || !(token->ring == allowed_) || !(token->ring == sent_.ring)) {
        return {};
    }
    // Retransmissions come first, and go straight to whoever lacks them.
    const auto first = std::find_if(step.begin(), last, [this](const Datagram& datagram) {
        const auto header = decode_data_header(datagram.body.bytes());
        return header && header->from == settings_->config.self && sent_.seq < header->seq;
    });
    const std::span frames(first, last);
    if (frames.empty()) {
        return {};
    }
    drop_arrived(*token, last->to);
    const bool unheard = outsiders_ && (!multicast_at_ || now - *multicast_at_ >= kMulticastEvery);
    const bool alone = token->seq - sent_.seq == frames.size();
    if (!unheard && !alone && board_all(frames, *token, find_headers)) {
        return frames;
    }
    multicast_at_ = now;
    return {};
}

// The token of an idle ring may have been held, so only a rotation after new messages is slow.
void Riders::time_rotation(Instant now, const OrfToken& token) {
    const Duration rotation = now - sent_at_;
    if (!(token.ring == sent_.ring)) {
        slow_for_ = kSlowFor;
    } else if (rotation <= members_ * kHopMax) {
        slow_for_ = {};
    } else if (busy_ && slow_for_ < kSlowFor) {
        slow_for_ += rotation;
    }
    busy_ = !(token.seq == sent_.seq);
}

Datagram Riders::load(Instant now, const Datagram& datagram, const OrfToken& token,
                      std::vector<Datagram>& out) {
    drop_arrived(token, datagram.to);
    time_rotation(now, token);
    sent_ = SentToken::of(token);
    sent_at_ = now;
    while (!aboard_.empty() && !fit(token)) {
        const Datagram alone{.body = std::move(aboard_.front().frame)};
        aboard_.erase(aboard_.begin());
        router_->send_data(alone, out);
        relay_->send(alone, out);
    }
    Datagram loaded = datagram;
    if (!aboard_.empty()) {
        loaded.body = encode_riders(*pool_, datagram.body.bytes(), aboard_);
        aboard_.clear();
    }
    return loaded;
}

}  // namespace totem::link
