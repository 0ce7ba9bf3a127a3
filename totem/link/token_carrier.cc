#include "totem/link/token_carrier.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/core/check.h"
#include "totem/core/codec.h"

namespace totem::link {

namespace {

// A token waits this long for its messages, plus twice the measured skew between the networks.
constexpr std::chrono::microseconds kTokenWaitMin{500};

void pass_up(std::optional<Received> frame, std::vector<Received>& frames) {
    if (frame) {
        frames.push_back(*std::move(frame));
    }
}

}  // namespace

TokenCarrier::TokenCarrier(const Settings& settings, Router& router, Relay& relay, FramePool& pool)
    : settings_(&settings),
      router_(&router),
      relay_(&relay),
      riders_(settings, router, relay, pool) {}

void TokenCarrier::plan(std::span<const NodeId> members, std::vector<NodeId> capable) {
    riders_.plan(members);
    members_ = static_cast<Duration::rep>(std::max<std::size_t>(members.size(), 1));
    capable_ = std::move(capable);
    all_capable_ = capable_.size() == members.size();
    if (!successor_takes_copies()) {
        repeater_.stop();
    }
}

bool TokenCarrier::successor_takes_copies() const {
    return all_capable_ || std::ranges::count(capable_, successor_) != 0;
}

bool TokenCarrier::send(Instant now, const Datagram& datagram, std::vector<Datagram>& out) {
    const Config& config = settings_->config;
    const auto token = decode_orf_token(datagram.body.bytes());
    TOTEM_CHECK(token);
    const SentToken sent = SentToken::of(*token);
    if (std::exchange(last_, sent) == sent) {  // the ring's own retransmission
        router_->send_everywhere(datagram, out);
        relay_->send(datagram, out);
        return !token->rtr.empty();
    }
    successor_ = datagram.to;
    const Datagram loaded = riders_.load(now, datagram, *token, out);
    router_->send_token(loaded, out);
    if (successor_takes_copies()) {
        router_->copy_token_if_lossy(loaded, out);
    }
    gate_.on_sent(sent);  // a reload may add a network before the token returns
    relay_->send(loaded, out);
    if (successor_takes_copies()) {
        const bool representative = token->ring.representative == config.self;
        repeater_.on_sent(now, sent, {datagram}, {representative, settings_->timing.contact / 10});
    }
    return !token->rtr.empty();
}

bool TokenCarrier::release_overdue(Instant now, std::vector<Received>& frames) {
    const auto deadline = gate_.deadline();
    if (!deadline || now < *deadline) {
        return false;
    }
    pass_up(gate_.release(), frames);
    return true;
}

bool TokenCarrier::repeat(Instant now, std::vector<Datagram>& out) {
    bool suspicious = false;
    while (const auto due = repeater_.take_due(now)) {
        router_->repeat(due->frame, out);
        relay_->send(due->frame, out);
        suspicious = suspicious || due->suspicious;
    }
    return suspicious && settings_->config.redundant();
}

void TokenCarrier::on_cancel_sent(Instant now, const Datagram& cancel) {
    if (all_capable_) {
        repeater_.on_cancel_sent(now, cancel);
    }
}

void TokenCarrier::receive(Instant now, const Received& received, std::vector<Received>& frames) {
    const Bytes bytes = received.frame.bytes();
    if (const auto header = decode_data_header(bytes)) {
        receive_data(received, *header, frames);
        return;
    }
    const auto token = decode_orf_token(bytes);
    if (!token) {
        frames.push_back(received);
        return;
    }
    for (const Rider& rider : riders_.unload(received.frame, *token)) {
        receive_data({received.link, rider.frame, received.source}, rider.header, frames);
    }
    repeater_.on_token(now, *token);
    if (all_capable_ && settings_->config.redundant()) {
        pass_up(gate_.on_token(received, *token, now + longest_wait()), frames);
    } else {
        frames.push_back(received);
    }
}

void TokenCarrier::receive_data(const Received& received, const DataHeader& header,
                                std::vector<Received>& frames) {
    frames.push_back(received);
    repeater_.on_data(header);
    if (all_capable_) {
        pass_up(gate_.on_data(header), frames);
    }
}

// Even if every member waits in one rotation, the token stays far from its timeout.
Duration TokenCarrier::longest_wait() const {
    const Duration timeout = settings_->config.token;
    return std::min<Duration>(kTokenWaitMin + 2 * skew_, timeout / (8 * members_));
}

}  // namespace totem::link
