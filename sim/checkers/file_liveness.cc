#include "sim/checkers/file_liveness.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "sim/checkers/lost_majority.h"
#include "sim/trace/store_record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// Clocks may be a tenth slow.
Duration answer_max(Duration ring_timeout) {
    using std::chrono::seconds;
    return std::min<Duration>(seconds{10} + 4 * ring_timeout, seconds{55}) * 10 / 9 + seconds{1};
}

}  // namespace

// Waiting for disks does not count. On a writable node, that is the time since a request was
// applied, and before that the time in which a sync has been under way for over 100 ms.
void FileLiveness::discount_disks(const Where& where) {
    Replica& replica = replicas_[where.node];
    const Instant from = std::exchange(replica.discounted_to, where.at);
    if (!replica.writable || replica.asked.empty() || where.at <= from) {
        return;
    }
    Instant slow_from = where.at;
    for (const Replica& each : replicas_) {
        if (each.committing) {
            slow_from = std::min(slow_from, *each.committing + std::chrono::milliseconds{100});
        }
    }
    for (auto& [ticket, request] : replica.asked) {
        request.from += where.at - (request.applied ? from : std::max(from, slow_from));
    }
}

void FileLiveness::on(const FileApplied& event) {
    auto& asked = replicas_[event.where.node].asked;
    const auto request = asked.find(ticket_of(event.record->kind, event.record->time));
    if (request != asked.end()) {
        discount_disks(event.where);
        request->second.applied = true;
    }
}

void FileLiveness::on(const StoreStep& event) {
    if (event.kind == StoreStep::Kind::kCommitBegan) {
        replicas_[event.where.node].committing = event.where.at;
    } else if (event.kind == StoreStep::Kind::kCommitEnded) {
        end_commit(event.where);
    }
}

void FileLiveness::end_commit(const Where& where) {
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        discount_disks({where.at, node});
    }
    replicas_[where.node].committing.reset();
}

void FileLiveness::check_waits(const Where& where) {
    discount_disks(where);
    const Replica& replica = replicas_[where.node];
    for (const auto& [ticket, request] : replica.asked) {
        const Duration waited = where.at - request.from;
        if (waited > answer_max(ring_timeout_)) {
            violate(where, "S5",
                    totem::text("wish {} without an answer for {} s", ticket,
                                waited / std::chrono::seconds{1}));
        }
    }
}

void FileLiveness::on(const FileStatus& event) {
    discount_disks(event.where);
    Replica& replica = replicas_[event.where.node];
    replica.writable = event.status->obstacle == cfs::Obstacle::kNone;
    if (replica.epoch != event.status->epoch) {
        replica.epoch = event.status->epoch;
        replica.commits = 0;
    }
}

void FileLiveness::on(const FilesFailed& event) {
    end_commit(event.where);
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
            waited += totem::text(" {}", totem::raw(id));
        }
        violate(
            event.where, waited.empty() ? "L8" : "L9",
            "not writable long after the heal: " + std::string(cfs::to_string(status.obstacle)) +
                ", waiting for" + (waited.empty() ? " nobody" : waited));
    } else if (status.synced.size() != count_of(event.members)) {
        violate(event.where, "L9",
                totem::text("{} synced of {} long after the heal", status.synced.size(),
                            members_text(event.members)));
    } else if (!event.probed) {
        violate(event.where, "L9", "a probe was not acknowledged");
    }
}

}  // namespace sim
