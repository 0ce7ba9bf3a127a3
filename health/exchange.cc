#include "health/exchange.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <ranges>
#include <string>

#include "totem/group/messages.h"
#include "totem/group/state_hash.h"
#include "totem/group/struct_io.h"

namespace health {

namespace {

constexpr std::uint16_t kEventsFunction = 0;
constexpr std::size_t kClockBytes = 8;
constexpr std::size_t kMessageBytes = 1000;  // a message ends with the line that passes this size
constexpr std::size_t kReceivedBytesMax = 4096;
// Lets the applications recover from a membership change first.
constexpr std::chrono::milliseconds kAfterSync{100};
// A smaller difference between two clocks is more likely the delay of the message.
constexpr Millis kSkewMin = 1000;

// Every node sees the other kinds by itself.
bool is_shared(Kind kind) { return !is<Membership, Quorum, Path, Killed, Margin, Peer>(kind); }

}  // namespace

void Exchange::on_configuration(const totem::Configuration& change, totem::group::Outbox& /*out*/) {
    settled_ = false;
    in_flight_ = false;
    alone_ = change.members.size() < 2;
    for (const NodeId node : change.joined) {
        insert(joined_, node);
    }
}

void Exchange::on_sync_complete(totem::group::Outbox& out) {
    settled_ = true;
    if (!alone_) {
        out.wake_at(id(), out.now() + kAfterSync);
    }
}

void Exchange::on_wake(totem::group::Outbox& out) {
    if (settled_ && !alone_) {
        queue_events();
        send(out);
        out.wake_at(id(), out.now() + kInterval);
    }
}

void Exchange::queue_events() {
    const auto& own = journal_->own();
    std::size_t repeats = joined_.empty() ? 0 : kRepeatedOnJoin;
    for (const auto& entry : std::views::reverse(own)) {
        const bool is_new = queued_up_to_ >= 0 && entry.id > queued_up_to_;
        if (!is_new && repeats == 0 && joined_.empty()) {
            break;
        }
        bool wanted = is_new && is_shared(entry.kind);
        if (is<Lost>(entry.kind)) {
            wanted = std::erase(joined_, entry.peer) != 0 || wanted;
        } else if (is_shared(entry.kind) && repeats > 0) {
            --repeats;
            wanted = true;
        }
        if (wanted) {
            pending_.insert(entry.id);
        }
    }
    joined_.clear();
    queued_up_to_ = own.empty() ? 0 : own.back().id;
}

void Exchange::send(totem::group::Outbox& out) {
    const auto& own = journal_->own();
    if (in_flight_ || own.empty()) {
        return;
    }
    pending_.erase(pending_.begin(), pending_.lower_bound(own.front().id));
    std::string lines;
    for (auto id = pending_.begin(); id != pending_.end() && lines.size() < kMessageBytes; ++id) {
        lines += std::ranges::lower_bound(own, *id, {}, &Journal::Entry::id)->line;
    }
    if (lines.empty()) {
        return;
    }
    std::array<std::byte, kClockBytes> clock{};
    totem::group::StructWriter(clock).u64(0, static_cast<std::uint64_t>(journal_->wall(out.now())));
    const std::array<std::span<const std::byte>, 2> parts{clock, totem::group::as_byte_span(lines)};
    // The message is dropped if the ring ends first, so the time in it is never old.
    in_flight_ = out.multicast_in_ring(id(), kEventsFunction, parts);
}

void Exchange::on_message(NodeId sender, std::uint16_t function, const totem::FrameRef& message,
                          totem::group::Outbox& out) {
    constexpr std::size_t kLinesAt = totem::group::kServiceHeaderBytes + kClockBytes;
    if (function != kEventsFunction || message.size() < kLinesAt ||
        message.size() > kReceivedBytesMax) {
        return;
    }
    std::vector<Event> events = decode(totem::group::as_text(message.bytes().subspan(kLinesAt)));
    if (sender == journal_->self()) {
        for (const Event& event : events) {
            pending_.erase(event.stamp().id);
        }
        in_flight_ = false;
        if (settled_ && !events.empty()) {
            send(out);
        }
        return;
    }
    const std::uint64_t clock =
        totem::group::StructReader(message.bytes()).u64(totem::group::kServiceHeaderBytes);
    const Millis skew =
        journal_->wall(out.now()) - static_cast<Millis>(std::min<std::uint64_t>(clock, kNumberMax));
    for (Event& event : events) {
        if (event.stamp().node == sender && is_shared(event.kind())) {
            event.stamp().time += std::abs(skew) < kSkewMin ? 0 : skew;
            journal_->add(event);
        }
    }
}

std::uint64_t Exchange::state_hash() const {
    totem::group::StateHash hash;
    for (const std::int64_t id : pending_) {
        hash.add(static_cast<std::uint64_t>(id));
    }
    hash.add(joined_).add(static_cast<std::uint64_t>(queued_up_to_)).add(journal_->revision());
    hash.add(std::uint64_t{alone_}).add(std::uint64_t{settled_}).add(std::uint64_t{in_flight_});
    return hash.value();
}

}  // namespace health
