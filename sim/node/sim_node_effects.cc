// The host of perform.h: what a step of the cores does to the world and tells the recorder.
#include <algorithm>
#include <utility>
#include <variant>

#include "sim/model/payload.h"
#include "sim/node/invariant_report.h"
#include "sim/node/sim_node.h"
#include "totem/group/perform.h"

namespace sim {

namespace {

// What may wait for the ring (totem.md 1). Frames of a message that does not fill its last one
// count whole, so a queue of half full frames is the limit.
constexpr std::size_t kQueueBytes = std::size_t{4} * 1024 * 1024;

NodeMask mask_of_list(const std::vector<totem::NodeId>& ids, std::uint32_t nodes, bool& listed) {
    NodeMask mask = 0;
    std::uint32_t last = 0;
    for (const totem::NodeId id : ids) {
        std::uint32_t index = 0;
        listed = listed && index_of(id, nodes, index) && totem::raw(id) > last;
        last = totem::raw(id);
        mask |= index < kNodesMax ? mask_of(index) : 0;
    }
    return mask;
}

}  // namespace

void SimNode::step(Instant now, const totem::group::StackInput& input) {
    now_ = now;
    ++steps_;
    effects_.clear();
    datagrams_sent_ = unrouted_published_ = 0;
    const Instant local = clock_.local(now);
    if (deadline_passed(now)) {
        // The link layer's deadlines pass all the time, and only a long delay concerns the ring.
        if (networks_ == nullptr || local - *deadline_ > token_ / 2) {
            late_until_ = local + world_.options.ring.join;
        }
        note_pause(local);
    }
    last_step_ = local;
    // Like the ring, the step of a reload has judged a pause by the old timeout.
    if (const auto* reload = std::get_if<totem::Reconfigure>(std::get_if<totem::Input>(&input))) {
        token_ = reload->config.token;
    }
    strike_from_ambush();
    services_.begin_step(stack_machine_ != nullptr && stack_machine_->stack().synchronising());
    machine_->step(local, input, effects_);
    frame_trace_.stepped(machine_->node());
    for (const totem::Trace& trace : effects_.ring.traces) {
        trace_early(trace);
    }
    ring_ids_.note_used(machine_->node().ring_number_used());
    totem::group::perform(effects_, *this);
    if (dying_) {
        fall(now, dying_fate_, *dying_beside_);
        return;
    }
    services_.end_step(where());
    if (!paused() && !std::exchange(stepped_since_pause_, true)) {
        world_.recorder.tell_checkers(DaemonRuns{where(), true});
    }
    check_invariants();
}

// Numbers are given, and the link layer decides, before anything is sent or delivered.
void SimNode::trace_early(const totem::Trace& trace) {
    using Kind = totem::TraceKind;
    if (trace.kind == Kind::kOriginated) {
        const Seq seq{static_cast<std::uint32_t>(trace.a)};
        world_.recorder.publish(Originated{.where = where(), .ring = trace.ring, .seq = seq});
    } else if (trace.kind == Kind::kRelayed || trace.kind == Kind::kFlapping ||
               trace.kind == Kind::kContactLost || trace.kind == Kind::kWithdrawn) {
        world_.recorder.publish(ContactChanged{where(), trace.kind, trace.peer, trace.a});
    }
}

// The ring takes it for a pause when its own deadline is half a token timeout late. The deadline
// known here can be a service's, which waits as long as frames keep coming. But the ring always has
// one within a token timeout, so it missed that if the node did not run for one and a half. Before
// its first ring number is on disk it has none, although the link layer has.
void SimNode::note_pause(Instant local) {
    if (local - *deadline_ > token_ / 2) {
        world_.recorder.publish(Paused{where()});
        const bool ring_has_deadline = snapshot_ && snapshot_->wake_at;
        pause_ = ring_has_deadline && local - last_step_ > token_ + token_ / 2 ? Pause::kCertain
                                                                               : Pause::kDoubtful;
        stale_until_ = local + world_.options.ring.join;
    }
}

void SimNode::strike_from_ambush() {
    if (ambush_ && state() == ambush_->state && ++steps_in_state_ >= ambush_->steps) {
        crash_during(1, DiskFate::kKept, *this);
    }
}

void SimNode::check_invariants() {
    const totem::Snapshot now = machine_->node().snapshot();
    auto broken = totem::broken_invariant(now);
    if (!broken && snapshot_) {
        broken = totem::broken_change(*snapshot_, now);
    }
    report_ring_invariant(world_.recorder, broken, where());
    if (stack_machine_ != nullptr) {
        report_invariant(world_.recorder, "Q19", stack_machine_->stack().broken_invariant(),
                         where());
    }
    publish_progress(now);
    snapshot_ = now;
}

// What only the node knows, when it changes.
void SimNode::publish_progress(const totem::Snapshot& now) {
    const bool operational = now.state == totem::State::kOperational;
    if (operational &&
        (!snapshot_ || !(snapshot_->stable == now.stable) || !(snapshot_->ring == now.ring))) {
        world_.recorder.publish(SafeLine{where(), now.ring, now.stable});
    }
    // In RECOVERY it is what the old ring left, which a receive window limits.
    if (stack_machine_ != nullptr && operational && now.backlog > backlog_most_) {
        backlog_most_ = now.backlog;
        const std::size_t most = kQueueBytes / (world_.options.ring.frame_data_max / 2);
        world_.recorder.publish(Gauge{where(), "frames waiting to be sent", now.backlog, most});
    }
}

bool SimNode::effect_happens() {
    if (effects_left_ > 0 && --effects_left_ == 0) {
        dying_ = true;
    }
    return !dying_;
}

void SimNode::persist(std::uint64_t ring_seq) {
    if (effect_happens()) {
        ring_ids_.begin_write(where(), ring_seq);
    }
}

void SimNode::deliver_message(const totem::DeliveredMessage& message) {
    const auto bytes = message.payload.bytes();
    world_.recorder.publish(Delivered{
        where(), message.ring, message.seq, message.sender, message.guarantee, hash_bytes(bytes),
        static_cast<std::uint32_t>(bytes.size()), has_safe_mark(bytes)});
}

void SimNode::deliver_configuration(const totem::Configuration& change) {
    Configured event;
    event.where = where();
    event.regular = change.kind == totem::Configuration::Kind::kRegular;
    event.ring = change.ring;
    event.members = mask_of_list(change.members, world_.options.nodes, event.listed);
    event.left = mask_of_list(change.left, world_.options.nodes, event.listed);
    event.joined = mask_of_list(change.joined, world_.options.nodes, event.listed);
    if (event.regular) {
        configuration_ = event;
        ++installs_;
    }
    world_.recorder.publish(event);
}

void SimNode::deliver(const totem::Delivery& delivery) {
    publish_unrouted(SIZE_MAX);
    if (!effect_happens()) {
        return;
    }
    if (const auto* message = std::get_if<totem::DeliveredMessage>(&delivery)) {
        deliver_message(*message);
    } else if (const auto* change = std::get_if<totem::Configuration>(&delivery)) {
        deliver_configuration(*change);
    }
}

void SimNode::trace(const totem::Trace& trace) {
    switch (trace.kind) {
        case totem::TraceKind::kState:
            ++moves_;
            steps_in_state_ = 0;
            world_.recorder.publish(StateChanged{where(), static_cast<totem::State>(trace.a),
                                                 static_cast<totem::State>(trace.b),
                                                 static_cast<totem::GatherReason>(trace.c)});
            return;
        case totem::TraceKind::kTokenReceived:
            world_.recorder.publish(TokenTaken{where(), trace.ring,
                                               static_cast<std::uint32_t>(trace.b),
                                               Seq{static_cast<std::uint32_t>(trace.a)}});
            return;
        default:
            return;
    }
}

void SimNode::path_changed(const totem::link::PathChange& change) {
    if (!dying_) {
        world_.recorder.publish(PathReported{where(), change.before, change.status});
    }
}

void SimNode::wake_at(std::optional<totem::Instant> deadline) {
    deadline_ = deadline;
    arm();
}

void SimNode::arm() {
    if (!deadline_) {
        return;
    }
    const Instant when = std::max(clock_.world(*deadline_), now_ + Duration{1});
    if (!armed_ || when < *armed_) {
        armed_ = when;
        world_.queue.push({.at = when,
                           .kind = EventKind::kWake,
                           .node = static_cast<std::uint8_t>(index_),
                           .life = life_});
    }
}

}  // namespace sim
