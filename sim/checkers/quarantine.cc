#include "sim/checkers/quarantine.h"

#include <algorithm>
#include <chrono>

#include "sim/model/quarantine_faults.h"

namespace sim {

namespace {

// The promise of docs/admin/failover.md.
constexpr std::chrono::seconds kSoundGapMax{45};
constexpr int kRotationsOfANewRing = 20;

// A fault of the line between a minority and all others makes that minority sick. Any other makes
// both of its ends sick, since either may be the one that a quorum does without.
NodeMask behind_line(const Options& options, const fault::Paths& line) {
    const bool splits = (line.from ^ line.to) == all_nodes(options.nodes);
    for (const NodeMask end : {line.from, line.to}) {
        if (splits &&
            2 * options.votes.of_all(end) + options.quorum.device_votes < options.votes_of_all()) {
            return end;
        }
    }
    return line.from | line.to;
}

NodeMask made_sick_by(const Options& options, const Fault& fault) {
    // A write needs several syncs, and a new ring several more.
    constexpr std::chrono::seconds kSyncMost{2};
    const auto* const disk = fault.as<fault::SlowDisk>();
    if (fault.is<fault::AddFiles, fault::Burst, fault::WriteBurst, fault::LargeMessage>() ||
        (fault.is<fault::Latency>() && fault.at == Duration{}) ||
        (disk != nullptr && disk->sync <= kSyncMost)) {
        return 0;
    }
    return std::visit(
        [&](const auto& kind) {
            if constexpr (requires { kind.paths; }) {
                return behind_line(options, kind.paths);
            } else {
                return fault.nodes();
            }
        },
        fault.kind);
}

}  // namespace

Quarantine::Quarantine(Findings& findings, const Options& options)
    : Checker("quarantine", findings),
      options_(options),
      nodes_(options.nodes),
      sound_(all_nodes(options.nodes)),
      writers_(options.files.on ? sound_ & ~options.files.readers : 0) {}

void Quarantine::on(const FaultChanged& event) {
    const NodeMask sick = made_sick_by(options_, *event.fault);
    if (sick == 0) {
        if (const auto* const line = event.fault->as<fault::Latency>();
            line != nullptr && event.begins) {
            long_lines_.push_back(*line);
        }
        return;
    }
    // A new cluster needs all of its nodes for its first write.
    if (std::ranges::all_of(nodes_, [](const Node& node) { return node.wrote_at == Instant{}; })) {
        founded_ = false;
    }
    sound_ &= ~sick;
    troubles_ += event.begins ? 1 : -1;
    changed_at_ = event.where.at;
    const auto* const loss = event.fault->as<fault::Loss>();
    heavy_loss_ = event.begins && loss != nullptr && loss->per_mille >= kHeavyLossPerMille &&
                  !loss->paths.network && (sick | sound_) == all_nodes(options_.nodes);
}

void Quarantine::on(const ContactChanged& event) {
    if (event.kind != totem::TraceKind::kWithdrawn || event.where.at >= Instant{options_.heal_at}) {
        return;
    }
    const NodeMask peer = mask_of_ids({&event.peer, 1});
    NodeMask& quarantines = nodes_[event.where.node].quarantines;
    quarantines = event.value != 0 ? quarantines | peer : quarantines & ~peer;
    if (event.value == 0) {
        applies("L23");
    } else if (applies("L21") && (peer & sound_) != 0) {
        violate(event.where, "L21",
                "quarantines " + members_text(peer) + ", whose line has never failed");
    }
}

void Quarantine::on(const StateChanged& event) {
    if (event.to != totem::State::kOperational) {
        nodes_[event.where.node].members = 0;
        on(Woke{event.where});
    }
}

void Quarantine::on(const Configured& event) {
    if (event.regular) {
        nodes_[event.where.node].members = event.members;
    }
}

void Quarantine::on(const FileAnswered& event) {
    if (event.refusal == cfs::Refusal::kNone && event.outcome.error == cfs::Errno::kOk) {
        founded_ = true;
        applies("L22", in_sound_majority(event.where.node) ? nullptr : "no sound majority's node");
        nodes_[event.where.node].wrote_at = event.where.at;
    }
}

void Quarantine::on(const Woke& event) {
    if (event.where.at >= Instant{options_.heal_at}) {  // the world checks its own phases
        return;
    }
    check_writes(event.where);
    check_ended(event.where);
    check_heavy_loss(event.where);
}

bool Quarantine::in_sound_majority(std::uint32_t node) const {
    return (sound_ & mask_of(node)) != 0 &&
           2 * options_.votes.of_all(sound_) >
               options_.votes_of_all() + options_.quorum.device_votes;
}

Duration Quarantine::ring_time() const {
    Duration rotation{};
    for (NodeMask rest = sound_; rest != 0;) {
        const NodeMask from = rest & ~(rest - 1);
        rest &= ~from;
        const NodeMask later = rest != 0 ? rest : sound_;
        const NodeMask to = later & ~(later - 1);
        for (const fault::Latency& line : long_lines_) {
            const bool taken = (line.paths.from & from) != 0 && (line.paths.to & to) != 0;
            rotation += taken ? line.delay : Duration{};
        }
    }
    return kRotationsOfANewRing * rotation;
}

void Quarantine::check_writes(const Where& where) {
    const Duration gap = where.at - nodes_[where.node].wrote_at;
    const bool writes = founded_ && (writers_ & mask_of(where.node)) != 0;
    if (gap > kSoundGapMax && writes && in_sound_majority(where.node) &&
        gap > kSoundGapMax + ring_time()) {
        violate(where, "L22",
                "has not written for " + text(gap) + ", although " + members_text(sound_) +
                    " are sound");
    }
}

void Quarantine::check_ended(const Where& where) {
    const NodeMask quarantines = nodes_[where.node].quarantines;
    if (quarantines != 0 && troubles_ == 0 && where.at > changed_at_ + kQuarantineEndsWithin) {
        violate(where, "L23",
                "still quarantines " + members_text(quarantines) + ", " +
                    text(where.at - changed_at_) + " after the repair");
    }
}

void Quarantine::check_heavy_loss(const Where& where) {
    if (heavy_loss_ && options_.networks.detection.count() != 0 &&
        where.at > changed_at_ + heavy_loss_bound(options_) && in_sound_majority(where.node) &&
        applies("L24") && nodes_[where.node].members != sound_) {
        miss(where, "L24",
             "has no settled ring of " + members_text(sound_) + " after " +
                 text(where.at - changed_at_) + " of heavy loss");
    }
}

}  // namespace sim
