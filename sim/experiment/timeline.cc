#include "sim/experiment/timeline.h"

#include <algorithm>

#include "sim/experiment/setup.h"

namespace sim {

namespace {

bool stops_totemd(const Fault& fault) { return fault.is<fault::Crash, fault::Leave>(); }

}  // namespace

Timeline::Timeline(const Surroundings& world, const SimNodes& nodes, const Experiment& experiment)
    : world_(world),
      nodes_(&nodes),
      experiment_(&experiment),
      injector_(world, nodes),
      links_(world.options.networks.count, world.options.nodes, experiment.hardware.interface),
      rules_(experiment.links) {
    std::vector<LinkRule> lossless = rules_;
    for (LinkRule& rule : lossless) {
        rule.quality.loss_ppm.reset();
    }
    links_.set_paths(paths_of(experiment.cluster, lossless));
    world.wire.network().set_model(links_);

    for (const Incident& incident : experiment.timeline) {
        if (incident.kind == Incident::Kind::kDegrade) {
            rules_.push_back({incident.nodes, incident.to, incident.both_ways, incident.network});
        }
        for (const Incident& once : occurrences(incident, experiment.length)) {
            add_steps(once);
        }
    }
}

void Timeline::add_steps(const Incident& incident) {
    const Fault times{.at = incident.at, .lasts = incident.lasts.value_or(2 * experiment_->length)};
    if (incident.kind == Incident::Kind::kDiskStall) {
        steps_.push_back({times});
        steps_.back().stalls = mask_or_all(incident.nodes, nodes_->size());
        return;
    }
    if (incident.kind == Incident::Kind::kDegrade) {
        steps_.push_back({times, rules_.size() - 1, incident.quality});
        return;
    }
    for (const Fault& fault : faults_of(incident, *experiment_)) {
        steps_.push_back({fault});
    }
}

// Of two things at one time, the end comes first.
void Timeline::start(Instant now) {
    links_.set_paths(paths_of(experiment_->cluster, rules_));
    for (const EventKind kind : {EventKind::kFaultEnd, EventKind::kFaultBegin}) {
        for (std::uint32_t index = 0; index < steps_.size(); ++index) {
            const Fault& fault = steps_[index].fault;
            const Duration at = kind == EventKind::kFaultBegin ? fault.at : fault.at + fault.lasts;
            world_.queue.push({.at = now + at, .kind = kind, .a = index});
        }
    }
}

void Timeline::on_event(const Event& event) {
    if (event.kind == EventKind::kFaultBegin || event.kind == EventKind::kFaultEnd) {
        switch_step(event.at, steps_[event.a], event.kind == EventKind::kFaultBegin);
    } else {
        injector_.on_tick(event);
    }
}

void Timeline::switch_step(Instant now, Step& step, bool active) {
    step.active = active;
    if (step.rule) {
        rules_[*step.rule].quality = active ? step.quality : LinkQuality{};
        links_.set_paths(paths_of(experiment_->cluster, rules_));
        return;
    }
    if (step.stalls != 0) {
        for (const std::uint32_t node : active ? nodes_of_mask(step.stalls) : NodeList{}) {
            (*nodes_)[node]->stall_disk_until(now + end_of_stall(node, step.fault.at) -
                                              step.fault.at);
        }
        return;
    }
    if (active) {
        injector_.begin(now, step.fault);
        return;
    }
    Fault fault = step.fault;
    fault.set_nodes(fault.nodes() & ~still_held(fault));
    injector_.end(now, fault);
    if (fault.is<fault::SlowDisk>()) {
        for (const std::uint32_t node : nodes_of_mask(fault.nodes())) {
            (*nodes_)[node]->set_disk_latency(experiment_->hardware.disk);
        }
    }
}

// Stalls that overlap are one.
Duration Timeline::end_of_stall(std::uint32_t node, Duration at) const {
    const auto covers = [&](const Step& step) {
        return (step.stalls & mask_of(node)) != 0 && step.fault.at <= at &&
               at < step.fault.at + step.fault.lasts;
    };
    for (auto step = steps_.begin();
         (step = std::ranges::find_if(steps_, covers)) != steps_.end();) {
        at = step->fault.at + step->fault.lasts;
    }
    return at;
}

// Faults of other kinds are counted where they act.
NodeMask Timeline::still_held(const Fault& fault) const {
    const bool switched =
        fault.is<fault::ClientCrash, fault::ClientPause, fault::SlowDisk, fault::DiskFull>();
    if (!switched && !stops_totemd(fault)) {
        return 0;
    }
    NodeMask held = 0;
    for (const Step& other : steps_) {
        const bool alike =
            switched ? other.fault.name() == fault.name() : stops_totemd(other.fault);
        held |= other.active && alike ? other.fault.nodes() : 0;
    }
    return held;
}

}  // namespace sim
