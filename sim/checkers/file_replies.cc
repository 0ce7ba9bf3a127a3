#include "sim/checkers/file_replies.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "sim/checkers/lost_majority.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using cfs::Obstacle;
using cfs::Refusal;
using std::chrono::milliseconds;

// The times of docs/internals/replication.md, on a clock that may be a tenth slow or fast.
constexpr milliseconds kVerdictWaitMax{230};
constexpr milliseconds kExchangeLeast{4500};
constexpr milliseconds kExchangeMax{5600};
constexpr milliseconds kTimeoutLeast{9000};
constexpr std::size_t kPendingMax = 1024;
// They count as pending too.
constexpr std::size_t kOwnOperationsMax = 64;

bool is_read_only(const cfs::Status& status) {
    return status.obstacle != Obstacle::kNone && status.obstacle != Obstacle::kExchange;
}

bool lets_writers_wait(const cfs::Status& status) {
    return !is_read_only(status) || status.holding;
}

}  // namespace

// cfsd's waiting writes outlive totemd, and so does a jump of their clock.
void FileReplies::on(const Failed& event) {
    daemons_[event.where.node].runs = false;
    daemons_[event.where.node].without_quorum = event.where.at;
}

void FileReplies::on(const QuorumView& event) {
    daemons_[event.where.node].without_quorum =
        event.quorate || event.synchronising ? std::nullopt : std::optional(event.where.at);
    // Quorum has returned within the regular epoch, with all its members, so they have met again.
    Replica& replica = replicas_[event.where.node];
    if (event.quorate && !event.synchronising && replica.status.epoch == replica.regular_epoch &&
        (mask_of_ids(replica.status.members) & ~event.members) == 0) {
        replica.lost_quorum = false;
    }
}

void FileReplies::on(const QuorumInput& event) {
    if (event.kind == QuorumInput::Kind::kClockJump) {
        daemons_[event.where.node].jumped_at = event.where.at;
    }
}

void FileReplies::on(const FilesWoke& event) {
    replicas_[event.where.node].woke_at = event.where.at;
}

void FileReplies::on(const FilesStarted& event) {
    std::uint64_t& regular = replicas_[event.where.node].regular_before_restart;
    regular = event.promise == regular ? regular : 0;
}

void FileReplies::on(const FilesFailed& event) {
    const Replica before = std::exchange(replicas_[event.where.node], {});
    if (event.fate == DiskFate::kKept || event.fate == DiskFate::kPowerCut) {
        replicas_[event.where.node].regular_before_restart =
            std::max(before.regular_epoch, before.regular_before_restart);
    }
    may_diverge_ =
        may_diverge_ || (event.fate != DiskFate::kKept && event.fate != DiskFate::kPowerCut);
}

void FileReplies::on(const FileVotes& event) {
    may_diverge_ = may_diverge_ || event.asked || event.expected < event.total;
}

bool FileReplies::all_have_met() const {
    for (std::uint32_t node = 0; node < replicas_.size(); ++node) {
        const cfs::Status& status = replicas_[node].status;
        if (status.obstacle != Obstacle::kNone || status.override_epoch ||
            status.epoch != replicas_.front().status.epoch ||
            status.synced.size() != replicas_.size() || ledger_->overrides(node)) {
            return false;
        }
    }
    return true;
}

void FileReplies::on(const FileStored& event) {
    Replica& replica = replicas_[event.where.node];
    // A promise that was begun before the loss of quorum may be one for a half.
    if (event.promise > replica.regular_epoch &&
        (!replica.lost_quorum || replica.status.obstacle == Obstacle::kNoQuorum)) {
        replica.regular_epoch = 0;
    }
    if (event.promise > replica.regular_before_restart && !is_needed_in_half(event.where.node)) {
        replica.regular_before_restart = 0;
    }
}

// So it cannot merely follow an epoch that the others have opened.
bool FileReplies::is_needed_in_half(std::uint32_t node) const {
    const FileLedger::Replica& truth = ledger_->replica(node);
    const FileQuorum& quorum = truth.quorum;
    for (std::uint32_t other = 0; other < replicas_.size(); ++other) {
        const FileQuorum& theirs = ledger_->replica(other).quorum;
        if ((quorum.group & mask_of(other)) != 0 &&
            (!theirs.device || theirs.lowered() || !theirs.same_votes(quorum))) {
            return false;
        }
    }
    return quorum.half(quorum.group) && quorum.of(mask_of(node)) != 0 &&
           !truth.promised_by.lowered();
}

void FileReplies::check_status(const FileStatus& event) {
    const Replica& replica = replicas_[event.where.node];
    const FileLedger::Replica& truth = ledger_->replica(event.where.node);
    const auto left =
        replica.status.obstacle == Obstacle::kNone ? event.where.at : replica.left_writable;
    if (event.status->obstacle == Obstacle::kBehind && left && !may_diverge_ &&
        event.where.at - *left < kExchangeLeast && daemons_[event.where.node].jumped_at < *left &&
        ledger_->follows(ledger_->acknowledged(), truth.applied)) {
        violate(event.where, "S26", "refuses writes while it fetches the end of the last epoch");
    }
    if (event.status->obstacle == Obstacle::kNone && event.status->override_epoch &&
        replica.regular_epoch != 0 && replica.lost_quorum && truth.quorum.device &&
        !truth.quorum.lowered() && !truth.promised_by.lowered()) {
        violate(event.where, "Q14", "writes as a half, although it has lost quorum since all met");
    }
    if (event.status->obstacle == Obstacle::kNone && event.status->override_epoch &&
        replica.regular_before_restart != 0 && is_needed_in_half(event.where.node)) {
        violate(event.where, "Q14", "writes as a half, although it has restarted since all met");
    }
}

void FileReplies::on(const FileStatus& event) {
    may_diverge_ = may_diverge_ || ledger_->overrides(event.where.node);
    check_status(event);
    Replica& replica = replicas_[event.where.node];
    const Obstacle obstacle = event.status->obstacle;
    if (obstacle != Obstacle::kExchange) {
        replica.left_writable.reset();
    } else if (replica.status.obstacle == Obstacle::kNone) {
        replica.left_writable = event.where.at;
    }
    if (obstacle == Obstacle::kNone) {
        replica.regular_epoch = event.status->override_epoch ? 0 : event.status->epoch;
        replica.regular_before_restart = 0;
        replica.lost_quorum = replica.full = false;
    }
    replica.lost_quorum = replica.lost_quorum || obstacle == Obstacle::kNoQuorum;
    if (replica.status.obstacle != event.status->obstacle) {
        replica.obstacle_since = event.where.at;
    }
    if (replica.status.members != event.status->members) {
        replica.view_since = event.where.at;
    }
    replica.status = *event.status;
    may_diverge_ = may_diverge_ && !all_have_met();
}

// Only a cfsd that runs has callers, so this is never asked of one that stands still.
void FileReplies::check_deadlines(const Where& where) {
    const Replica& replica = replicas_[where.node];
    const std::optional<Instant>& lost = daemons_[where.node].without_quorum;
    // Writes that were sent may outlast a restart of totemd, until cfsd is in its group again.
    const bool waiting = daemons_[where.node].runs && !replica.full &&
                         replica.status.obstacle != Obstacle::kStarting &&
                         std::ranges::any_of(replica.requests, [&where](const auto& each) {
                             return each.second.asked < where.at;
                         });
    const Duration hold = is_read_only(replica.status) ? ring_timeout_ * 10 / 9 : Duration{};
    if (lost && (lets_writers_wait(replica.status) || waiting) &&
        where.at >
            std::max({*lost, replica.view_since, replica.woke_at}) + kVerdictWaitMax + hold) {
        violate(where, "S5",
                "writes are taken or still wait " + text(where.at - *lost) +
                    " after the loss of quorum");
    }
    if (replica.status.obstacle == Obstacle::kExchange &&
        where.at > std::max(replica.obstacle_since, replica.woke_at) + kExchangeMax) {
        violate(where, "S5", "an exchange that began over 5 s ago is not reported as stalled");
    }
}

void FileReplies::on(const FileAsked& event) {
    Replica& replica = replicas_[event.where.node];
    replica.requests[event.ticket] = {event.where.at, !lets_writers_wait(replica.status)};
}

void FileReplies::on(const FileAnswered& event) {
    Replica& replica = replicas_[event.where.node];
    const auto request = replica.requests.extract(event.ticket);
    if (!request) {
        return;
    }
    if (event.refusal == Refusal::kNone) {
        check_shown(event);
    } else {
        check_refusal(event, request.mapped());
    }
}

void FileReplies::check_refusal(const FileAnswered& event, const Request& request) {
    const Replica& replica = replicas_[event.where.node];
    const bool writable = lets_writers_wait(replica.status);
    const bool full = replica.status.obstacle == Obstacle::kDiskFull;
    const Duration waited = event.where.at - request.asked;
    // The step that refuses a write on a read-only node may also end that state.
    const bool at_once = request.read_only && waited == Duration{};
    const bool early = writable && !at_once && waited < kTimeoutLeast &&
                       daemons_[event.where.node].jumped_at < request.asked;
    const std::string after = " after " + text(waited) + ", with the status \"" +
                              cfs::to_string(replica.status.obstacle) + "\"";
    if (request.read_only && !writable &&
        (waited > Duration{} || event.refusal == Refusal::kUncertain) &&
        replica.obstacle_since < request.asked) {
        violate(event.where, "S5", "a read-only node refused a write only" + after);
    }
    if (event.refusal == Refusal::kBusy &&
        replica.requests.size() + kOwnOperationsMax < kPendingMax) {
        violate(event.where, "S26",
                totem::text("EBUSY with {} writes pending", replica.requests.size()));
    } else if (event.refusal == Refusal::kDiskFull && !full) {
        violate(event.where, "S26", "ENOSPC" + after);
    } else if (event.refusal == Refusal::kNotWritable && (early || full)) {
        violate(event.where, "S26", "EACCES" + after);
    } else if (event.refusal == Refusal::kUncertain && early) {
        violate(event.where, "S26", "ETIMEDOUT" + after);
    }
}

void FileReplies::check_shown(const FileAnswered& event) {
    const cfs::Status& status = replicas_[event.where.node].status;
    const NodeMask awaited = mask_of_ids(status.synced) & ~mask_of_ids(status.lagging);
    const auto write = ledger_->turn(event.ticket, event.where.node);
    for (std::uint32_t node = 0; write && node < replicas_.size(); ++node) {
        const Replica& other = replicas_[node];
        if ((awaited & mask_of(node)) == 0 || other.status.obstacle != Obstacle::kNone ||
            other.status.epoch != event.epoch) {
            continue;
        }
        const auto shown = ledger_->find(other.shown);
        if (shown && *shown != *write && ledger_->follows(*write, *shown)) {
            violate(
                event.where, "S25",
                totem::text("{} is acknowledged, while node {} shows {} and is not named as slow",
                            text(ledger_->step(*write).place), node + 1, text(other.shown)));
        }
    }
}

// A node that is writable shows what earlier epochs have acknowledged.
void FileReplies::on(const FileRead& event) {
    check_deadlines(event.where);
    const cfs::Status& status = replicas_[event.where.node].status;
    if (status.obstacle != Obstacle::kNone || status.epoch == 0 ||
        !applies("S25", lost_majority(*ledger_))) {
        return;
    }
    const auto shown = ledger_->find(event.place);
    const FileLedger::Ref earlier = ledger_->acknowledged_by(status.epoch - 1);
    if (shown && !ledger_->follows(*shown, earlier) &&
        !ledger_->may_go_on_without(event.where.node, *shown, earlier)) {
        violate(event.where, "S25",
                "is writable and shows " + text(event.place) + ", without the acknowledged " +
                    text(ledger_->step(earlier).place));
    }
}

}  // namespace sim
