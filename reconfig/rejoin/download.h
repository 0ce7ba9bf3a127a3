// Download: one transfer of corosync.conf from one donor, a piece at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

class Download {
  public:
    static constexpr Duration kResend = std::chrono::milliseconds(100);
    static constexpr Duration kTimeout = std::chrono::seconds(2);  // without a new piece

    // `size` is at most kTextMax.
    Download(Instant now, const Endpoint& donor, const FileId& file, std::uint32_t size);

    [[nodiscard]] const Endpoint& donor() const noexcept { return file_.from; }
    [[nodiscard]] std::uint64_t digest() const noexcept { return digest_; }
    [[nodiscard]] Instant deadline() const noexcept { return request_at_; }

    // The request to send now, if one is due. It lacks the node's name.
    [[nodiscard]] std::optional<PieceRequest> request(Instant now);
    // Ignores all but the piece that is next.
    void add(Instant now, const Piece& piece);

    [[nodiscard]] bool failed(Instant now) const;
    // The file, once it is whole and has the digest that was offered.
    [[nodiscard]] const Fetched* result() const;

  private:
    Fetched file_;
    std::uint32_t size_;
    std::uint64_t digest_;
    Instant request_at_;
    Instant progress_at_;
};

}  // namespace reconfig::rejoin
