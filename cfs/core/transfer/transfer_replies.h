// TransferReplies: what a donor sends in one transfer. It answers each request once, so a receiver
// that repeats itself adds no load, and it cuts replies into the pieces that are asked for.
//
// Source: docs/internals/replication.md, "Catching up".
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cfs/core/transfer/transfer_donor.h"

namespace cfs {

class TransferReplies {
  public:
    // Empty: there is nothing to send. An error is the receiver's fault.
    using Reply = totem::Result<std::vector<std::byte>, TransferError>;

    explicit TransferReplies(TransferDonor donor) : donor_(std::move(donor)) {}

    // `request` names this node as the donor.
    [[nodiscard]] Reply answer(Bytes request);

  private:
    [[nodiscard]] Reply answer_once(const TransferHead& head, Bytes question);
    [[nodiscard]] Reply piece_for(const PieceAsked& asked);

    TransferDonor donor_;
    std::uint32_t last_question_ = 0;
    std::map<std::uint32_t, std::vector<std::byte>> unfinished_;  // replies, by request number
};

}  // namespace cfs
