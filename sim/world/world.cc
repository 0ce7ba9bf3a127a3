#include "sim/world/world.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "sim/checkers/all.h"
#include "sim/model/random.h"
#include "sim/node/config_text.h"
#include "sim/world/confirmation_check.h"
#include "sim/world/health_check.h"
#include "sim/world/strikes.h"

namespace sim {

namespace {

// The file that a node cannot go back behind: the one on its disk, unless it runs an earlier one.
std::string kept_by(const ConfigHost& host, const Options& options) {
    const bool is_ahead = host.core() != nullptr &&
                          config_in(host.synced(), options).version > host.core()->setup().version;
    return is_ahead ? host.core()->setup().text : host.synced();
}

using std::chrono::microseconds;

}  // namespace

World::World(const Options& options, const Schedule& schedule)
    : options_(options),
      schedule_(expand_flaps(schedule)),
      recorder_(Seq{options.ring.first_seq}, options.nodes, options.votes),
      wire_(options_, queue_),
      faults_({options_, queue_, wire_, recorder_}, nodes_, [this] { return &stranger(); }),
      traps_(nodes_),
      strikes_(&recorder_.add_checker<Strikes>(nodes_, options.nodes)),
      settling_(options_, nodes_),
      core_(all_nodes(options.nodes)),
      submits_(options.nodes) {
    add_all_checkers(recorder_, options_);
    recorder_.add_checker<HealthCheck>(options_, nodes_);
    if (runs_config(options_)) {
        recorder_.add_checker<ConfirmationCheck>(
            options_.nodes,
            [this](std::uint32_t node) { return kept_by(*nodes_[node]->config_host(), options_); },
            [this](std::uint32_t node) {
                const auto& core = *nodes_[node]->config_host()->core();
                return core.standing().is_confirmed() ? core.setup().text : "";
            },
            options_.quorum.expected_votes);
    }
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        nodes_.push_back(
            std::make_unique<SimNode>(Surroundings{options_, queue_, wire_, recorder_}, node));
        const std::uint64_t h = draw(options_.seed, Purpose::kBoot, node);
        const auto at = microseconds{below(h, chance(mix(h), 300) ? 1 : 500'000)};
        queue_.push(
            {.at = after(at), .kind = EventKind::kBoot, .node = static_cast<std::uint8_t>(node)});
        next_submit(node);
    }
    let_disks_go_back(disks_go_back());
    if (runs_config(options_) && nodes_.front()->files() != nullptr) {
        std::ranges::for_each(nodes_, [&](const auto& node) {
            for (const auto& peer : nodes_) {
                node->files()->config()->add_peer(*peer->files()->config());
            }
        });
    }
    for (std::uint32_t i = 0; i < schedule_.size(); ++i) {
        plan_fault(i);
    }
    const auto phase = [this](Duration at, Phase which) { phases_.emplace_back(at, which); };
    phase(options_.heal_at, Phase::kHeal);
    phase(options_.whole_at, Phase::kWhole);
    phase(options_.duration, Phase::kEnd);
    if (options_.files.on) {
        phase(options_.files.cut_at, Phase::kCut);
        for (const Duration end : {options_.whole_at, options_.files.cut_at, options_.duration}) {
            phase(end - options_.files.settle / 2, Phase::kProbe);
        }
    }
    if (ends_phases_early()) {
        phase(quiet_at(), Phase::kQuiet);
    }
    std::ranges::sort(phases_);
    plan_next_phase();
}

World::~World() = default;

void World::plan_fault(std::uint32_t index) {
    const Fault& fault = schedule_[index];
    queue_.push({.at = after(fault.at), .kind = EventKind::kFaultBegin, .a = index});
    if (fault.triggers.empty()) {
        queue_.push(
            {.at = after(fault.at + fault.lasts), .kind = EventKind::kFaultEnd, .a = index});
    }
}

void World::add_faults(const Schedule& faults) {
    if (faults.empty()) {
        return;
    }
    for (const Fault& fault : expand_flaps(faults)) {
        schedule_.push_back(fault);
        plan_fault(static_cast<std::uint32_t>(schedule_.size() - 1));
    }
}

void World::begin_fault(const Fault& fault) {
    if (!fault.triggers.empty()) {
        recorder_.log(now_, "Fault waits: " + explain(fault));
        strikes_->arm(fault);
        return;
    }
    traps_.begin(fault);
    faults_.begin(now_, fault);
}

void World::spring_traps(std::uint32_t node) {
    for (const Fault& fault : traps_.after_event(now_, node)) {
        recorder_.cover(Feature::kCutAtRecord);
        add_faults({fault});
    }
    add_faults(strikes_->sprung(now_));
    add_faults(faults_.sprung(now_));
}

Outcome World::run(const std::function<void(double)>& progress) {
    constexpr std::uint64_t kEventsPerProgress = 4096;
    Outcome outcome;
    while (!queue_.empty() && !ended_ && !recorder_.findings().first()) {
        const Event event = queue_.pop();
        now_ = event.at;
        ++outcome.events;
        dispatch(event);
        spring_traps(event.node);
        if (outcome.events % kEventsPerProgress == 0 && progress) {
            progress(std::chrono::duration<double>(now_.time_since_epoch() - postponed_) /
                     options_.duration);
        }
    }
    outcome.trace_hash = recorder_.hash();
    outcome.rings_installed = recorder_.rings_installed();
    outcome.ring_changes = recorder_.ring_changes();
    outcome.deliveries =
        options_.layer == Layer::kRing ? recorder_.deliveries() : recorder_.heard();
    outcome.datagrams = wire_.sent();
    outcome.path_failures = recorder_.path_failures();
    outcome.torn = faults_.torn_time();
    outcome.torn_rings = faults_.torn_rings();
    outcome.rings_after_heal = rings_after_heal_;
    outcome.formed = formed_;
    outcome.coverage = recorder_.coverage();
    outcome.tally = recorder_.findings().tally();
    outcome.miss = recorder_.findings().first_miss();
    outcome.files = told_of_files();
    outcome.violation = recorder_.findings().first();
    if (outcome.violation) {
        outcome.evidence = recorder_.recent();
    }
    return outcome;
}

void World::dispatch(const Event& event) {
    switch (event.kind) {
        case EventKind::kArrive:
            arrive(event.node, wire_.take(event.a));
            return;
        case EventKind::kSubmit:
            submit(event.node);
            return;
        case EventKind::kFaultBegin:
            if (!healed_) {
                begin_fault(schedule_[event.a]);
            }
            return;
        case EventKind::kFaultEnd:
            if (!healed_) {
                faults_.end(now_, schedule_[event.a]);
            }
            return;
        case EventKind::kAdministrator:
        case EventKind::kEditor:
        case EventKind::kDevice:
            faults_.on_tick(event);
            return;
        case EventKind::kPhase:
            on_phase();
            return;
        default:
            nodes_[event.node]->on_event(event);
            return;
    }
}

// After a heal nothing of before may disturb the ring, and only a seal can turn all of it away:
// what that lets pass, because the receiver had missed it, is lost then.
void World::arrive(std::uint32_t node, Packet packet) {
    packet.sealed_only = packet.replayed && healed_;
    if (packet.sent_at < healed_at_ && !packet.sealed_only && !packet.ignorable) {
        stragglers_.push_back({now_, node, nodes_[node]->life()});
        settling_.disturb(now_);
    }
    if (packet.link_frame && options_.networks.count > 1) {
        recorder_.tell_checkers(
            LinkFrameArrived{{now_, node, nodes_[node]->life()},
                             {static_cast<std::uint32_t>(packet.link), packet.from, node},
                             packet.sent_at});
    }
    if (!packet.sealed_only || options_.sealed) {
        nodes_[node]->arrive(now_, std::move(packet));
    }
}

// ---- load
// -----------------------------------------------------------------------------------------

void World::next_submit(std::uint32_t node) {
    const std::uint64_t h =
        draw(options_.seed, Purpose::kLoad, node, ~std::uint64_t{submits_[node]});
    const Latency gap{options_.load.every / 4, options_.load.every * 3 / 4, Tail::kExponential};
    queue_.push({.at = now_ + sample(gap, h),
                 .kind = EventKind::kSubmit,
                 .node = static_cast<std::uint8_t>(node)});
}

void World::submit(std::uint32_t node) {
    const Load& load = options_.load;
    const std::uint64_t h = draw(options_.seed, Purpose::kLoad, node, ++submits_[node]);
    const Duration since_start = now_.time_since_epoch() - postponed_;
    const bool ending = since_start > quiet_at();
    if (!ending && (since_start < load.quiet_from || since_start >= load.quiet_until)) {
        nodes_[node]->submit(now_, 1 + below(mix(h), load.burst_max));
    }
    next_submit(node);
}

}  // namespace sim
