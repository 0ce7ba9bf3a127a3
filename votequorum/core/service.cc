#include "votequorum/core/service.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "totem/core/check.h"
#include "votequorum/core/reload.h"

namespace votequorum {

using totem::Configuration;
using totem::FrameRef;
using totem::NodeId;
using totem::RingId;
using totem::group::HostRequest;
using totem::group::Notice;
using totem::group::Outbox;
using totem::group::StateHash;
using totem::group::SyncStep;
using Origin = PendingCommands::Origin;

namespace {

constexpr std::chrono::milliseconds kRetry{100};
constexpr std::uint32_t kRingsCounted = 2;

}  // namespace

VoteQuorum::VoteQuorum(const Options& options, QuorumService& quorum)
    : ballot_(options),
      device_(options.device),
      quorum_(quorum),
      own_votes_(options.votes),
      told_expected_(ballot_.all_votes()) {
    TOTEM_CHECK(quorum.model() == QuorumService::Model::kSet);
    quorum.set_lease(lease_);
}

// ---- configuration changes and their synchronisation --------------------------------------------

void VoteQuorum::on_configuration(const Configuration& change, Outbox& out) {
    lease_.end_sync();
    if (std::exchange(barrier_sent_, false)) {
        ballot_.assume_completed(members_, records_);
    }
    // A transitional configuration is a part of the members before it.
    somebody_went_ = somebody_went_ || change.members.size() < members_.size();
    window_ends_.reset();
    reset_.on_ring_change();
    ring_ = change.ring;
    members_ = change.members;
    if (change.kind == Configuration::Kind::kTransitional) {
        phase_ = Phase::kChanging;
        apply_deferred(out);
        ballot_.keep_only(members_);
        decide(Report::kChanges, out);
        return;
    }
    phase_ = Phase::kSynchronising;
    handle_dropped_commands(out);
    records_.clear();
    device_records_.clear();
    rings_ = std::min(rings_ + 1, kRingsCounted);
    if (rings_ == 1) {
        // Nobody depends on it: the synchronisation that follows says the same again.
        static_cast<void>(multicast_own_record(out));
    }
    send_due(out);
}

void VoteQuorum::sync_begin(const RingId& ring, std::span<const NodeId> transitional,
                            std::span<const NodeId> members, Outbox& out) {
    static_cast<void>(transitional);  // on_configuration() has seen it
    if (listener_ != nullptr) {
        listener_->on_nodelist(ring, members, out);
    }
    await_device(out);
}

SyncStep VoteQuorum::sync_step(Outbox& out) {
    if (device_.awaited()) {
        return SyncStep::kWaiting;
    }
    // Room is kept for synchronisation.
    TOTEM_CHECK(multicast_own_record(out) && multicast_device_record(out));
    if (!device_.name().empty()) {
        TOTEM_CHECK(
            multicast_device_name(DeviceRegistration::Operation::kRegister, device_.name(), out));
    }
    barrier_sent_ = true;
    lease_.await_sync(members_, records_);
    return SyncStep::kDone;
}

void VoteQuorum::sync_activate(Outbox& out) {
    ballot_.admit(members_, records_);
    for (const auto& [sender, record] : device_records_) {
        const auto own = records_.find(sender);
        const bool quorate = own != records_.end() && (own->second.flags & kFlagQuorate) != 0;
        ballot_.learn_device_votes(record.votes, quorate);
    }
    records_.clear();
    device_records_.clear();
    apply_deferred(out);
    decide(Report::kChanges, out);
}

void VoteQuorum::sync_abort(Outbox& out) {
    records_.clear();
    device_records_.clear();
    apply_deferred(out);
    decide(Report::kChanges, out);
}

void VoteQuorum::on_sync_complete(Outbox& out) {
    phase_ = Phase::kSettled;
    barrier_sent_ = false;
    lease_.end_sync();
    tell_of_more_votes(out);
    decide(Report::kAlways, out);
    tell_of_waiting(out);
    record_due_ = record_due_ || taking_leave();  // only now do the others follow it
    send_due(out);
    open_window(out);
}

void VoteQuorum::decide(Report report, Outbox& out) {
    follow_lease(out);
    const bool suspended = lease_lapsed_;
    const bool settled = phase_ == Phase::kSettled && !suspended;
    const bool was_waiting = ballot_.waiting_for_all();
    const auto denied = suspended ? Ballot::Gain::kSuspended : Ballot::Gain::kForbidden;
    const bool may_gain =
        settled && (ballot_.quorate() || (!counts_by_replaced_file() && lease_.awaited().empty()));
    const auto gain = may_gain ? Ballot::Gain::kAllowed : denied;
    const auto verdict =
        ballot_.decide(presence_ != Presence::kStaying ? Ballot::Gain::kLost : gain);
    if (was_waiting && !ballot_.waiting_for_all()) {
        Notice notice;
        notice.kind = Notice::Kind::kWaitForAllCleared;
        notice.ring = ring_;
        out.notice(std::move(notice));
    }
    if (verdict.most_expected) {
        HostRequest request;
        request.kind = HostRequest::Kind::kKeepVotes;
        request.votes = *verdict.most_expected;
        out.request_host(request);
    }
    if (verdict.expected_raised && listener_ != nullptr) {
        listener_->on_expected(*verdict.expected_raised, out);
    }
    quorum_.follow(ballot_, out);
    const bool news = report == Report::kAlways || verdict.quorate_changed;
    if (news) {
        quorum_.provide({ballot_.quorate(), ring_, members_},
                        settled ? QuorumService::Phase::kSettled : QuorumService::Phase::kChanging,
                        out);
    }
    if (listener_ != nullptr && news && report != Report::kAlways) {
        listener_->on_quorum_between_rings(out);
    }
    if (listener_ != nullptr && (news || report == Report::kVotes)) {
        listener_->on_votes(out);
    }
    constexpr std::uint32_t kTold = kFlagQuorate | kFlagWaitingForAll | kFlagBound | kDeviceFlags;
    if (settled && ((own_record().flags ^ sent_flags_) & kTold) != 0) {
        record_due_ = true;
        send_due(out);
    }
}

// ---- messages -----------------------------------------------------------------------------------

void VoteQuorum::on_message(NodeId sender, std::uint16_t function, const FrameRef& message,
                            Outbox& out) {
    switch (static_cast<Function>(function)) {
        case Function::kNodeinfo:
            on_nodeinfo(sender, message, out);
            break;
        case Function::kReconfigure:
            on_reconfigure(sender, message, out);
            break;
        case Function::kDeviceRegister:
            on_device_registration(sender, message, out);
            break;
        case Function::kDeviceReconfigure:
            on_device_rename(sender, message, out);
            break;
        case Function::kDeviceExtraInfo:  // it has no effect on votes
            if (!is_device_extra_info(message.bytes())) {
                malformed(sender, Function::kDeviceExtraInfo, "size of extra device info", out);
            }
            break;
        default:
            malformed(sender, static_cast<Function>(function), "no such function", out);
            break;
    }
}

void VoteQuorum::on_nodeinfo(NodeId sender, const FrameRef& message, Outbox& out) {
    const auto record = decode_nodeinfo(message.bytes());
    if (!record) {
        malformed(sender, Function::kNodeinfo, record.error(), out);
        return;
    }
    // What was said on the old ring is said again in the synchronisation of the new one, and what a
    // node says that is not on this ring does not count.
    if (phase_ == Phase::kChanging || !std::ranges::binary_search(members_, sender)) {
        return;
    }
    if (record->node == kDeviceRecord) {
        on_device_record(sender, record->votes, out);
        return;
    }
    if (record->node != sender) {
        malformed(sender, Function::kNodeinfo, "nodeinfo about another node", out);
        return;
    }
    if (phase_ == Phase::kSynchronising) {
        records_[sender] = *record;
        return;
    }
    ballot_.learn(*record);
    // The synchronisation may have overtaken this record, which must then be corrected.
    sent_flags_ |= sender == ballot_.options().self ? record->flags & kFlagBound : 0;
    if (taking_leave() && sender == ballot_.options().self && (record->flags & kFlagLeaving) != 0) {
        presence_ = Presence::kLeft;
    }
    scale_down(out);
    decide(Report::kChanges, out);
    if (reset_.waits()) {
        send_due(out);
    }
}

void VoteQuorum::on_device_record(NodeId sender, std::uint32_t votes, Outbox& out) {
    if (!ballot_.listed(sender)) {
        return;
    }
    if (phase_ == Phase::kSynchronising) {
        if (!records_.contains(sender)) {
            malformed(sender, Function::kNodeinfo, "device record before own record", out);
            return;
        }
        device_records_[sender].votes = votes;
        return;
    }
    const auto known = ballot_.voters().find(sender);
    if (known == ballot_.voters().end()) {
        malformed(sender, Function::kNodeinfo, "device record before own record", out);
        return;
    }
    ballot_.learn_device_votes(votes, (known->second.flags & kFlagQuorate) != 0);
}

void VoteQuorum::on_reconfigure(NodeId sender, const FrameRef& message, Outbox& out) {
    const auto command = decode_reconfigure(message.bytes());
    if (!command) {
        malformed(sender, Function::kReconfigure, command.error(), out);
        return;
    }
    if (sender == ballot_.options().self) {
        pending_.delivered();
    }
    if (!ballot_.listed(sender)) {
        return;
    }
    if (phase_ == Phase::kSynchronising) {
        deferred_.push_back(*command);
        return;
    }
    apply(*command, out);
    decide(phase_ == Phase::kSettled ? Report::kVotes : Report::kChanges, out);
}

void VoteQuorum::apply(const Reconfigure& command, Outbox& out) {
    switch (command.parameter) {
        case Reconfigure::Parameter::kExpectedVotes:
            ballot_.set_expected(command.value);
            told_expected_ = command.value;
            if (listener_ != nullptr) {
                listener_->on_expected(command.value, out);
            }
            break;
        case Reconfigure::Parameter::kNodeVotes:
            ballot_.set_votes(command.node, command.value);
            if (command.node == ballot_.options().self) {
                own_votes_ = command.value;
            }
            break;
        case Reconfigure::Parameter::kCancelWaitForAll:
            if (ballot_.waiting_for_all()) {
                Notice notice;
                notice.kind = Notice::Kind::kWaitForAllCancelled;
                notice.node = command.node;
                out.notice(std::move(notice));
            }
            ballot_.cancel_wait_for_all();
            break;
    }
}

void VoteQuorum::apply_deferred(Outbox& out) {
    for (const Reconfigure& command : std::exchange(deferred_, {})) {
        apply(command, out);
    }
}

// ---- sending ------------------------------------------------------------------------------------

Nodeinfo VoteQuorum::own_record() const {
    const bool reloaded = pending_.any_from(Origin::kReload);  // and that command arrives first
    Nodeinfo record{ballot_.options().self, own_votes_,
                    reloaded ? reset_.target(ballot_) : ballot_.self().expected_votes, 0};
    record.flags |= ballot_.quorate() || ballot_.suspended() ? kFlagQuorate : 0;
    record.flags |= ballot_.waiting_for_all() ? kFlagWaitingForAll : 0;
    record.flags |= rings_ <= 1 ? kFlagFirst : 0;
    record.flags |= presence_ != Presence::kStaying ? kFlagLeaving : 0;
    record.flags |= device_.flags() | (lease_.bound() ? kFlagBound : 0);
    return record;
}

bool VoteQuorum::multicast(Function function, std::span<const std::byte> body, Outbox& out) {
    const std::array<std::span<const std::byte>, 1> parts{body};
    const auto number = static_cast<std::uint16_t>(function);
    const bool ring_bound = function == Function::kNodeinfo || function == Function::kReconfigure;
    return ring_bound ? out.multicast_in_ring(id(), number, parts)
                      : out.multicast(id(), number, parts, totem::Guarantee::kAgreed);
}

Outcome VoteQuorum::multicast_command(const Reconfigure& command, Origin origin, Outbox& out) {
    if (!multicast(Function::kReconfigure, encode(command), out)) {
        return Outcome::kNoRoom;
    }
    pending_.queued(origin);
    return Outcome::kSent;
}

// A file holds in every ring. An administrator's command was meant for the members of one.
void VoteQuorum::handle_dropped_commands(Outbox& out) {
    if (pending_.any_from(Origin::kReload)) {
        reset_.repeat();
    }
    if (pending_.any_from(Origin::kAdministrator)) {
        Notice notice;
        notice.kind = Notice::Kind::kCommandDropped;
        out.notice(std::move(notice));
    }
    pending_.clear();
}

bool VoteQuorum::multicast_own_record(Outbox& out) {
    const Nodeinfo own = own_record();
    if (!multicast(Function::kNodeinfo, encode(own), out)) {
        return false;
    }
    sent_flags_ = own.flags;
    return true;
}

// Records wait for the end of a synchronisation, which brings the same and may change it.
void VoteQuorum::send_due(Outbox& out) {
    const bool settled = phase_ == Phase::kSettled;
    if (settled) {
        reset_.resume(ballot_);
    }
    // Between the two messages, new votes and the old sum must neither give quorum nor take it.
    const std::uint32_t before = ballot_.self().expected_votes;
    const std::uint32_t after = reset_.target(ballot_);
    const bool expected_first =
        reset_.due() && (ballot_.quorate() ? after < before : after > before);
    if (settled && (!expected_first || send_expected(out)) && record_due_ &&
        multicast_own_record(out)) {
        record_due_ = false;
        // Until this record arrives, the old votes raise the expected ones again.
        if (own_votes_ < ballot_.self().votes) {
            reset_.repeat();
        }
    }
    if (settled && device_due_ && !record_due_ && multicast_device_record(out)) {
        device_due_ = false;
    }
    // Others forget its name when no record says any more that it is registered.
    if (settled && unregistered_due_ && !record_due_ &&
        multicast_device_name(DeviceRegistration::Operation::kUnregister, *unregistered_due_,
                              out)) {
        unregistered_due_.reset();
    }
    if (settled && reset_.due()) {
        static_cast<void>(send_expected(out));
    }
    plan_wake(out);
}

void VoteQuorum::plan_wake(Outbox& out) const {
    std::optional<totem::Instant> next = window_ends_;
    const bool due = record_due_ || device_due_ || unregistered_due_ || reset_.due();
    if (due && phase_ == Phase::kSettled) {
        next = totem::earlier(next, out.now() + kRetry);
    }
    next = totem::earlier(next, device_.deadline());
    if (next) {
        out.wake_at(id(), *next);
    }
}

void VoteQuorum::on_wake(Outbox& out) {
    if (window_ends_ && out.now() >= *window_ends_) {
        close_window(out);
    }
    lose_silent_device(out);
    send_due(out);
}

// ---- commands -----------------------------------------------------------------------------------

Outcome VoteQuorum::set_expected(std::uint32_t expected, Outbox& out) {
    if (expected == 0 || !ballot_.may_expect(expected)) {
        return Outcome::kRefused;
    }
    ballot_.check_request({Reason::kCommand, expected});
    const Reconfigure command{ballot_.options().self, expected,
                              Reconfigure::Parameter::kExpectedVotes};
    return multicast_command(command, Origin::kAdministrator, out);
}

Outcome VoteQuorum::set_votes(NodeId node, std::uint32_t votes, Outbox& out) {
    const NodeId target = node == totem::kNoNode ? ballot_.options().self : node;
    if (!ballot_.voters().contains(target)) {
        return Outcome::kUnknownNode;
    }
    if (!ballot_.may_set_votes(target, votes)) {
        return Outcome::kRefused;
    }
    const Reconfigure command{target, votes, Reconfigure::Parameter::kNodeVotes};
    return multicast_command(command, Origin::kAdministrator, out);
}

Outcome VoteQuorum::cancel_wait_for_all(Outbox& out) {
    const Reconfigure command{ballot_.options().self, 0, Reconfigure::Parameter::kCancelWaitForAll};
    return multicast_command(command, Origin::kAdministrator, out);
}

void VoteQuorum::reconfigure(const Options& options, Outbox& out, ReloadCause cause) {
    const Options before = ballot_.options();
    const bool keeps_expected = keeps_expected_votes(ballot_, options);
    const std::uint32_t device_votes = ballot_.device_votes();
    const bool waited = ballot_.waiting_for_all();
    ballot_.reconfigure(options);
    if (!waited) {
        tell_of_waiting(out);
    }
    device_.configure(options.device);
    device_due_ = device_due_ || ballot_.device_votes() != device_votes;
    restore_own_votes();
    if (!keeps_expected) {
        restore_expected(before, cause);
    }
    decide(Report::kChanges, out);
    send_due(out);
}

// ---- state --------------------------------------------------------------------------------------

std::uint64_t VoteQuorum::state_hash() const {
    StateHash hasher;
    ballot_.hash(hasher);
    hasher.add(static_cast<std::uint64_t>(phase_)).add(ring_).add(std::span(members_));
    for (const Records* records : {&records_, &device_records_}) {
        hasher.add(records->size());
        for (const auto& [sender, record] : *records) {
            hasher.add(sender).add(record.votes).add(record.expected_votes).add(record.flags);
        }
    }
    hasher.add(deferred_.size());
    for (const Reconfigure& command : deferred_) {
        hasher.add(command.node).add(command.value);
        hasher.add(static_cast<std::uint64_t>(command.parameter));
    }
    hasher.add(own_votes_).add(told_expected_).add(more_told_).add(std::uint64_t{rings_});
    hasher.add(barrier_sent_ ? 1U : 0U).add(somebody_went_ ? 1U : 0U);
    hasher.add(lease_lapsed_ ? 1U : 0U);
    hasher.add(static_cast<std::uint64_t>(presence_));
    hasher.add(window_ends_ ? static_cast<std::uint64_t>(window_ends_->time_since_epoch().count())
                            : 0);
    hasher.add(record_due_ ? 1U : 0U).add(sent_flags_);
    reset_.hash(hasher);
    pending_.hash(hasher);
    hasher.add(device_due_ ? 1U : 0U).add(unregistered_due_.value_or(""));
    device_.hash(hasher);
    return hasher.value();
}

}  // namespace votequorum
