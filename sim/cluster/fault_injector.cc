#include "sim/cluster/fault_injector.h"

#include <chrono>
#include <utility>

#include "sim/model/profile.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

bool has_running_daemon(const SimNodes& nodes, NodeMask among) {
    for (std::uint32_t index = 0; index < nodes.size(); ++index) {
        if ((among & mask_of(index)) != 0 && nodes[index]->alive() && !nodes[index]->paused()) {
            return true;
        }
    }
    return false;
}

}  // namespace

struct FaultInjector::NodeEffects {
    FaultInjector& injector;
    const Fault& whole;
    std::uint32_t index = 0;
    SimNode& node = *(*injector.nodes_)[index];
    Instant now = injector.now_;

    // The node whose disks a crash may copy.
    [[nodiscard]] const SimNode& disk_source(DiskFate fate) const {
        return fate == DiskFate::kStranger
                   ? *injector.stranger_()
                   : *(*injector.nodes_)[(index + 1) % injector.nodes_->size()];
    }
    [[nodiscard]] std::uint32_t client(std::uint32_t number) const {
        const auto clients = static_cast<std::uint32_t>(node.clients());
        return clients == 0 ? 0 : number % clients;
    }
    void restart() const {
        node.cancel_crash();
        node.boot(now);
    }

    void begin_fault() const {
        std::visit([this](const auto& kind) { this->begin(kind); }, whole.kind);
    }
    void end_fault() const {
        std::visit([this](const auto& kind) { this->end(kind); }, whole.kind);
    }

    // Kinds that act elsewhere, or that need no end.
    template <typename Kind>
    void begin(const Kind& /*kind*/) const {}
    template <typename Kind>
    void end(const Kind& /*kind*/) const {}

    void begin(const fault::Crash& crash) const {
        if (crash.after_effects == 0) {
            node.crash(now, crash.disk, disk_source(crash.disk));
        } else {
            node.crash_during(crash.after_effects, crash.disk, disk_source(crash.disk));
        }
    }
    void end(const fault::Crash& /*crash*/) const { restart(); }

    void begin(const fault::Ambush& ambush) const { node.lie_in_wait({ambush.state, ambush.step}); }
    void end(const fault::Ambush& /*ambush*/) const { restart(); }

    void end(const fault::Leave& /*leave*/) const {
        injector.administrator_.finish_stop(now, index);
        node.boot(now);
    }

    void begin(const fault::Pause& /*pause*/) const { node.pause(now); }
    void end(const fault::Pause& /*pause*/) const { node.resume(now); }

    void begin(const fault::HostPause& /*pause*/) const { node.pause_host(now); }
    void end(const fault::HostPause& /*pause*/) const { node.resume_host(now); }

    void begin(const fault::Slow& slow) const { node.set_service(slow.step); }
    void end(const fault::Slow& /*slow*/) const {
        node.set_service(injector.world_.options.service);
    }

    void begin(const fault::SlowDisk& slow) const { node.set_disk_latency(slow.sync); }
    void end(const fault::SlowDisk& /*slow*/) const {
        node.set_disk_latency(std::chrono::milliseconds{1});
    }

    void begin(const fault::ClockJump& jump) const { node.jump_clock(now, jump.by); }
    void begin(const fault::ClockBack& back) const {
        node.set_clock_back(static_cast<std::uint32_t>(back.by / std::chrono::milliseconds{1}));
    }
    void begin(const fault::ForceGather& /*command*/) const { node.force_gather(now); }
    void note_result(bool accepted) const {
        if (!accepted) {
            injector.world_.recorder.tell_checkers(CommandRefused{{now, index, 0}, &whole});
        }
    }
    void begin(const fault::Expect& set) const { note_result(node.expect_votes(now, set.votes)); }
    void begin(const fault::CmapExpected& set) const {
        note_result(node.set_expected_in_cmap(now, set.votes));
    }
    void begin(const fault::QuorumtoolVotes& set) const {
        note_result(node.set_own_votes(now, set.votes));
    }
    void begin(const fault::Burst& burst) const { node.submit(now, burst.messages); }
    void begin(const fault::LargeMessage& large) const { node.submit_large(now, large.bytes); }

    void begin(const fault::ClientCrash& crash) const {
        node.crash_client(now, client(crash.client), crash.disk, disk_source(crash.disk));
    }
    void end(const fault::ClientCrash& crash) const {
        if (node.starts_itself(client(crash.client))) {
            node.start_client(now, client(crash.client));
        }
    }

    void begin(const fault::ClientPause& pause) const {
        node.set_client_paused(now, client(pause.client), true);
    }
    void end(const fault::ClientPause& pause) const {
        node.set_client_paused(now, client(pause.client), false);
    }

    void set_full(bool full) const {
        if (node.files() != nullptr) {
            node.files()->disk().set_full(full);
        }
        if (node.config_host() != nullptr) {
            node.config_host()->set_full(full);
        }
    }
    void begin(const fault::DiskFull& /*full*/) const { set_full(true); }
    void end(const fault::DiskFull& /*full*/) const { set_full(false); }

    void set_run_full(bool full) const {
        if (node.files() != nullptr) {
            node.files()->set_run_full(full);
        }
    }
    void begin(const fault::RunFull& /*full*/) const { set_run_full(true); }
    void end(const fault::RunFull& /*full*/) const { set_run_full(false); }

    void begin(const fault::DiskFails& /*failure*/) const {
        if (node.files() != nullptr) {
            node.files()->fail_disk();
        }
    }
    void begin(const fault::DiskDamage& /*damage*/) const {
        if (node.files() != nullptr) {
            node.files()->disk().damage();
        }
    }
    void begin(const fault::Idle& /*idle*/) const {
        if (node.files() != nullptr) {
            node.files()->callers().idle_until(now + whole.lasts);
        }
    }
    void begin(const fault::AddFiles& add) const {
        if (node.files() != nullptr) {
            node.files()->writer().add_files(add.files, add.bytes);
            node.client(kCfsd).poke(now);
        }
    }
    void begin(const fault::WriteBurst& burst) const {
        if (node.files() != nullptr) {
            node.files()->callers().hurry(now, burst.calls);
            node.client(kCfsd).poke(now);
        }
    }
    void begin(const fault::Churn& /*churn*/) const {
        if (node.files() != nullptr) {
            node.files()->churner().begin();
            node.client(kCfsd).poke(now);
        }
    }

    template <typename Value>
    void reload(void (NodeNetworks::*set)(Value), Value value) const {
        if (node.networks() != nullptr) {
            (node.networks()->*set)(value);
            node.follow_networks(now);
        }
    }
    void begin(const fault::SetToken& set) const { reload(&NodeNetworks::set_token, set.percent); }
    void end(const fault::SetToken& /*set*/) const { reload(&NodeNetworks::set_token, 100U); }
    void begin(const fault::PreferNetwork& set) const {
        reload(&NodeNetworks::prefer, set.network);
    }
    void end(const fault::PreferNetwork& /*set*/) const { reload(&NodeNetworks::prefer, {}); }

    void delay_syncs(bool delay) const {
        if (node.config_host() != nullptr) {
            node.config_host()->delay_syncs(now, delay);
        }
    }
    void begin(const fault::UnsyncedConfig& /*delay*/) const { delay_syncs(true); }
    void end(const fault::UnsyncedConfig& /*delay*/) const { delay_syncs(false); }

    void begin(const fault::Restore& /*restore*/) const { injector.images_.take(node); }
    void end(const fault::Restore& restore) const {
        injector.images_.restore(now, node, restore.part);
    }

    void begin(const fault::Foreign& /*foreign*/) const {
        if (node.files() != nullptr) {
            node.start_client(now, kForeigner);
        }
    }
    void end(const fault::Foreign& /*foreign*/) const {
        if (node.files() != nullptr) {
            node.crash_client(now, kForeigner, DiskFate::kKept, node);
        }
    }
};

FaultInjector::FaultInjector(const Surroundings& world, const SimNodes& nodes, Stranger stranger)
    : world_(world),
      nodes_(&nodes),
      stranger_(std::move(stranger)),
      administrator_(world, nodes),
      runs_config_(runs_config(world.options)),
      editor_(world, nodes),
      sleepers_(world, nodes, editor_),
      repair_(world, nodes, editor_, sleepers_),
      device_(world, nodes),
      link_moves_(world, nodes) {
    if (runs_config_) {
        plan_config_tick({});
    }
}

void FaultInjector::plan_config_tick(Instant now) {
    world_.queue.push({.at = now + std::chrono::milliseconds{50}, .kind = EventKind::kEditor});
}

void FaultInjector::begin(Instant now, const Fault& fault) {
    now_ = now;
    world_.recorder.log(now, "Fault begins: " + explain(fault));
    world_.recorder.tell_checkers(FaultChanged{{now, 0, 0}, &fault, true});
    world_.wire.network().begin(fault);
    device_.begin(fault);
    sleepers_.begin(now, fault);
    link_moves_.begin(now, fault);
    if (fault.is<fault::ChangeKey>()) {
        ++key_changes_;
        hand_out_key(fault.nodes());
    }
    if (fault.is<fault::Reload, fault::CancelWait, fault::ForceGather>() &&
        !has_running_daemon(*nodes_, fault.nodes())) {
        world_.recorder.tell_checkers(CommandRefused{{now, 0, 0}, &fault});
    }
    watch_graph();
    follow_networks();
    const NodeMask nodes = fault.nodes();
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        if ((nodes & mask_of(node)) == 0) {
            continue;
        }
        if (runs_config_ && !fault.is<fault::Leave, fault::Reload, fault::CancelWait>()) {
            editor_.begin(now, fault, node);
        } else {
            administrator_.begin(now, fault, node);
        }
        NodeEffects{*this, fault, node}.begin_fault();
    }
    tell_reach();
}

void FaultInjector::end(Instant now, const Fault& fault) {
    now_ = now;
    if (fault.lasts > Duration{}) {
        world_.recorder.log(now, "Fault ends: " + explain(fault));
    }
    world_.recorder.tell_checkers(FaultChanged{{now, 0, 0}, &fault, false});
    world_.wire.network().end(fault);
    device_.end(fault);
    hand_out_key(fault.is<fault::ChangeKey>() ? all_nodes(world_.options.nodes) : 0);
    watch_graph();
    follow_networks();
    const NodeMask nodes = fault.nodes();
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        if ((nodes & mask_of(node)) != 0) {
            NodeEffects{*this, fault, node}.end_fault();
        }
    }
    tell_reach();
}

void FaultInjector::heal(Instant now, NodeMask core) {
    now_ = now;
    if (runs_config_) {
        sleepers_.heal();
        repair_.begin(now);
    } else {
        administrator_.heal(now);
    }
    device_.heal();
    link_moves_.heal(now);
    hand_out_key(all_nodes(world_.options.nodes));
    world_.wire.network().heal(core);
    watch_graph();
    follow_networks();
}

Schedule FaultInjector::sprung(Instant now) {
    Schedule faults = sleepers_.sprung();
    link_moves_.add_due_steps(now, faults);
    return faults;
}

void FaultInjector::on_tick(const Event& event) {
    if (event.kind == EventKind::kDevice) {
        device_.on_tick(event.at, editor_.stopped_devices());
    } else if (event.kind == EventKind::kEditor) {
        editor_.on_tick(event.at);
        sleepers_.on_tick(event.at);
        repair_.on_tick(event.at);
        plan_config_tick(event.at);
    } else {
        administrator_.on_tick(event.at);
    }
}

void FaultInjector::hand_out_key(NodeMask hosts) {
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        if ((hosts & mask_of(node)) != 0) {
            (*nodes_)[node]->key_file() = totem::group::KeyName{key_changes_};
        }
    }
}

void FaultInjector::follow_networks() {
    if (world_.options.networks.count > 1) {
        const NetworkState state = world_.wire.network().state();
        world_.recorder.publish(NetworksChanged{{now_, 0, 0}, &state});
    }
    for (const auto& node : *nodes_) {
        node->follow_networks(now_);
    }
}

void FaultInjector::tell_reach() {
    ReachChanged event{{now_, 0, 0}, world_.wire.network().graph()};
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        event.paused |= (*nodes_)[node]->paused() ? mask_of(node) : 0;
    }
    world_.recorder.tell_checkers(event);
}

void FaultInjector::watch_graph() {
    if (torn_) {
        torn_time_ += now_ - torn_since_;
        torn_rings_ += world_.recorder.rings_installed() - torn_from_rings_;
    }
    torn_ = !world_.wire.network().transitive();
    const bool stable = world_.wire.network().carries_rings();
    if (std::exchange(stable_, stable) != stable) {
        world_.recorder.publish(GraphChanged{{now_, 0, 0}, stable});
    }
    torn_since_ = now_;
    torn_from_rings_ = world_.recorder.rings_installed();
}

}  // namespace sim
