// Donor: answers the members that catch up, each from a snapshot of this replica's state.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "cfs/core/replica/storage.h"
#include "cfs/core/transfer/transfer_replies.h"

namespace cfs::replication {

class Donor {
  public:
    Donor(Context& context, Storage& storage) : context_(&context), storage_(&storage) {}

    void answer(const Epoch& epoch, const TransferHead& head, Bytes question);
    void drop_unused_snapshots();
    void end_epoch() { transfers_.clear(); }

  private:
    struct Served {
        TransferId id;
        std::optional<TransferReplies> replies;
        Lineage lineage;  // of the donor's snapshot
        Instant asked;
    };

    [[nodiscard]] std::shared_ptr<const TransferSnapshot> snapshot(const Epoch& epoch);

    Context* context_;
    Storage* storage_;
    std::map<NodeId, Served> transfers_;  // by receiver
    std::weak_ptr<const TransferSnapshot> last_snapshot_;
};

}  // namespace cfs::replication
