// Collects what of a state is not its tree: history, floors, parts of writes. One question at a
// time. Of the history it asks only for what the own one lacks, if they have a record in common.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "cfs/core/transfer/transfer_codec.h"
#include "cfs/core/transfer/transfer_error.h"
#include "cfs/core/tree/image.h"
#include "totem/core/result.h"

namespace cfs {

class RestCollector {
  public:
    explicit RestCollector(std::vector<Record> own) : own_(std::move(own)) {}

    // A problem if no state can have that much.
    [[nodiscard]] totem::Result<void, TransferError> begin(const SnapshotIs& is,
                                                           const Position& position);

    [[nodiscard]] std::optional<AskRest> next();
    // Of the kind that was asked for, or it is a problem.
    [[nodiscard]] totem::Result<void, TransferError> take(const AskRest& asked,
                                                          const TransferAnswer& answer);
    [[nodiscard]] bool done() const noexcept;
    // An estimate, for the history.
    [[nodiscard]] std::uint64_t missing_bytes() const noexcept;

    void put_into(Image& image) const;

  private:
    void borrow_own_records();
    [[nodiscard]] totem::Result<void, TransferError> take(const RecordsAre& answer);
    [[nodiscard]] totem::Result<void, TransferError> take(const FloorsAre& answer);
    [[nodiscard]] totem::Result<void, TransferError> take(const PartsAre& answer);
    [[nodiscard]] bool take(const PartPiece& piece);

    SnapshotIs goal_;
    Position position_;
    std::vector<Record> own_;  // until begin()
    std::vector<Record> records_;
    // Records are borrowed, and the donor's next one must be this. Its digest covers them.
    std::optional<Record> common_;
    std::vector<Floor> floors_;
    std::vector<Part> parts_;
    std::uint64_t parts_bytes_ = 0;
    // The part whose pieces are coming, and how many bytes it will have.
    std::optional<Part> open_;
    std::vector<std::byte> open_bytes_;
    std::size_t open_size_ = 0;
    bool asked_ = false;
};

}  // namespace cfs
