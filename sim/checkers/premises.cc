#include "sim/checkers/premises.h"

#include <algorithm>
#include <cstdint>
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
#include "sim/model/quorum_rules.h"

namespace sim {

namespace {

using CoversFault = bool (*)(const Fault&);

// Whether a promise depends on which nodes are a majority.
enum class Majorities : std::uint8_t { kIgnored, kNeeded };

// Suspends a checker when a fault begins that its promise does not cover, or when a node goes by
// other votes than the checker. It resumes it once the cluster has got over all that.
class Premise : public Checker {
  public:
    Premise(Findings& findings, const Options& options, Conditional& checker, CoversFault covers,
            Majorities majorities)
        : Checker("premise", findings),
          checker_(&checker),
          covers_(covers),
          majorities_(majorities),
          file_(first_config(options)),
          recovery_(options),
          heal_at_(options.heal_at) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        if (!covers_(*event.fault)) {
            recovery_.on(event);
            checker_->suspend();
        }
    }
    // An edit may reach a node long after its command has ended.
    void on(const ConfigLoaded& event) override {
        recovery_.on(event);
        const ClusterConfig& loaded = event.config;
        const bool listed = (loaded.listed & mask_of(event.where.node)) != 0;
        if (!listed || !loaded.same_votes(file_) ||
            (text_id(loaded) != text_id(file_) && !covers_({.kind = fault::EditOptions{}}))) {
            checker_->suspend();
        }
    }
    // An option or a number in the file may change the expected votes without any command.
    void on(const QuorumView& event) override {
        recovery_.on(event);
        if (majorities_ == Majorities::kNeeded && event.members != 0 &&
            event.expected != file_.total()) {
            checker_->suspend();
        }
    }
    void on(const QuorumInput& event) override { recovery_.on(event); }
    void on(const Started& event) override { recovery_.on(event); }
    void on(const Failed& event) override { recovery_.on(event); }
    void on(const StateChanged& event) override { recovery_.on(event); }
    void on(const Configured& event) override { recovery_.on(event); }
    void on(const ContactChanged& event) override { recovery_.on(event); }
    void on(const Woke& event) override {
        const Instant now = event.where.at;
        if (checker_->suspended() && now >= heal_at_) {  // the world checks its own phases
            checker_->retire();
            retire();
        } else if (checker_->suspended() && recovery_.is_complete(now)) {
            resume(now);
        }
    }

  private:
    void resume(Instant now) {
        if (text_id(recovery_.file()) != text_id(file_)) {
            file_ = recovery_.file();
            checker_->on_file(file_);
        }
        checker_->resume(now);
    }

    Conditional* checker_;
    CoversFault covers_;
    Majorities majorities_;
    ClusterConfig file_;  // that the checker goes by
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

// Which nodes have quorum, and which may write, still follows from one corosync.conf.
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

}  // namespace

void add_conditional_checkers(Recorder& recorder, const Options& options) {
    const auto limit = [&](Conditional& checker, CoversFault covers,
                           Majorities majorities = Majorities::kIgnored) {
        recorder.add_checker<Premise>(options, checker, covers, majorities);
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
    // A file that states the expected votes does not raise them with its node list.
    if (options.quorum.downscale_to == 0 && options.quorum.expected_votes == 0) {
        recorder.add_checker<RaisedVotes>(options);
    }
    // The other promises are those of a cluster in which all nodes run totemd.
    if (options.networks.link_layer != all_nodes(options.nodes) || migrates(options)) {
        return;
    }
    limit(recorder.add_checker<Quarantine>(options), keeps_settings, Majorities::kNeeded);
    if (!has_sound_hosts(options)) {
        return;
    }
    if (options.networks.count > 1) {
        limit(recorder.add_checker<Failover>(options), hits_only_paths);
        limit(recorder.add_checker<PathHealth>(options), hits_only_paths);
    }
    limit(recorder.add_checker<Components>(options), is_clean_silence, Majorities::kNeeded);
}

}  // namespace sim
