#include "sim/cluster/fault_injector.h"

#include <chrono>
#include <utility>

#include "sim/model/profile.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// Which of the node's clients a fault is about.
std::uint32_t client_of(const Fault& fault, const SimNode& node) {
    const auto clients = static_cast<std::uint32_t>(node.clients());
    return clients == 0 ? 0 : fault.extra % clients;
}

}  // namespace

FaultInjector::FaultInjector(const Surroundings& world, const SimNodes& nodes, Stranger stranger)
    : world_(world),
      nodes_(&nodes),
      stranger_(std::move(stranger)),
      administrator_(world, nodes),
      device_(world, nodes) {}

void FaultInjector::begin(Instant now, const Fault& fault) {
    now_ = now;
    world_.recorder.log(now, "Fault begins: " + explain(fault));
    world_.wire.network().begin(fault);
    device_.begin(fault);
    watch_graph();
    follow_networks();
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        if ((fault.from & mask_of(node)) != 0) {
            administrator_.begin(now, fault, node);
            begin_node_fault(fault, node);
        }
    }
    tell_reach();
}

void FaultInjector::end(Instant now, const Fault& fault) {
    now_ = now;
    if (fault.lasts > Duration{}) {
        world_.recorder.log(now, "Fault ends: " + explain(fault));
    }
    world_.wire.network().end(fault);
    device_.end(fault);
    watch_graph();
    follow_networks();
    for (std::uint32_t node = 0; node < world_.options.nodes; ++node) {
        if ((fault.from & mask_of(node)) != 0) {
            end_node_fault(fault, node);
        }
    }
    tell_reach();
}

void FaultInjector::heal(Instant now, NodeMask core) {
    now_ = now;
    administrator_.heal(now);
    device_.heal();
    world_.wire.network().heal(core);
    watch_graph();
    follow_networks();
}

void FaultInjector::on_tick(const Event& event) {
    if (event.kind == EventKind::kDevice) {
        device_.on_tick(event.at);
    } else {
        administrator_.on_tick(event.at);
    }
}

const SimNode& FaultInjector::disk_source(const Fault& fault, std::uint32_t index) const {
    const bool crash = fault.kind == FaultKind::kCrash || fault.kind == FaultKind::kClientCrash;
    if (crash && static_cast<DiskFate>(fault.value % kDiskFates) == DiskFate::kStranger) {
        return *stranger_();
    }
    return *(*nodes_)[(index + 1) % world_.options.nodes];
}

void FaultInjector::begin_node_fault(const Fault& fault, std::uint32_t index) {
    SimNode& node = *(*nodes_)[index];
    const auto fate = static_cast<DiskFate>(fault.value % kDiskFates);
    const SimNode& other = disk_source(fault, index);
    switch (fault.kind) {
        case FaultKind::kCrash:
            if (fault.extra == 0) {
                node.crash(now_, fate, other);
            } else {
                node.crash_during(fault.extra, fate, other);
            }
            return;
        case FaultKind::kAmbush:
            node.lie_in_wait({static_cast<totem::State>(fault.value % 4), fault.extra});
            return;
        case FaultKind::kLargeMessage:
            node.submit_large(now_, fault.value);
            return;
        case FaultKind::kPause:
            node.pause(now_);
            return;
        case FaultKind::kHostPause:
            node.pause_host(now_);
            return;
        case FaultKind::kSlow:
            node.set_service(microseconds{fault.value});
            return;
        case FaultKind::kClockJump:
            node.jump_clock(now_, milliseconds{fault.value});
            return;
        case FaultKind::kClockBack:
            node.set_clock_back(fault.value);
            return;
        case FaultKind::kSlowDisk:
            node.set_disk_latency(milliseconds{fault.value});
            return;
        case FaultKind::kForceGather:
            node.force_gather(now_);
            return;
        case FaultKind::kBurst:
            node.submit(now_, fault.value);
            return;
        case FaultKind::kClientCrash:
            node.crash_client(now_, client_of(fault, node), fate, other);
            return;
        case FaultKind::kClientPause:
            node.set_client_paused(now_, client_of(fault, node), true);
            return;
        case FaultKind::kExpect:
            node.expect_votes(now_, fault.value);
            return;
        default:
            begin_file_fault(fault, node);
            return;
    }
}

void FaultInjector::begin_file_fault(const Fault& fault, SimNode& node) {
    if (node.files() == nullptr) {
        return;
    }
    if (fault.kind == FaultKind::kDiskFull) {
        node.files()->disk().set_full(true);
    } else if (fault.kind == FaultKind::kDiskFails) {
        node.files()->fail_disk();
    } else if (fault.kind == FaultKind::kIdle) {
        node.files()->callers().idle_until(now_ + fault.lasts);
    } else if (fault.kind == FaultKind::kForeign) {
        node.start_client(now_, kForeigner);
    }
}

void FaultInjector::end_node_fault(const Fault& fault, std::uint32_t index) {
    SimNode& node = *(*nodes_)[index];
    switch (fault.kind) {
        case FaultKind::kCrash:
        case FaultKind::kAmbush:
            node.cancel_crash();
            node.boot(now_);
            return;
        case FaultKind::kLeave:
            administrator_.finish_stop(now_, index);
            node.boot(now_);
            return;
        case FaultKind::kPause:
            node.resume(now_);
            return;
        case FaultKind::kHostPause:
            node.resume_host(now_);
            return;
        case FaultKind::kSlow:
            node.set_service(world_.options.service);
            return;
        case FaultKind::kSlowDisk:
            node.set_disk_latency(milliseconds{1});
            return;
        case FaultKind::kClientCrash:
            if (node.starts_itself(client_of(fault, node))) {
                node.start_client(now_, client_of(fault, node));
            }
            return;
        case FaultKind::kClientPause:
            node.set_client_paused(now_, client_of(fault, node), false);
            return;
        case FaultKind::kForeign:
            if (node.files() != nullptr) {
                node.crash_client(now_, kForeigner, DiskFate::kKept, node);
            }
            return;
        case FaultKind::kDiskFull:
            if (node.files() != nullptr) {
                node.files()->disk().set_full(false);
            }
            return;
        default:
            return;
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
    if (!only_partitions(world_.options.profile)) {
        return;
    }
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
