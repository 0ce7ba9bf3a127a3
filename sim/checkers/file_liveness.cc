#include "sim/checkers/file_liveness.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "sim/checkers/lost_majority.h"

namespace sim {

namespace {

// Clocks may be a tenth slow.
Duration answer_max(Duration ring_timeout) {
    using std::chrono::seconds;
    return std::min<Duration>(seconds{10} + 4 * ring_timeout, seconds{55}) * 10 / 9 + seconds{1};
}

}  // namespace

void FileLiveness::check_waits(const Where& where) {
    const Replica& replica = replicas_[where.node];
    for (const auto& [ticket, asked] : replica.asked) {
        const Duration waited = where.at - std::max(asked, replica.waits_from);
        if (waited > answer_max(ring_timeout_)) {
            violate(where, "S5",
                    "wish " + std::to_string(ticket) + " without an answer for " +
                        std::to_string(waited / std::chrono::seconds{1}) + " s");
        }
    }
}

void FileLiveness::on(const FileStatus& event) {
    Replica& replica = replicas_[event.where.node];
    if (replica.epoch != event.status->epoch) {
        replica.epoch = event.status->epoch;
        replica.commits = 0;
    }
}

void FileLiveness::on(const FilesFailed& event) {
    replicas_[event.where.node] = {};
    if (event.fate != DiskFate::kKept && event.fate != DiskFate::kPowerCut) {
        promises_[event.where.node].opened = 0;
    }
}

// The first commit that ends on a writable node may have begun before its epoch opened.
void FileLiveness::on(const FileStored& event) {
    const FileLedger::Replica& stored = ledger_->replica(event.where.node);
    Promises& promises = promises_[event.where.node];
    promises.votes.try_emplace(event.promise, stored.promised_by);
    if (stored.writable && ++replicas_[event.where.node].commits > 1) {
        promises.opened = replicas_[event.where.node].epoch;
    }
}

bool FileLiveness::lack_earlier_votes(NodeMask members, const FileQuorum& now) const {
    std::uint64_t opened = 1;
    std::multimap<std::uint64_t, FileQuorum> promised;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        if ((members & mask_of(node)) != 0) {
            opened = std::max(opened, promises_[node].opened);
            promised.insert(promises_[node].votes.begin(), promises_[node].votes.end());
        }
    }
    return !now.lowered() &&
           std::any_of(promised.lower_bound(opened), promised.end(), [&](const auto& each) {
               const FileQuorum& then = each.second;
               return !then.same_votes(now) && !then.lowered() && !then.majority(members);
           });
}

void FileLiveness::on(const FilesDue& event) {
    check_waits(event.where);
    if (event.status == nullptr) {
        violate(event.where, "L9", "no cfsd long after the heal");
    } else if (event.enough && applies("L9", ledger_->disks_trusted() ? nullptr : kLostMajority)) {
        check_writable(event);
    }
}

void FileLiveness::check_writable(const FilesDue& event) {
    const cfs::Status& status = *event.status;
    if (status.obstacle == cfs::Obstacle::kFounding && event.members != all_nodes(nodes_)) {
        return;  // rightly, as its promise is on its disk for good
    }
    if (status.obstacle == cfs::Obstacle::kEarlierVotes &&
        lack_earlier_votes(event.members, ledger_->replica(event.where.node).quorum)) {
        return;
    }
    if (status.obstacle != cfs::Obstacle::kNone) {
        std::string waited;
        for (const NodeId id : status.waiting_for) {
            waited += " " + std::to_string(totem::raw(id));
        }
        violate(
            event.where, waited.empty() ? "L8" : "L9",
            "not writable long after the heal: " + std::string(cfs::to_string(status.obstacle)) +
                ", waiting for" + (waited.empty() ? " nobody" : waited));
    } else if (status.synced.size() != count_of(event.members)) {
        violate(event.where, "L9",
                std::to_string(status.synced.size()) + " synced of " + members_text(event.members) +
                    " long after the heal");
    } else if (!event.probed) {
        violate(event.where, "L9", "a probe was not acknowledged");
    }
}

}  // namespace sim
