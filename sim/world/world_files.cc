// Worlds with files: the power cut of all nodes, probes, and what must hold after each heal.
#include <algorithm>
#include <chrono>
#include <map>

#include "sim/model/random.h"
#include "sim/world/world.h"

namespace sim {

namespace {

// A disk with the files of another cluster has forgotten what it acknowledged in this one, like an
// emptied disk. If the members of no one cluster suffice, the replica may wait, and must say why.
bool waits_for_own_cluster(const FileLedger& ledger, std::uint32_t node, NodeMask members,
                           const cfs::Replica* replica) {
    if (replica == nullptr || replica->status().obstacle != cfs::Obstacle::kEmptyReplica ||
        (ledger.replica(node).quorum.listed & ~members) == 0) {
        return false;
    }
    std::map<FileLedger::Ref, NodeMask> clusters;
    for (std::uint32_t member = 0; member < kNodesMax; ++member) {
        if ((members & mask_of(member)) != 0) {
            clusters[ledger.step(ledger.replica(member).durable).first] |= mask_of(member);
        }
    }
    clusters.erase(FileLedger::kRoot);
    return clusters.size() > 1 && std::ranges::none_of(clusters, [&](const auto& cluster) {
               return ledger.must_suffice(node, cluster.second);
           });
}

}  // namespace

void FilesDone::add(const FilesDone& other) {
    acknowledged += other.acknowledged;
    crashes += other.crashes;
    power_cuts += other.power_cuts;
    epochs += other.epochs;
    adoptions += other.adoptions;
    asides += other.asides;
    overridden_writes += other.overridden_writes;
    choices += other.choices;
    exceptions += other.exceptions;
}

FilesDone World::told_of_files() const {
    FilesDone done = recorder_.files_done();
    done.crashes -= ended_by_cuts_;
    done.power_cuts = power_cuts_;
    return done;
}

// Faults that are added during the run repeat those of the schedule, or cut the power.
bool World::disks_go_back() const {
    const auto goes_back = [](const auto* crash) {
        return crash != nullptr &&
               (crash->disk == DiskFate::kRestored || crash->disk == DiskFate::kRolledBack);
    };
    return std::ranges::any_of(schedule_, [&](const Fault& fault) {
        return goes_back(fault.as<fault::ClientCrash>()) ||
               (options_.files.stores_forget && goes_back(fault.as<fault::Crash>()));
    });
}

// It holds for all disks, since one may be copied to another.
void World::let_disks_go_back(bool go_back) {
    for (const auto& node : nodes_) {
        if (node->files() != nullptr) {
            node->files()->disk().set_goes_back(go_back);
        }
    }
}

// Every node is off at once, in the middle of whatever its disk was doing. The one that answered
// the last caller may be lost for good, when the others suffice without it.
void World::cut_power_of_all() {
    ++power_cuts_;
    const std::uint64_t crashes = recorder_.files_done().crashes;
    for (const auto& node : nodes_) {
        node->files()->callers().stop();
        node->crash(now_, DiskFate::kPowerCut, *node);
    }
    ended_by_cuts_ += recorder_.files_done().crashes - crashes;
    const std::uint32_t last = recorder_.files().last_acknowledger();
    const NodeMask rest = all_nodes(options_.nodes) & ~dead_ & ~mask_of(last);
    if (options_.files.acknowledger_stays_down &&
        recorder_.files().replica(last).quorum.majority(rest)) {
        dead_ |= mask_of(last);
    }
}

// A machine that was a cluster of its own, and has files of that time.
const SimNode& World::stranger() {
    if (!former_) {
        constexpr std::chrono::seconds kLongEnough{20};
        const std::uint64_t seed = draw(options_.seed, Purpose::kFiles, options_.nodes);
        former_ = std::make_unique<World>(
            draw_options(seed, 1, kLongEnough, options_.profile, options_.layer), Schedule{});
        former_->let_disks_go_back(disks_go_back());
        static_cast<void>(former_->run());
    }
    return *former_->nodes_.front();
}

bool World::should_write(std::uint32_t node, NodeMask members) const {
    const StackMachine* const stack = nodes_[node]->stack();
    return stack != nullptr && stack->votes().ballot().quorate() &&
           recorder_.files().must_suffice(node, members) && !recorder_.files().undecided(members) &&
           !waits_for_own_cluster(recorder_.files(), node, members,
                                  nodes_[node]->files()->replica());
}

void World::probe_files() {
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        SimNode& found = *nodes_[node];
        const NodeMask members = (core_ & mask_of(node)) != 0 ? core_ : mask_of(node);
        if ((dead_ & mask_of(node)) == 0 && should_write(node, members)) {
            found.files()->callers().probe(now_);
            found.client(kCfsd).poke(now_);
        }
    }
}

// Writable, all the same, every wish answered; who is waited for is named (L8).
void World::check_files(std::uint32_t node, NodeMask members, bool quiet) {
    SimNode& found = *nodes_[node];
    if (found.files() == nullptr) {
        return;
    }
    const Where where{now_, node, found.life()};
    const cfs::Replica* const replica = found.files()->replica();
    const bool enough = should_write(node, members);
    recorder_.publish(FilesDue{.where = where,
                               .members = members,
                               .enough = enough,
                               .status = replica == nullptr ? nullptr : &replica->status(),
                               .probed = found.files()->callers().probes_done()});
    if (replica != nullptr && enough) {
        recorder_.publish(
            FilesSettled{where, members, found.files()->place(), quiet, &replica->state().tree()});
    }
}

}  // namespace sim
