// CatchUp: fetches the epoch's state from a donor, and adopts it. Writes of this replica that the
// adopted history lacks are saved in the same transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "cfs/core/replica/callers.h"
#include "cfs/core/replica/storage.h"
#include "cfs/core/transfer/transfer_pacer.h"

namespace cfs::replication {

class CatchUp {
  public:
    CatchUp(Context& context, Storage& storage, Callers& callers)
        : context_(&context), storage_(&storage), callers_(&callers) {}

    // While this replica needs the epoch's state.
    void step(Epoch& epoch);
    void on_answer(NodeId sender, const TransferHead& head, const Transfer& transfer);
    // The next step starts another transfer, with what this one has fetched.
    void drop_transfer();
    // `synced`: this replica had the epoch's state, so what it has fetched is of no more use.
    void end_epoch(bool synced);

    [[nodiscard]] std::optional<NodeId> donor() const;
    [[nodiscard]] Fetched fetched() const;
    [[nodiscard]] bool has_tried_all_donors() const noexcept { return tried_all_; }

  private:
    // What the transfers since this replica fell behind have brought.
    struct Totals {
        std::uint64_t entries = 0;
        std::uint64_t blocks = 0;
        Fetched size;
    };

    [[nodiscard]] Totals totals() const;
    [[nodiscard]] std::string summary() const;
    [[nodiscard]] std::optional<NodeId> next_donor(const Epoch& epoch) const;
    [[nodiscard]] bool begin_transfer(const Epoch& epoch);
    [[nodiscard]] Instant donor_deadline(const Epoch& epoch) const;
    void send(const TransferPacer::Messages& requests);
    void give_up_donor(const std::string& why);
    void adopt(Epoch& epoch);
    void report_overridden(const Adoption& next);
    [[nodiscard]] std::optional<Aside> changes_to_save(const Adoption& next,
                                                       const Epoch& epoch) const;

    Context* context_;
    Storage* storage_;
    Callers* callers_;
    std::optional<TransferPacer> transfer_;
    std::optional<Lineage> lineage_;  // of the receiver's goal
    TransferCache fetched_;           // by earlier transfers
    Totals earlier_;                  // likewise
    std::uint64_t transfers_ = 0;
    Instant donor_heard_;
    Instant asked_at_;
    std::set<NodeId> failed_donors_;  // in this epoch
    std::uint32_t timeouts_ = 0;      // likewise
    bool tried_all_ = false;
};

}  // namespace cfs::replication
