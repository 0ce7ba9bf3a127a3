// TransferPacer: sends the requests of a TransferReceiver as its window allows, and fetches each
// reply in pieces that fit into that window.
//
// Source: docs/internals/replication-timing.md, "A state transfer".
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "cfs/core/transfer/transfer_receiver.h"
#include "cfs/core/transfer/transfer_window.h"

namespace cfs {

class TransferPacer {
  public:
    using Messages = std::vector<std::vector<std::byte>>;

    explicit TransferPacer(TransferReceiver receiver) : receiver_(std::move(receiver)) {}

    // The requests to send now.
    [[nodiscard]] Messages ask(totem::Instant now);
    // The first request, while it has no reply: its donor may not have been ready. No other is
    // repeated, since the group loses no message within a view.
    [[nodiscard]] Messages ask_again() const;
    // A reply or a piece of one, from the receiver's donor and of its transfer.
    [[nodiscard]] totem::Result<TransferReceiver::Taken, TransferError> take(totem::Instant now,
                                                                             Bytes message);

    // A reply of another transfer.
    void overheard(std::size_t bytes) noexcept { window_.overheard(bytes); }

    [[nodiscard]] TransferReceiver& receiver() noexcept { return receiver_; }
    [[nodiscard]] const TransferReceiver& receiver() const noexcept { return receiver_; }
    [[nodiscard]] totem::Duration last_round_trip() const noexcept { return last_round_trip_; }
    [[nodiscard]] std::uint64_t fetched_bytes() const;
    // An estimate, which grows while the trees are compared.
    [[nodiscard]] std::uint64_t total_bytes() const;

  private:
    struct Request {
        std::vector<std::byte> bytes;
        std::vector<std::byte> reply{};            // the pieces so far
        std::optional<totem::Instant> asked_at{};  // of the piece in flight
    };

    [[nodiscard]] std::size_t in_flight() const;
    [[nodiscard]] std::vector<std::byte> message_for(std::uint32_t number,
                                                     const Request& request) const;

    TransferReceiver receiver_;
    TransferWindow window_;
    std::map<std::uint32_t, Request> requests_;  // without a whole reply, by number
    totem::Duration last_round_trip_{};
};

}  // namespace cfs
