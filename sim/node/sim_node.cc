#include "sim/node/sim_node.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>
#include <variant>

#include "sim/model/payload.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "totem/core/codec.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using std::chrono::milliseconds;

constexpr std::size_t kWakeInput = 7;

constexpr totem::TraceMask kTraces =
    totem::trace_bit(totem::TraceKind::kState) | totem::trace_bit(totem::TraceKind::kOriginated) |
    totem::trace_bit(totem::TraceKind::kTokenReceived) |
    totem::trace_bit(totem::TraceKind::kRelayed) | totem::trace_bit(totem::TraceKind::kFlapping) |
    totem::trace_bit(totem::TraceKind::kContactLost) |
    totem::trace_bit(totem::TraceKind::kWithdrawn);

}  // namespace

SimNode::SimNode(const Surroundings& world, std::uint32_t index)
    : world_(world),
      index_(index),
      clock_(world.options.clock_ppm.at(index)),
      ring_ids_(world),
      inbox_(world.options.host.socket_bytes * world.options.networks.count),
      frame_trace_(world.recorder),
      services_(world.recorder, world.options.nodes),
      service_(world.options.service) {
    host_files_.config = first_config(world.options);
    // allow_downscale is only safe once all nodes have met, so the run begins after that.
    host_files_.tracked_votes =
        world.options.quorum.downscale_to != 0 ? host_files_.config.total() : 0;
    switched_off_ = (world.options.quorum.unlisted & mask_of(index)) != 0;
    if (runs_config(world.options)) {
        config_host_ = std::make_unique<ConfigHost>(world, index, clock_, host_files_);
    }
    if (world_.options.layer == Layer::kStack) {
        make_clients();
    }
}

SimNode::~SimNode() = default;

void SimNode::make_machine() {
    totem::RingConfig config = world_.options.ring;
    token_ = config.token;
    config.self = id_of(index_);
    config.seed = draw(world_.options.seed, Purpose::kBoot, index_, life_);
    if (world_.options.sealed) {
        config.frame_data_max -= SealedPort::overhead();
        port_ = std::make_unique<SealedPort>(
            world_.options, SealedPort::Process{index_, life_, host_files_.key}, pool_);
    }
    if (world_.options.layer == Layer::kRing) {
        auto ring = make_ring_machine(config, pool_, kTraces);
        ring_machine_ = ring.get();
        machine_ = std::move(ring);
        return;
    }
    const bool is_totemd = runs_totemd(world_.options, index_, life_);
    if (!is_totemd) {
        config.slow_rotation = {};
    }
    auto stack =
        std::make_unique<StackMachine>(config, world_.options, host_files_, pool_, kTraces);
    stack_machine_ = stack.get();
    machine_ = std::move(stack);
    if (is_totemd) {
        networks_ =
            std::make_unique<NodeNetworks>(world_.options, config, life_, world_.wire.network());
        if (config_host_ != nullptr) {
            networks_->set_nodes(host_files_.config.listed);
        }
        effects_.unrouted.emplace();
        machine_->step(clock_.local(now_), *networks_->next_change(), effects_);
    } else {
        effects_.unrouted.reset();
    }
}

void SimNode::boot(Instant now) {
    if (alive() || switched_off_) {
        return;
    }
    now_ = now;
    if (pool_.live() != 0) {
        world_.recorder.report({"frames", "R13",
                                totem::text("frames that nobody refers to: {}", pool_.live()),
                                where()});
    }
    ++life_;
    if (config_host_ != nullptr) {
        config_host_->load();
    }
    make_machine();
    world_.wire.open_port(now, index_, life_);
    configuration_.reset();
    const std::uint64_t stored = ring_ids_.load(now);
    world_.recorder.publish(Started{where(), stored, DiskFate::kKept});
    const auto key = static_cast<std::uint32_t>(host_files_.key);
    world_.recorder.tell_checkers(KeysUsed{where(), key, key});
    const bool restored = config_host_ != nullptr && config_host_->has_restored_file();
    world_.recorder.publish(ConfigLoaded{where(), host_files_.config, false, restored});
    busy_until_ = now;
    start_clients(now);
    if (config_host_ != nullptr) {
        config_host_->start(where(), *stack_machine_,
                            std::exchange(started_in_boot_, power_cuts_) != power_cuts_);
    }
    step(now, totem::Input{totem::Start{stored}});
}

void SimNode::stop(Instant now) {
    now_ = now;
    if (config_host_ != nullptr) {
        config_host_->stop();
    }
    machine_.reset();
    world_.wire.close_port(index_);
    port_.reset();
    networks_.reset();
    ring_machine_ = nullptr;
    stack_machine_ = nullptr;
    snapshot_.reset();
    frame_trace_.reset();
    backlog_most_ = 0;
    services_.reset();
    inbox_.clear();
    effects_.clear();
    deadline_.reset();
    stale_until_ = {};
    armed_.reset();
    run_scheduled_ = false;
    cancel_crash();
    dying_ = false;
    world_.recorder.publish(Failed{where()});
    disconnect_clients(now);
}

void SimNode::fall(Instant now, DiskFate fate, const SimNode& other) {
    stop(now);
    ring_ids_.crash(where(), fate, other.ring_ids_);
    const bool machine = fate != DiskFate::kKept && fate != DiskFate::kRestored;
    power_cuts_ += machine ? 1 : 0;
    if (machine && config_host_ != nullptr) {
        config_host_->cut_power();
    }
    if (machine && files_ != nullptr) {
        const bool forgets = world_.options.files.stores_forget;
        crash_client(now, kCfsd, forgets ? fate : DiskFate::kPowerCut, other);
    }
}

void SimNode::crash(Instant now, DiskFate fate, const SimNode& other) {
    if (alive()) {
        fall(now, fate, other);
    }
}

void SimNode::crash_during(std::uint32_t effects, DiskFate fate, const SimNode& other) {
    if (alive()) {
        effects_left_ = effects;
        dying_fate_ = fate;
        dying_beside_ = &other;
    }
}

void SimNode::leave(Instant now) {
    if (!alive() || paused()) {
        return;
    }
    step(now, totem::Input{totem::Leave{}});
    if (alive()) {
        ring_ids_.close(now);
        stop(now);
    }
}

void SimNode::switch_off(Instant now) {
    switched_off_ = true;
    power_cuts_ += alive() ? 0 : 1;
    crash(now, DiskFate::kPowerCut, *this);
}

void SimNode::switch_on(Instant now) {
    if (std::exchange(switched_off_, false)) {
        boot(now);
    }
}

void SimNode::pause(Instant now) {
    now_ = now;
    ++pauses_;
    stepped_since_pause_ = false;
    world_.recorder.tell_checkers(DaemonRuns{where(), false});
}

void SimNode::resume(Instant now) {
    pauses_ -= pauses_ > 0 ? 1 : 0;
    follow_networks(now);
    if (alive() && !paused()) {
        schedule_run(std::max(now, busy_until_));
        for (const auto& client : clients_) {
            client->poke(now);  // what it sent meanwhile is read now
        }
    }
}

void SimNode::pause_host(Instant now) {
    pause(now);
    ++host_pauses_;
    for (const auto& client : clients_) {
        client->pause_host();
    }
}

void SimNode::resume_host(Instant now) {
    resume(now);
    host_pauses_ -= host_pauses_ > 0 ? 1 : 0;
    for (const auto& client : clients_) {
        if (host_pauses_ == 0) {
            client->resume_host(now);
        }
    }
}

void SimNode::heal(Instant now) {
    pauses_ = 0;
    host_pauses_ = 0;
    service_ = world_.options.service;
    cancel_crash();
    ring_ids_.heal({now, index_, life_});
    busy_until_ = std::min(busy_until_, now + service_);
    heal_files(now);
    if (networks_ != nullptr) {
        networks_->set_token(100);
        networks_->prefer({});
    }
    if (config_host_ != nullptr) {
        config_host_->set_full(false);
        config_host_->delay_syncs(now, false);
    }
    for (std::uint32_t index = 0; index < clients_.size(); ++index) {
        if (starts_itself(index)) {
            clients_[index]->start(now);
        }
        clients_[index]->resume(now);
        clients_[index]->resume_host(now);
    }
    follow_networks(now);
    if (alive()) {
        schedule_run(std::max(now, busy_until_));
    }
}

void SimNode::jump_clock(Instant now, Duration ahead) {
    world_.recorder.publish(
        QuorumInput{{now, index_, life_},
                    QuorumInput::Kind::kClockJump,
                    static_cast<std::uint32_t>(ahead / std::chrono::milliseconds{1})});
    clock_.jump(now, ahead);
    armed_.reset();
    arm();
    if (files_ != nullptr) {
        files_->jump_clock(now, ahead);
        clients_[kCfsd]->poke(now);
    }
}

void SimNode::set_clock_back(std::uint32_t ms) { ring_ids_.set_wall_clock_back(ms); }

void SimNode::force_gather(Instant now) {
    if (alive() && !paused()) {
        step(now, totem::Input{totem::ForceGather{}});
    }
}

void SimNode::follow_networks(Instant now) {
    if (stack_machine_ != nullptr && stack_machine_->loaded_key() != host_files_.key) {
        command(now, HostCommand::kLoadKey);
    }
    while (networks_ != nullptr && !paused()) {
        const auto change = networks_->next_change();
        if (!change) {
            return;
        }
        step(now, *change);
    }
}

void SimNode::schedule_run(Instant at) {
    if (!run_scheduled_) {
        run_scheduled_ = true;
        world_.queue.push({.at = at,
                           .kind = EventKind::kRun,
                           .node = static_cast<std::uint8_t>(index_),
                           .life = life_});
    }
}

void SimNode::arrive(Instant now, Packet packet) {
    if (!alive() || !inbox_.push(std::move(packet))) {
        return;
    }
    if (!paused() && !run_scheduled_) {
        if (now >= busy_until_) {
            run_one(now);
        } else {
            schedule_run(busy_until_);
        }
    }
}

void SimNode::on_event(const Event& event) {
    switch (event.kind) {
        case EventKind::kWake:
            return on_wake(event.at, event.life);
        case EventKind::kRun:
            return on_run(event.at, event.life);
        case EventKind::kPersisted:
            return on_persisted(event.at, event.life, (std::uint64_t{event.b} << 32U) | event.a);
        case EventKind::kBoot:
            return boot(event.at);
        case EventKind::kClient:
            return on_client(event.at, event.a);
        case EventKind::kHangUp:
            return on_hang_up(event.at, event.life, event.a);
        case EventKind::kConfig:
        case EventKind::kKnet:
            return on_helper(event);
        default:
            TOTEM_CHECK(false);
    }
}

// The deadlines of the daemon beside its stack.
void SimNode::on_helper(Event event) {
    if (event.life != life_ || !alive()) {
        return;
    }
    if (paused()) {
        event.at += milliseconds{10};
        world_.queue.push(event);
    } else if (event.kind == EventKind::kKnet) {
        world_.wire.wake_port(event.at, index_);
    } else if (const auto due = config_host_->on_event(event)) {
        if (due == HostCommand::kAskAllToReload && stack_machine_->stack().synchronising()) {
            config_host_->request(event.at, *due);  // cfsd is told to try again
        } else {
            command(event.at, *due);
        }
    }
}

void SimNode::on_run(Instant now, std::uint32_t life) {
    if (life != life_ || !alive()) {
        return;
    }
    run_scheduled_ = false;
    if (!paused()) {
        run_one(now);
    }
}

void SimNode::on_wake(Instant now, std::uint32_t life) {
    if (life != life_ || !alive() || armed_ != now) {
        return;
    }
    armed_.reset();
    if (!deadline_passed(now)) {
        arm();
    } else if (!paused()) {
        if (now >= busy_until_) {
            run_one(now);
        } else {
            schedule_run(busy_until_);
        }
    }
}

bool SimNode::deadline_passed(Instant now) const {
    return deadline_.has_value() && *deadline_ <= clock_.local(now);
}

void SimNode::run_one(Instant now) {
    const bool wake_first = !world_.options.input_before_wake && deadline_passed(now);
    Duration takes = service_;
    if (!inbox_.empty() && !wake_first) {
        Packet packet = inbox_.pop(world_.options.data_before_token);
        const bool whole = world_.wire.unwrap(now, index_, packet);
        // A slow node is slow with the ring's frames. Heartbeats at that pace would stop it.
        takes = packet.link_frame || !whole ? world_.options.service : takes;
        if (whole) {
            receive(now, packet);
        }
    } else if (deadline_passed(now)) {
        if (networks_ != nullptr) {
            world_.recorder.tell_checkers(Woke{{now, index_, life_}});
        }
        world_.recorder.input(state(), kWakeInput);
        step(now, totem::Input{totem::Wake{}});
    } else {
        return;
    }
    busy_until_ = now + takes;
    if (alive() && (!inbox_.empty() || deadline_passed(busy_until_))) {
        schedule_run(busy_until_);
    }
}

void SimNode::on_persisted(Instant now, std::uint32_t life, std::uint64_t ring_seq) {
    if (life != life_ || !alive() || !ring_ids_.writing(ring_seq)) {
        return;
    }
    now_ = now;
    if (paused()) {
        // The answer waits for the process like everything else.
        ring_ids_.plan_end({now + milliseconds{10}, index_, life_}, ring_seq);
        return;
    }
    ring_ids_.end_write(ring_seq);
    world_.recorder.publish(Durable{where(), ring_seq});
    step(now, totem::Input{totem::Persisted{ring_seq}});
}

void SimNode::submit(Instant now, std::uint32_t count) {
    for (const auto& client : clients_) {
        client->submit(now, count, daemon_state());
    }
    if (!alive() || paused() || ring_machine_ == nullptr) {
        return;
    }
    const Load& load = world_.options.load;
    bool news = false;
    for (std::uint32_t i = 0; i < count; ++i) {
        const std::uint64_t number = ++messages_;
        const std::uint64_t h = draw(world_.options.seed, Purpose::kLoad, index_, number);
        std::array<std::byte, 1400> payload{};
        const auto bytes = std::span(payload).first(kPayloadMin + (load.bytes_max >> below(h, 8)));
        const auto guarantee =
            chance(mix(h + 1), load.safe_per_mille) ? Guarantee::kSafe : Guarantee::kAgreed;
        fill_payload(bytes, mix(h), number, guarantee);
        news = ring_machine_->submit(bytes, guarantee) || news;
    }
    if (news) {
        step(now, totem::Input{totem::Submitted{}});
    }
}

}  // namespace sim
