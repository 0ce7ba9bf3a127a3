// The regular token, and the messages that it puts in order (totem.md 5).
#include <algorithm>
#include <utility>

#include "totem/core/copy_bytes.h"
#include "totem/core/delivery.h"
#include "totem/core/machine.h"

namespace totem {

void Machine::on_token(const FrameRef& frame) {
    auto token = decode_orf_token(frame.bytes());
    if (!token) {
        return refuse(frame.bytes(), static_cast<std::uint64_t>(token.error()));
    }
    const bool other_ring = !(token->ring == ring_);
    const bool repeated = Seq{token->token_seq} <= token_seq_;
    const bool listens = in_ring();
    if (!listens || other_ring || repeated) {
        const TokenDrop why = !listens     ? TokenDrop::kWrongState
                              : other_ring ? TokenDrop::kOtherRing
                                           : TokenDrop::kRepeated;
        ++context_.stats.tokens_dropped[static_cast<std::size_t>(why)];
        return context_.trace({.kind = TraceKind::kTokenDropped,
                               .peer = token->from,
                               .ring = token->ring,
                               .a = token->token_seq,
                               .b = static_cast<std::uint64_t>(why)});
    }
    if (!plausible(*token)) {
        return refuse(frame.bytes(), FrameRefusal::kImplausible);
    }
    visit(*token);
}

// What every correct member guarantees; anything else would make this node number or request
// messages wrongly.
bool Machine::plausible(const OrfToken& token) const {
    const NodeList& members = forming_members_;
    return members.contains(token.from) &&
           (token.aru_addr == kNoNode || members.contains(token.aru_addr)) &&
           token.aru <= token.seq && current().high_seq() <= token.seq &&
           token.seq - current().released() <= ReceiveWindow::kCapacity;
}

void Machine::count_visit(const OrfToken& token) {
    NodeStats& stats = context_.stats;
    ++stats.orf_token_rx;
    if (stats.last_token) {
        const auto gap =
            std::chrono::duration_cast<std::chrono::milliseconds>(context_.now - *stats.last_token);
        stats.mtt_rx_token = static_cast<std::uint32_t>(
            (std::uint64_t{stats.mtt_rx_token} * 15 + static_cast<std::uint64_t>(gap.count())) /
            16);
    }
    stats.avg_backlog_calc = static_cast<std::uint32_t>(
        (std::uint64_t{stats.avg_backlog_calc} * 15 + token.backlog) / 16);
    stats.last_token = context_.now;
    context_.trace({.kind = TraceKind::kTokenReceived,
                    .peer = token.from,
                    .ring = ring_,
                    .a = token.seq.value,
                    .b = token.token_seq,
                    .c = token.aru.value});
}

// A multicast may come after the token, but not by a whole slow rotation.
std::uint32_t Machine::misses_before_request() const {
    const Duration rotation = context_.now - context_.stats.last_token.value_or(context_.now);
    const bool slow = config().slow_rotation.count() != 0 && rotation >= config().slow_rotation;
    return slow ? std::min(config().miss_count_const, 2U) : config().miss_count_const;
}

void Machine::visit(OrfToken& token) {
    const std::uint32_t misses = misses_before_request();
    count_visit(token);
    watch_idle(token);
    const bool operational = state_ == State::kOperational;
    current().token_received(token.aru);
    release();

    const std::size_t backlog = operational ? context_.source->backlog() : recovery_.backlog();
    std::uint32_t allowed = flow_.allowance(config(), token, backlog);
    // A member that lacks many messages would otherwise silence the one that answers it first.
    const bool keeps_one = operational && allowed > 1 && backlog > 0 && room(token) > 0;
    const std::uint32_t again = retransmit(token, allowed - (keeps_one ? 1 : 0));
    current().request_gaps(token, misses, [this](Seq seq) {
        context_.trace({.kind = TraceKind::kRequested, .ring = ring_, .a = seq.value});
    });
    const std::uint32_t fresh = originate(token, allowed - again);
    flow_.settle(token, again + fresh);
    if (again + fresh > 0 || !token.rtr.empty()) {
        hold_rule_.stir();
    }
    lower_or_raise_aru(token);
    current().token_sent(token.aru);
    token_seq_ = {token.token_seq};
    ++token.token_seq;
    if (gathers_for_stuck_member(token) || gathers_for_full_recovery(token)) {
        return;
    }
    if (!operational && recovery_.visit(token, forming_.aru())) {
        enter_operational();
    }
    const bool hold = representative() && hold_rule_.representative_holds(config());
    believes_held_ = !representative() && hold_rule_.member_believes_held(config());
    start(TimerId::kTokenLoss, config().token);
    pass_on(token, hold);
    if (state_ == State::kOperational) {
        deliver_regular(installed_, ring_, *context_.out);
    }
    if (operational) {
        everybody_installed_ = true;
        admit_newcomer(GatherReason::kJoinOperational);
    }
}

// The merge timer runs while the ring is idle; whoever would merge hears the representative then.
void Machine::watch_idle(const OrfToken& token) {
    if (!hold_rule_.visit(token)) {
        timers_.cancel(TimerId::kMerge);
    } else if (representative() && !timers_.running(TimerId::kMerge)) {
        start(TimerId::kMerge, config().merge);
    }
    timers_.cancel(TimerId::kHold);
}

void Machine::release() {
    if (state_ == State::kOperational && installed_.release()) {
        context_.trace(
            {.kind = TraceKind::kReleased, .ring = ring_, .a = installed_.released().value});
    }
}

std::uint32_t Machine::retransmit(OrfToken& token, std::uint32_t allowed) {
    std::uint32_t sent = 0;
    for (std::size_t i = 0; i < token.rtr.size() && sent < allowed;) {
        const RtrEntry request = token.rtr[i];
        // Served late, when everybody had it already: nobody could ever take it off again.
        if (request.ring == ring_ && request.seq <= current().released()) {
            token.rtr.erase(i);
            continue;
        }
        const ReceiveWindow::Entry* entry =
            request.ring == ring_ ? current().find(request.seq) : nullptr;
        if (entry == nullptr) {
            ++i;
            continue;
        }
        context_.multicast(entry->frame);
        context_.out->datagrams.back().retransmits = request.seq;
        ++context_.stats.mcast_retx;
        ++sent;
        context_.trace({.kind = TraceKind::kRetransmitted, .ring = ring_, .a = request.seq.value});
        if (stuck_rule_.all_holders_answer()) {
            ++i;
        } else {
            token.rtr.erase(i);
        }
    }
    return sent;
}

// Numbers that might not fit into the slowest member's window are not given out.
std::uint32_t Machine::room(const OrfToken& token) const {
    const std::uint64_t taken = token.seq - current().released() + config().window_size;
    return static_cast<std::uint32_t>(ReceiveWindow::kCapacity -
                                      std::min<std::uint64_t>(taken, ReceiveWindow::kCapacity));
}

// A forming ring releases nothing, so that it carries one window of messages at most. When all hold
// those and there are more, the next ring goes on where this one ended.
bool Machine::gathers_for_full_recovery(const OrfToken& token) {
    const bool full = state_ == State::kRecovery && recovery_.backlog() > 0 && room(token) == 0;
    if (!full || !(token.aru == token.seq)) {
        return false;
    }
    enter_gather(GatherReason::kRecoveryFull);
    return true;
}

// New messages in OPERATIONAL, those of the old ring in RECOVERY.
std::uint32_t Machine::originate(OrfToken& token, std::uint32_t allowed) {
    const bool operational = state_ == State::kOperational;
    const std::size_t waiting = operational ? context_.source->backlog() : recovery_.backlog();
    const auto count =
        static_cast<std::uint32_t>(std::min<std::size_t>(std::min(allowed, room(token)), waiting));
    for (std::uint32_t i = 0; i < count; ++i) {
        ++token.seq;
        ReceiveWindow::Entry entry;
        entry.from = self();
        entry.frame = next_frame(token.seq, entry);
        context_.multicast(entry.frame);
        ++context_.stats.mcast_tx;
        context_.trace({.kind = TraceKind::kOriginated, .ring = ring_, .a = token.seq.value});
        const auto result = current().insert(token.seq, std::move(entry));
        TOTEM_CHECK(result == ReceiveWindow::Insert::kStored);
    }
    return count;
}

// The next frame to send as message `seq`, header and all; fills the rest of `entry`.
FrameRef Machine::next_frame(Seq seq, ReceiveWindow::Entry& entry) {
    DataHeader header{.from = self(), .system_from = self(), .seq = seq, .ring = ring_};
    header.this_seqno = frames_sent_;
    frames_sent_ =
        static_cast<std::int32_t>((static_cast<std::uint32_t>(frames_sent_) + 1U) & 0x7FFFFFFFU);
    FrameRef frame;
    if (state_ == State::kOperational) {
        MessageSource::Outgoing outgoing = context_.source->take();
        frame = std::move(outgoing.frame);
        header.guarantee = outgoing.guarantee;
    } else {
        const Seq old = recovery_.take(installed_);
        const Bytes inner = installed_.find(old)->frame.bytes();
        frame = context_.pool->allocate(kDataHeaderBytes + inner.size());
        copy_bytes(inner, frame.writable().subspan(kDataHeaderBytes));
        header.encapsulated = true;
        // Says that a member may have delivered this message already (docs/internals/protocol.md).
        header.guarantee = recovery_.obliged(old) ? Guarantee::kSafe : Guarantee::kAgreed;
    }
    TOTEM_CHECK(frame.size() >= kDataHeaderBytes);
    encode_data_header(header, frame.writable().first<kDataHeaderBytes>());
    entry.guarantee = header.guarantee;
    entry.encapsulated = header.encapsulated;
    return frame;
}

// totem.md 5.4. seq is compared after the own sends.
void Machine::lower_or_raise_aru(OrfToken& token) const {
    if (current().aru() < token.aru || token.aru_addr == self() || token.aru_addr == kNoNode) {
        token.aru = current().aru();
        token.aru_addr = token.aru == token.seq ? kNoNode : self();
    }
}

// A stall first ends the ring without blaming anybody. The next commit token shows whom to exclude
// (judge_stall), which happens here too (properties.md R12).
bool Machine::gathers_for_stuck_member(const OrfToken& token) {
    unreachable_.set_lagging(token.aru < current().aru() ? token.aru_addr : kNoNode);
    if (stuck_rule_.visit(token, config(), context_.now) == kNoNode && to_exclude_.empty()) {
        return false;
    }
    const NodeList before = membership_.failed();
    if (to_exclude_.contains(self())) {
        membership_.fail_self();
    } else {
        for (const NodeId node : to_exclude_) {
            membership_.fail(node);
        }
    }
    trace_failed(before, FailCause::kCannotReceive);
    enter_gather(GatherReason::kFailedToReceive);
    return true;
}

void Machine::pass_on(OrfToken& token, bool hold) {
    token.from = self();
    const auto members = forming_members_.view();
    const auto own = static_cast<std::size_t>(std::ranges::find(members, self()) - members.begin());
    stored_ = {.frame = encode(*context_.pool, token),
               .successor = members[(own + 1) % members.size()],
               .token_seq = token.token_seq,
               .held = hold};
    start(TimerId::kTokenRetransmit, config().token_retransmit);
    if (hold) {
        start(TimerId::kHold, config().hold);
        return context_.trace({.kind = TraceKind::kTokenHeld, .ring = ring_});
    }
    context_.unicast(stored_.successor, stored_.frame);
    ++context_.stats.orf_token_tx;
    context_.trace({.kind = TraceKind::kTokenSent,
                    .peer = stored_.successor,
                    .ring = ring_,
                    .a = token.seq.value,
                    .b = token.token_seq,
                    .c = token.aru.value});
}

// A real corosync forgets messages by the aru of every token that comes, also of one that it has
// had already: twice the same aru, and it takes for held by all what only this node claimed. So a
// copy claims no more than what all are known to hold.
void Machine::lower_aru_of_copy() {
    if (state_ != State::kOperational || !everybody_installed_) {
        return;  // a forming ring is installed by its aru
    }
    auto token = decode_orf_token(stored_.frame.bytes());
    TOTEM_CHECK(token);
    if (installed_.stable() < token->aru) {
        token->aru = installed_.stable();
        token->aru_addr = self();
        stored_.frame = encode(*context_.pool, *token);
    }
}

void Machine::resend_stored() {
    if (stored_.frame.empty()) {
        return;
    }
    if (!std::exchange(stored_.held, false) && !stored_.commit) {
        lower_aru_of_copy();
    }
    context_.unicast(stored_.successor, stored_.frame);
    context_.trace({.kind = TraceKind::kTokenRetransmitted,
                    .peer = stored_.successor,
                    .ring = ring_,
                    .a = stored_.token_seq});
    start(TimerId::kTokenRetransmit,
          stored_.commit
              ? std::min<Duration>(config().token_retransmit, Duration(config().commit) / 3)
              : Duration(config().token_retransmit));
}

// The idle token goes round once, because the hold period is over or because somebody has news.
void Machine::release_hold() {
    if (stored_.held) {
        timers_.cancel(TimerId::kHold);
        resend_stored();
        ++context_.stats.orf_token_tx;
    }
}

// ---- messages -----------------------------------------------------------------------------------

void Machine::on_data(const FrameRef& frame) {
    const auto header = decode_data_header(frame.bytes());
    if (!header) {
        return refuse(frame.bytes(), static_cast<std::uint64_t>(header.error()));
    }
    if (header->from != header->system_from) {
        return refuse(frame.bytes(), FrameRefusal::kImpersonates);
    }
    if (header->system_from == self()) {
        return;  // sent again for somebody else; this node has it
    }
    ++context_.stats.mcast_rx;
    if (in_ring() && header->ring == ring_) {
        store(frame, *header, forming_members_, current());
        if (state_ == State::kOperational) {
            deliver_regular(installed_, ring_, *context_.out);
        }
        return;
    }
    if (state_ == State::kGather && header->ring == installed_ring_) {
        return store(frame, *header, membership_.members(), installed_);
    }
    if (!refuse_number(frame, header->system_from, header->ring.seq)) {
        on_foreign(header->system_from, header->ring, GatherReason::kForeignMessageOperational,
                   GatherReason::kForeignMessageGather);
    }
}

void Machine::store(const FrameRef& frame, const DataHeader& header, const NodeList& members,
                    Ordering& messages) {
    if (!members.contains(header.system_from)) {
        return refuse(frame.bytes(), FrameRefusal::kNotAMember);
    }
    const auto result = messages.insert(header.seq, {.frame = frame,
                                                     .from = header.system_from,
                                                     .guarantee = header.guarantee,
                                                     .encapsulated = header.encapsulated});
    if (result == ReceiveWindow::Insert::kBeyondWindow) {
        refuse(frame.bytes(), FrameRefusal::kBeyondWindow);
    }
}

void Machine::on_hold_cancel(const FrameRef& frame) {
    const auto message = decode_hold_cancel(frame.bytes());
    if (!message) {
        return refuse(frame.bytes(), static_cast<std::uint64_t>(message.error()));
    }
    if (!in_ring() || !(message->ring == ring_) || !forming_members_.contains(message->from)) {
        return refuse(frame.bytes(), FrameRefusal::kLate);
    }
    ++context_.stats.token_hold_cancel_rx;
    // A member goes on counting: after a late copy it would not know when the token is held.
    if (representative()) {
        hold_rule_.stir();
    }
    release_hold();
}

}  // namespace totem
