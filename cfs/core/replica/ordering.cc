#include "cfs/core/replica/ordering.h"

#include <variant>

#include "cfs/core/tree/operation_codec.h"
#include "totem/core/check.h"
#include "totem/core/mutant.h"

namespace cfs::replication {

namespace {

// Operations that are applied before the store has taken them. Far below kHistoryMin, the most that
// may pass between two batches.
constexpr std::uint64_t kUnstoredMax = 1024;

}  // namespace

bool Ordering::on(NodeId sender, const Operate& operate, Epoch& epoch) {
    if (!epoch.open || operate.epoch != epoch.terms.name || !epoch.turns.synced(sender)) {
        return true;
    }
    for (const Bytes bytes : operate.operations) {
        const auto operation = decode_operation(bytes);
        if (operation && operation->id.node == sender) {
            receive(operation->id, bytes, epoch);
        } else if (operation || operation.error() != DecodeError::kNewerFormat) {
            context_->malformed(
                sender, to_string(operation ? DecodeError::kBadIdentifier : operation.error()));
        } else {
            return false;
        }
    }
    return true;
}

void Ordering::receive(const OperationId& id, Bytes bytes, Epoch& epoch) {
    epoch.turns.receive(id, bytes);
    callers_->delivered(id, epoch.turns.received());
    if (epoch.turns.held_bytes() > context_->options().buffered_bytes_max) {
        // Too much to hold. This replica takes another one's state instead.
        epoch.turns.forget(epoch.turns.received());
        epoch.following = false;
        catch_up_->drop_transfer();
    }
}

void Ordering::on(NodeId sender, const Progress& progress, Epoch& epoch) {
    if (progress.epoch == epoch.terms.name) {
        epoch.progress.back = epoch.progress.back || sender == context_->self();
        epoch.turns.on_progress(sender, progress);
    }
}

void Ordering::apply_ordered(Epoch& epoch) {
    if (!epoch.following || !epoch.promise_given) {
        return;
    }
    const bool early = TOTEM_MUTANT(store_at_delivery) || TOTEM_MUTANT(ack_on_delivery);
    const std::uint64_t ready = early ? epoch.turns.received() : epoch.turns.ordered();
    while (epoch.applied < ready && epoch.applied - epoch.given < kUnstoredMax) {
        const Turns::Turn* const turn = epoch.turns.find(epoch.applied + 1);
        TOTEM_CHECK(turn != nullptr);
        const auto operation = decode_operation(turn->operation);
        TOTEM_CHECK(operation.has_value());  // it was decoded when it came
        epoch.applied += 1;
        const Applied applied = storage_->apply(*operation);
        if (epoch.renewed == 0 && applied.turn == Applied::Turn::kFirst) {
            epoch.renewed = epoch.applied;
        }
        callers_->applied(*turn, applied);
        if (std::holds_alternative<RequestUnlock>(operation->change)) {
            answer_unlock(*operation, epoch);
        }
        epoch.turns.forget(epoch.applied);
    }
}

// The lowest synced member that is not lagging times the locks. Two that think so do no harm, since
// the unlock names the version that was seen.
void Ordering::answer_unlock(const Operation& operation, const Epoch& epoch) {
    for (const NodeId node : epoch.turns.synced()) {
        if (node < context_->self() && !epoch.turns.lagging(node)) {
            return;
        }
    }
    const auto& request = std::get<RequestUnlock>(operation.change);
    if (publisher_->has_expired(request)) {
        callers_->submit_own(Unlock{request.inode, request.version}, operation.time);
    }
}

void Ordering::watch_lagging_members(Epoch& epoch) {
    std::vector<Turns::LagChange> changes;
    epoch.turns.look(context_->now(), context_->options().member_wait, changes);
    for (const Turns::LagChange& change : changes) {
        context_->notify(
            change.lagging ? Notice::Kind::kMemberLagging : Notice::Kind::kMemberCaughtUp,
            change.node);
    }
    if (const auto next = epoch.turns.next_look(context_->options().member_wait)) {
        context_->wake_at(*next);
    }
}

// A delivered promise may be a late one from an earlier view of the same name. A member that has
// yielded counts once the parent is on its disk.
void Ordering::report_progress(Epoch& epoch) {
    if (!epoch.following || !epoch.promise_given || !epoch.turns.synced(context_->self()) ||
        (epoch.yields && storage_->adopting())) {
        return;
    }
    const Progress progress{epoch.terms.name, epoch.turns.received(), epoch.turns.chain(),
                            epoch.stored};
    const bool news = progress != epoch.last_progress;
    if (epoch.progress.back && news) {
        epoch.progress = {};
    }
    if ((news || epoch.progress.at) && context_->due(epoch.progress)) {
        epoch.last_progress = progress;
        context_->send(progress);
    }
}

}  // namespace cfs::replication
