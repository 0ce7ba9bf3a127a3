#include "sim/experiment/steady_load.h"

#include <chrono>

#include "sim/model/latency.h"
#include "sim/model/random.h"

namespace sim {

SteadyLoad::SteadyLoad(const Surroundings& world, const SimNodes& nodes,
                       const Experiment& experiment)
    : world_(world), nodes_(&nodes), workload_(experiment.workload) {
    if (workload_.senders.empty()) {
        workload_.senders = experiment.cluster.everybody();
    }
}

void SteadyLoad::start(Instant now) {
    for (const std::uint32_t index : workload_.senders) {
        SimNode& node = *(*nodes_)[index];
        flooding_ |= workload_.messages_in_flight != 0 ? mask_of(index) : 0;
        refill(now, index);
        if (node.files() != nullptr) {
            node.files()->writer().set_bytes(workload_.write_bytes);
            node.files()->writer().keep_in_flight(workload_.writes_in_flight);
            node.client(kCfsd).poke(now);
        }
    }
    if (workload_.messages_in_flight == 0) {
        plan_next(now, kMessage);
    }
    if (workload_.files && workload_.writes_in_flight == 0) {
        plan_next(now, kWrite);
    }
    // A real cluster has files. A node without any would never write without a majority.
    SimNode& first = *(*nodes_)[workload_.senders.front()];
    if (world_.options.files.follows_quorum && first.files() != nullptr && !workload_.runs_ha() &&
        workload_.writes_per_second == 0 && workload_.writes_in_flight == 0) {
        first.files()->writer().submit();
        first.client(kCfsd).poke(now);
    }
    // The agents take turns. Successive seeds shift them by the golden ratio of a round.
    constexpr Duration kRound = HaService::kRound;
    const std::chrono::milliseconds shift{(world_.options.seed - 1) % 10'000 * 6181};
    for (std::uint32_t index = 0; workload_.runs_ha() && index < nodes_->size(); ++index) {
        SimNode& node = *(*nodes_)[index];
        node.ha().agent.begin(now + (shift + kRound * index / std::ssize(*nodes_)) % kRound);
        if (index == manager()) {
            node.ha().manager.begin(now + (shift + kRound / 7) % kRound);
        }
        node.client(kCfsd).poke(now);
    }
}

std::uint32_t SteadyLoad::manager() const {
    std::uint32_t node = 0;
    while (node + 1 < nodes_->size() && (world_.options.quorum.unlisted & mask_of(node)) != 0) {
        ++node;
    }
    return node;
}

void SteadyLoad::add_renewals(Instant started, Observation& seen) const {
    if (!workload_.runs_ha()) {
        return;
    }
    const auto since_start = [started](const std::vector<Instant>& instants) {
        std::vector<Duration> times;
        times.reserve(instants.size());
        for (const Instant at : instants) {
            times.push_back(at - started);
        }
        return times;
    };
    for (const auto& node : *nodes_) {
        seen.ha_writes.push_back(since_start(node->ha().agent.renewals()));
    }
    seen.manager = manager();
    const HaService& service = (*nodes_)[seen.manager]->ha().manager;
    seen.manager_renewals = since_start(service.renewals());
    seen.manager_losses = since_start(service.losses());
}

void SteadyLoad::plan_next(Instant now, Kind kind) {
    const double rate =
        kind == kMessage ? workload_.messages_per_second : workload_.writes_per_second;
    // Slower than this, nothing would be sent in the longest run.
    constexpr double kRateLeast = 1e-6;
    if (rate < kRateLeast) {
        return;
    }
    const std::uint64_t number = planned_.at(kind)++;
    const Latency gap{{},
                      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(1 / rate)),
                      Tail::kExponential};
    world_.queue.push(
        {.at = now + sample(gap, draw(world_.options.seed, Purpose::kLoad, kind, number)),
         .kind = EventKind::kSubmit,
         .node = static_cast<std::uint8_t>(workload_.senders[number % workload_.senders.size()]),
         .a = kind});
}

// A node that is off or stands still misses its turn.
void SteadyLoad::on_event(const Event& event) {
    SimNode& node = *(*nodes_)[event.node];
    if (event.a == kMessage) {
        node.submit_large(event.at, workload_.message_bytes);
    } else if (node.client(kCfsd).alive() && !(node.paused() && node.client(kCfsd).paused())) {
        if (node.files() == nullptr) {
            node.pmxcfs()->submit(event.at, workload_.write_bytes, workload_.replaces);
        } else if (workload_.replaces) {
            node.files()->writer().submit_replace(event.at);
        } else {
            node.files()->writer().submit();
        }
        node.client(kCfsd).poke(event.at);
    }
    plan_next(event.at, static_cast<Kind>(event.a));
}

void SteadyLoad::refill(Instant now, std::uint32_t index) {
    if ((flooding_ & mask_of(index)) == 0) {
        return;
    }
    SimNode& node = *(*nodes_)[index];
    for (std::uint64_t open = node.client(0).open_sends(); open < workload_.messages_in_flight;
         ++open) {
        node.submit_large(now, workload_.message_bytes);
        if (node.client(0).open_sends() <= open) {
            return;  // it cannot send now
        }
    }
}

}  // namespace sim
