#include "sim/trace/lost_backlogs.h"

#include "sim/trace/file_ledger.h"

namespace sim {

void LostBacklogs::on(const FileLedger& ledger, const FilesFailed& event) {
    if (event.lost_backlog) {
        const FileLedger::Replica& replica = ledger.replica(event.where.node);
        losses_.push_back({event.where.node, ledger.step(replica.durable).place, replica.promise});
    }
}

// A loss ends when the node has stored the state of a majority again.
void LostBacklogs::on(const FileLedger& ledger, const FileStored& event) {
    const std::uint32_t node = event.where.node;
    if (!losses_.empty() && ledger.replica(node).commits > 1 && !ledger.overrides(node)) {
        std::erase_if(losses_, [node](const Loss& loss) { return loss.node == node; });
    }
}

// A member that the others have waited for in vain is left out.
void LostBacklogs::on(const FileLedger& ledger, const FileStatus& event) {
    const NodeMask members = mask_of_ids(event.status->members);
    meet(ledger, members);
    if (event.status->obstacle == cfs::Obstacle::kNone) {
        meet(ledger, mask_of_ids(event.status->synced));
    }
}

void LostBacklogs::meet(const FileLedger& ledger, NodeMask members) {
    for (const Loss& loss : losses_) {
        if (forgotten_ || (members & mask_of(loss.node)) == 0 ||
            !ledger.may_suffice(loss.node, members)) {
            continue;
        }
        const auto ref = ledger.find(loss.place);
        bool promise_known = false;
        for (std::uint32_t node = 0; node < kNodesMax; ++node) {
            promise_known = promise_known || ((members & mask_of(node)) != 0 &&
                                              ledger.replica(node).promise >= loss.promise);
        }
        forgotten_ = !promise_known || (ledger.holders(ref.value()) & members) == 0;
    }
}

}  // namespace sim
