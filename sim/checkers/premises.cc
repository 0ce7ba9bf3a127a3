#include "sim/checkers/premises.h"

#include <algorithm>
#include <cstdlib>
#include <span>

#include "sim/checkers/components.h"
#include "sim/checkers/failover.h"
#include "sim/checkers/path_health.h"
#include "sim/checkers/path_use.h"
#include "sim/checkers/quarantine.h"
#include "sim/checkers/raised_votes.h"
#include "sim/checkers/recovery.h"
#include "sim/checkers/service.h"
#include "sim/checkers/slow_line.h"
#include "sim/model/profile.h"
#include "sim/model/promise.h"

namespace sim {

namespace {

using CoversFault = bool (*)(const Fault&);

// The checkers know only the first corosync.conf.
bool changes_file(const Fault& fault) {
    return fault.is<fault::AddNode, fault::RemoveNode, fault::SetVotes, fault::EditOptions,
                    fault::EditByHand, fault::Sleep, fault::Restore, fault::SetDevice,
                    fault::CmapExpected, fault::QuorumtoolVotes>();
}

// Suspends a checker when a fault begins that its promise does not cover, and resumes it once the
// cluster has got over all such faults.
class Premise : public Checker {
  public:
    Premise(Findings& findings, const Options& options, Conditional& checker, CoversFault covers)
        : Checker("premise", findings),
          checker_(&checker),
          covers_(covers),
          recovery_(options),
          heal_at_(options.heal_at) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        if (covers_(*event.fault)) {
            return;
        }
        recovery_.on(event);
        checker_->suspend();
        if (changes_file(*event.fault)) {
            checker_->retire();
            retire();
        }
    }
    void on(const Started& event) override { recovery_.on(event); }
    void on(const Failed& event) override { recovery_.on(event); }
    void on(const StateChanged& event) override { recovery_.on(event); }
    void on(const Configured& event) override { recovery_.on(event); }
    void on(const ContactChanged& event) override { recovery_.on(event); }
    void on(const QuorumView& event) override { recovery_.on(event); }
    void on(const Woke& event) override {
        const Instant now = event.where.at;
        if (checker_->suspended() && now >= heal_at_) {  // the world checks its own phases
            checker_->retire();
            retire();
        } else if (checker_->suspended() && recovery_.is_complete(now)) {
            checker_->resume(now);
        }
    }

  private:
    Conditional* checker_;
    CoversFault covers_;
    Recovery recovery_;
    Instant heal_at_;
};

bool is_any(const Fault& /*fault*/) { return true; }

// The load delays no heartbeat.
bool is_light_load(const Fault& fault) {
    constexpr std::uint32_t kMessagesMost = 20;
    const auto* const burst = fault.as<fault::Burst>();
    return burst != nullptr && burst->messages <= kMessagesMost;
}

bool hits_only_clients(const Fault& fault) {
    return fault.is<fault::ClientCrash, fault::ClientPause, fault::DiskFull, fault::RunFull,
                    fault::DiskFails, fault::Idle>();
}

// Their checkers wait for a crashed node to be back.
bool hits_only_paths(const Fault& fault) {
    Fault copy = fault;
    const bool one_network = std::ranges::any_of(copy.fields(), [](const fault::Field& field) {
        return field.type == fault::Field::Type::kNetwork && field.get() != 0;
    });
    const auto* const loss = fault.as<fault::Loss>();
    return is_light_load(fault) || hits_only_clients(fault) ||
           fault.is<fault::ChangeKey, fault::Crash>() ||
           (loss != nullptr && loss->per_mille <= kLightLossPerMille) ||
           (one_network && fault.is<fault::Cut, fault::Loss, fault::Latency, fault::Corrupt,
                                    fault::Mtu, fault::NoMulticast, fault::InterfaceDown,
                                    fault::RemoveNetwork, fault::MoveLink, fault::PreferNetwork>());
}

// Links and nodes either work or are silent.
bool is_clean_silence(const Fault& fault) {
    const auto* const cut = fault.as<fault::Cut>();
    return is_light_load(fault) || hits_only_clients(fault) ||
           (cut != nullptr && !cut->paths.network) ||
           fault.is<fault::Crash, fault::Pause, fault::HostPause>();
}

// Which nodes have quorum, and which may write, still follows from the first corosync.conf.
bool keeps_settings(const Fault& fault) {
    return !fault.is<fault::Expect, fault::AddNode, fault::RemoveNode, fault::SetVotes,
                     fault::EditByHand, fault::Sleep, fault::Restore, fault::SetToken,
                     fault::Foreign, fault::ChangeKey, fault::SetDevice, fault::CmapExpected,
                     fault::QuorumtoolVotes>();
}

bool is_return_behind_line(const Fault& fault) {
    return fault
        .is<fault::Crash, fault::Leave, fault::ClientCrash, fault::AddFiles, fault::SlowLine>();
}

// Nothing is wrong but for the schedule's faults.
bool has_sound_hosts(const Options& options) {
    constexpr std::int32_t kDriftPpmMost = 500;
    return options.loss_per_mille == 0 && options.data_before_token && options.input_before_wake &&
           std::ranges::all_of(std::span(options.clock_ppm).first(options.nodes),
                               [](std::int32_t ppm) { return std::abs(ppm) <= kDriftPpmMost; });
}

bool has_fixed_votes(const QuorumOptions& quorum) {
    return quorum.last_man_standing.count() == 0 && quorum.downscale_to == 0 &&
           quorum.expected_votes == 0;
}

}  // namespace

void add_conditional_checkers(Recorder& recorder, const Options& options) {
    const auto limit = [&](Conditional& checker, CoversFault covers) {
        recorder.add_checker<Premise>(options, checker, covers);
    };
    if (options.usual_cluster) {
        limit(recorder.add_checker<SlowLineService>(), is_return_behind_line);
    }
    if (has_promises(options)) {
        limit(recorder.add_checker<Service>(options), is_any);
    }
    if (has_promises(options) && options.networks.count > 1) {
        recorder.add_checker<PathUse>(options);
    }
    if (has_fixed_votes(options.quorum)) {
        recorder.add_checker<RaisedVotes>(options);
    }
    // The other promises are those of a cluster in which all nodes run totemd.
    const QuorumOptions& quorum = options.quorum;
    if (options.networks.link_layer != all_nodes(options.nodes) || migrates(options) ||
        quorum.unlisted != 0) {
        return;
    }
    if (has_fixed_votes(quorum)) {
        limit(recorder.add_checker<Quarantine>(options), keeps_settings);
    }
    if (!has_sound_hosts(options)) {
        return;
    }
    if (options.networks.count > 1) {
        limit(recorder.add_checker<Failover>(options), hits_only_paths);
        limit(recorder.add_checker<PathHealth>(options), hits_only_paths);
    }
    if (has_fixed_votes(quorum)) {
        limit(recorder.add_checker<Components>(options), is_clean_silence);
    }
}

}  // namespace sim
