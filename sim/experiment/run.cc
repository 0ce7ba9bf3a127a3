// run_experiment(): boots the cluster, waits until it has formed, and plays the timeline.
#include <algorithm>
#include <chrono>
#include <memory>

#include "sim/checkers/all.h"
#include "sim/checkers/property_names.h"
#include "sim/experiment/expectations.h"
#include "sim/experiment/narration.h"
#include "sim/experiment/observation.h"
#include "sim/experiment/sample_log.h"
#include "sim/experiment/setup.h"
#include "sim/experiment/state_log.h"
#include "sim/experiment/steady_load.h"
#include "sim/experiment/timeline.h"
#include "sim/model/random.h"
#include "sim/scenario/units.h"

namespace sim {

namespace {

constexpr std::uint64_t kEventsPerProgress = 4096;

SimNodes make_nodes(const Surroundings& world, const Hardware& hardware) {
    constexpr std::uint32_t kBootSpreadUs = 20'000;
    SimNodes nodes;
    for (std::uint32_t node = 0; node < world.options.nodes; ++node) {
        nodes.push_back(std::make_unique<SimNode>(world, node));
        nodes.back()->set_disk_latency(hardware.disk);
        const std::uint64_t h = draw(world.options.seed, Purpose::kBoot, node);
        world.queue.push({.at = Instant{std::chrono::microseconds{below(h, kBootSpreadUs)}},
                          .kind = EventKind::kBoot,
                          .node = static_cast<std::uint8_t>(node)});
    }
    return nodes;
}

Span span_of(const Incident& incident, const Experiment& experiment) {
    const Duration end =
        is_command(incident.kind) ? incident.at : end_of(incident, experiment.length);
    const bool partition = incident.kind == Incident::Kind::kPartition;
    const NodeMask named = mask_of_nodes(incident.nodes) | mask_of_nodes(incident.to);
    return {describe(incident, experiment.cluster), incident.at, std::min(end, experiment.length),
            partition || named == 0 ? experiment.cluster.everybody() : nodes_of_mask(named)};
}

PropertyViolation in_words(const Violation& violation, const Cluster& cluster, Instant started) {
    const auto words = property_words(violation.property);
    const Duration at = std::max(violation.where.at - started, Duration{});
    return {violation.property,
            (words ? words->name + " (" + violation.property + ")" : violation.property) +
                " is violated on " + cluster.nodes.at(violation.where.node).name + " at " +
                duration_text(at) + ": " + violation.evidence + "." +
                (words ? " What must hold: " + words->statement : ""),
            at};
}

class ExperimentRun {
  public:
    explicit ExperimentRun(const Experiment& experiment)
        : experiment_(&experiment),
          options_(world_options(experiment)),
          recorder_(Seq{options_.ring.first_seq}, options_.nodes, options_.votes),
          wire_(options_, queue_),
          nodes_(make_nodes(surroundings(), experiment.hardware)),
          timeline_(surroundings(), nodes_, experiment),
          load_(surroundings(), nodes_, experiment),
          states_(&recorder_.add_checker<StateLog>(nodes_, wire_.network())),
          samples_(&recorder_.add_checker<SampleLog>(options_.nodes)) {
        add_safety_checkers(recorder_, options_);
    }

    Observation run(const RunHooks& hooks);

  private:
    [[nodiscard]] Surroundings surroundings() { return {options_, queue_, wire_, recorder_}; }
    [[nodiscard]] bool violated() { return recorder_.findings().first().has_value(); }
    void form();
    // Runs all that happens before `end`, unless a violation comes first.
    void run_until(Instant end);
    void dispatch(const Event& event);

    const Experiment* experiment_;
    Options options_;
    EventQueue queue_;
    Recorder recorder_;
    Wire wire_;
    SimNodes nodes_;
    Timeline timeline_;
    SteadyLoad load_;
    StateLog* states_;
    SampleLog* samples_;
    Instant now_{};
    std::function<void()> tell_progress_;
    Observation observation_;
};

void ExperimentRun::dispatch(const Event& event) {
    switch (event.kind) {
        case EventKind::kArrive:
            nodes_[event.node]->arrive(now_, wire_.take(event.a));
            break;
        case EventKind::kSubmit:
            load_.on_event(event);
            break;
        case EventKind::kFaultBegin:
        case EventKind::kFaultEnd:
        case EventKind::kAdministrator:
        case EventKind::kDevice:
            timeline_.on_event(event);
            states_->look_at_all(now_);
            return;
        default:
            nodes_[event.node]->on_event(event);
            load_.refill(now_, event.node);
    }
    states_->look(now_, event.node);
}

void ExperimentRun::run_until(Instant end) {
    while (!violated() && !queue_.empty() && queue_.next_at() < end) {
        const Event event = queue_.pop();
        now_ = event.at;
        ++observation_.events;
        dispatch(event);
        if (observation_.events % kEventsPerProgress == 0) {
            tell_progress_();
        }
    }
    now_ = violated() ? now_ : end;
}

// The last second lets the link layer measure its paths, and the ring become idle.
void ExperimentRun::form() {
    using std::chrono::seconds;
    const NodeMask listed = all_nodes(options_.nodes) & ~options_.quorum.unlisted;
    const Instant give_up{seconds{30} + options_.ring.token + options_.ring.consensus};
    while (!violated() && !states_->formed(listed) && now_ < give_up) {
        run_until(now_ + std::chrono::milliseconds{10});
    }
    observation_.formed = states_->formed(listed);
    observation_.formed_after = now_.time_since_epoch();
    run_until(now_ + seconds{1});
}

Observation ExperimentRun::run(const RunHooks& hooks) {
    Instant started = Instant::max();
    tell_progress_ = [&] {
        hooks.progress(now_ <= started
                           ? 0
                           : std::chrono::duration<double>(now_ - started) / experiment_->length);
    };
    form();
    started = now_;
    states_->start(started);
    samples_->start(started);
    timeline_.start(started);
    load_.start(started);
    run_until(started + experiment_->length);
    observation_.length = now_ - started;
    observation_.nodes = states_->take();
    for (std::uint32_t node = 0; options_.host.pmxcfs && node < options_.nodes; ++node) {
        samples_->add(node, *nodes_[node]->pmxcfs(), now_);
    }
    samples_->finish(now_, observation_);
    load_.add_renewals(started, observation_);
    discount_waiting_writes(observation_);
    for (const Incident& incident : experiment_->timeline) {
        observation_.spans.push_back(span_of(incident, *experiment_));
    }
    if (const auto& violation = recorder_.findings().first()) {
        observation_.violation = in_words(*violation, experiment_->cluster, started);
    }
    observation_.frames = wire_.sent();
    observation_.trace_hash = recorder_.hash();
    return std::move(observation_);
}

// Reports a run as the part of the whole that begins at `from`.
RunHooks part_of(const RunHooks& hooks, double from, double size) {
    return {.progress = [&hooks, from, size](double share) {
        if (hooks.progress) {
            hooks.progress(from + share * size);
        }
    }};
}

}  // namespace

Observation run_experiment(const Experiment& experiment, const RunHooks& hooks) {
    // The model of corosync is the second half of a comparison.
    const double ours = experiment.compare ? 0.5 : 1;
    const RunHooks first = part_of(hooks, 0, ours);
    Observation observation = std::make_unique<ExperimentRun>(experiment)->run(first);
    for (const Expectation& expectation : experiment.expectations) {
        observation.expectations.push_back(judge(expectation, experiment, observation));
    }
    if (experiment.compare) {
        observation.peer = std::make_shared<Observation>(
            run_experiment(peer_of(experiment), part_of(hooks, ours, 1 - ours)));
        // The model runs the same ring, so this is a bug too, and its figures are cut short.
        if (!observation.violation && observation.peer->violation) {
            observation.violation = observation.peer->violation;
            observation.violation->text.insert(0, "in the model of corosync, ");
        }
    }
    part_of(hooks, 0, 1).progress(1);
    if (hooks.log) {
        for (const std::string& line : narrate(experiment, observation)) {
            hooks.log(line);
        }
    }
    return observation;
}

}  // namespace sim
