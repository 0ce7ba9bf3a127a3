// Fetcher: downloads the file that the rules have chosen, tries another donor when one fails, and
// remembers a file that the host has refused.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "reconfig/rejoin/download.h"
#include "reconfig/rejoin/peers.h"

namespace reconfig::rejoin {

class Fetcher {
  public:
    // Before the same file is fetched again, if the node still does not run it.
    static constexpr Duration kFetchAgain = std::chrono::seconds(30);

    struct Progress {
        bool started = false;
        std::optional<PieceRequest> request;  // for the donor; it lacks the node's name
        std::optional<Fetched> fetched;
    };

    // `donor` has a standing; null: no file is wanted.
    [[nodiscard]] Progress step(Instant now, const Peer* donor);
    void on_piece(Instant now, const Endpoint& from, const Piece& piece);
    // The host cannot use the file that was fetched last.
    void on_refused() { refused_ = fetched_digest_; }

    [[nodiscard]] bool was_refused(const FileId& file) const { return refused_ == file.digest; }
    [[nodiscard]] const std::optional<Download>& download() const noexcept { return download_; }
    [[nodiscard]] const std::optional<Endpoint>& failed_donor() const noexcept {
        return failed_donor_;
    }

  private:
    std::optional<Download> download_;
    std::optional<Endpoint> failed_donor_;
    std::optional<Instant> fetched_at_;  // absent once that file is not wanted any more
    std::uint64_t fetched_digest_ = 0;
    std::optional<std::uint64_t> refused_;
};

}  // namespace reconfig::rejoin
