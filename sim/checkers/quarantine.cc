#include "sim/checkers/quarantine.h"

#include <algorithm>
#include <chrono>

#include "sim/model/quarantine_faults.h"
#include "sim/model/quorum_rules.h"

namespace sim {

namespace {

// The promise of docs/admin/failover.md.
constexpr std::chrono::seconds kSoundGapMax{45};
constexpr int kRotationsOfANewRing = 20;

// A fault of the line between a minority and all others makes that minority sick. Any other makes
// both of its ends sick, since either may be the one that a quorum does without.
NodeMask behind_line(const ClusterConfig& file, const fault::Paths& line) {
    const bool splits = ((line.from ^ line.to) & file.listed) == file.listed;
    for (const NodeMask end : {line.from, line.to}) {
        if (splits && 2 * file.votes_of(end) + file.device_votes < file.node_votes()) {
            return end;
        }
    }
    return line.from | line.to;
}

NodeMask made_sick_by(const ClusterConfig& file, const Fault& fault) {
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
                return behind_line(file, kind.paths);
            } else {
                return fault.nodes();
            }
        },
        fault.kind);
}

}  // namespace

Quarantine::Quarantine(Findings& findings, const Options& options)
    : Conditional("quarantine", findings),
      options_(options),
      file_(first_config(options)),
      nodes_(options.nodes),
      recovery_(options),
      majorities_(file_, options.networks.count),
      sound_(file_.listed),
      writers_(options.files.on ? all_nodes(options.nodes) & ~options.files.readers : 0) {}

void Quarantine::on(const FaultChanged& event) {
    const NodeMask sick = made_sick_by(file_, *event.fault);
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
    recovery_.on(event);
    if (event.begins) {
        majorities_.add(*event.fault);
    }
    changed_at_ = event.where.at;
    const auto* const loss = event.fault->as<fault::Loss>();
    heavy_loss_ = event.begins && loss != nullptr && loss->per_mille >= kHeavyLossPerMille &&
                  !loss->paths.network && (file_.listed & ~(sick | sound_)) == 0;
}

void Quarantine::on(const ContactChanged& event) {
    recovery_.on(event);
    if (event.kind != totem::TraceKind::kWithdrawn || event.where.at >= Instant{options_.heal_at}) {
        return;
    }
    const NodeMask peer = mask_of_ids({&event.peer, 1});
    if (event.value == 0) {
        applies("L23");
        return;
    }
    Node& node = nodes_[count_of(peer - 1)];
    const bool sound = (peer & sound_) != 0;
    const bool resumes = sound && event.where.at < node.may_resume_until;
    if (applies("L21", resumes ? "a suspended quarantine" : nullptr) && sound) {
        violate(event.where, "L21",
                "quarantines " + members_text(peer) + ", whose line has not failed");
    }
    node.may_last_until = event.where.at + kQuarantineEndsWithin;
}

// A quarantine is suspended while the others need its node for quorum, which looks like its end.
void Quarantine::on(const QuorumView& event) {
    recovery_.on(event);
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        if (!event.quorate && !event.synchronising && event.members != 0 &&
            (event.members & mask_of(index)) == 0) {
            nodes_[index].may_resume_until = nodes_[index].may_last_until;
        }
    }
}

void Quarantine::on(const StateChanged& event) {
    recovery_.on(event);
    if (event.to != totem::State::kOperational) {
        on(Woke{event.where});
    }
}

void Quarantine::on(const FileStatus& event) {
    const cfs::Status& status = *event.status;
    const bool regular = status.obstacle == cfs::Obstacle::kNone && !status.override_epoch;
    nodes_[event.where.node].in_step = regular ? status.synced.size() : 0;
}

// A write counts only if it could have come too late. The callers may lower the tree's limits until
// none of a node's writes fits, although the replicas order and store each of them.
void Quarantine::on(const FileAnswered& event) {
    const cfs::Errno error = event.outcome.error;
    if (event.refusal != cfs::Refusal::kNone ||
        (error != cfs::Errno::kOk && error != cfs::Errno::kNoSpace)) {
        return;
    }
    Node& node = nodes_[event.where.node];
    const Instant now = event.where.at;
    if (now > Instant{kSoundGapMax} && now < Instant{options_.heal_at}) {
        const bool judged = founded_ && majorities_.include(event.where.node) &&
                            now - node.judged_from > kSoundGapMax;
        applies("L22", judged ? nullptr : "no sound majority's node");
    }
    founded_ = true;
    node.wrote_at = now;
}

void Quarantine::on(const Woke& event) {
    if (event.where.at >= Instant{options_.heal_at}) {  // the world checks its own phases
        return;
    }
    if (sound_ != file_.listed && has_recovered(event.where.at)) {
        forget_faults(event.where.at);
    }
    check_writes(event.where);
    check_ended(event.where);
    check_heavy_loss(event.where);
}

// A write needs a majority of the old votes too, until the replicas have met by the new ones.
void Quarantine::on_file(const ClusterConfig& file) {
    file_ = file;
    majorities_ = SoundMajorities(file, options_.networks.count);
    majorities_.clear();
    sound_ = 0;
}

void Quarantine::on_resume(Instant now) {
    for (Node& node : nodes_) {
        node.judged_from = now;
    }
}

bool Quarantine::has_recovered(Instant now) const {
    bool recovered = recovery_.is_complete(now);
    for (std::uint32_t index = 0; recovered && options_.files.on && index < nodes_.size();
         ++index) {
        const Node& node = nodes_[index];
        const bool has_written = node.wrote_at > changed_at_ || (writers_ & mask_of(index)) == 0;
        recovered = (file_.listed & mask_of(index)) == 0 ||
                    (node.in_step == count_of(file_.listed) && has_written);
    }
    return recovered;
}

// Of several majorities, only one had to write.
void Quarantine::forget_faults(Instant now) {
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        if (majorities_.sets().size() != 1 || !majorities_.include(index)) {
            nodes_[index].judged_from = now;
        }
    }
    sound_ = file_.listed;
    majorities_.reset();
}

Duration Quarantine::ring_time(NodeMask nodes) const {
    Duration rotation{};
    for (NodeMask rest = nodes; rest != 0;) {
        const NodeMask from = rest & ~(rest - 1);
        rest &= ~from;
        const NodeMask later = rest != 0 ? rest : nodes;
        const NodeMask to = later & ~(later - 1);
        for (const fault::Latency& line : long_lines_) {
            const bool taken = (line.paths.from & from) != 0 && (line.paths.to & to) != 0;
            rotation += taken ? line.delay : Duration{};
        }
    }
    return kRotationsOfANewRing * rotation;
}

Duration Quarantine::gap(std::uint32_t node, Instant now) const {
    const Instant since = std::max(nodes_[node].wrote_at, nodes_[node].judged_from);
    return founded_ && (writers_ & mask_of(node)) != 0 ? now - since : Duration{};
}

bool Quarantine::all_write(NodeMask nodes, Instant now) const {
    Duration longest{};
    for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
        longest = (nodes & mask_of(node)) != 0 ? std::max(longest, gap(node, now)) : longest;
    }
    return longest <= kSoundGapMax || longest <= kSoundGapMax + ring_time(nodes);
}

void Quarantine::check_writes(const Where& where) {
    const Duration waited = gap(where.node, where.at);
    const auto writes = [&](NodeMask nodes) { return all_write(nodes, where.at); };
    if (waited <= kSoundGapMax || !majorities_.include(where.node) ||
        std::ranges::any_of(majorities_.sets(), writes)) {
        return;
    }
    const NodeMask own = *std::ranges::find_if(
        majorities_.sets(), [&](NodeMask nodes) { return (nodes & mask_of(where.node)) != 0; });
    violate(where, "L22",
            "has not written for " + text(waited) + ", although " + members_text(own) +
                " have stayed in contact, and no other majority writes");
}

void Quarantine::check_ended(const Where& where) {
    const NodeMask quarantines = recovery_.quarantined_by(where.node);
    if (quarantines != 0 && !recovery_.faults_last() &&
        where.at > changed_at_ + kQuarantineEndsWithin) {
        violate(where, "L23",
                "still quarantines " + members_text(quarantines) + ", " +
                    text(where.at - changed_at_) + " after the repair");
    }
}

void Quarantine::check_heavy_loss(const Where& where) {
    if (heavy_loss_ && options_.networks.detection.count() != 0 &&
        where.at > changed_at_ + heavy_loss_bound(options_) &&
        (sound_ & mask_of(where.node)) != 0 && majorities_.is_majority(sound_) && applies("L24") &&
        recovery_.members(where.node) != sound_) {
        miss(where, "L24",
             "has no settled ring of " + members_text(sound_) + " after " +
                 text(where.at - changed_at_) + " of heavy loss");
    }
}

}  // namespace sim
