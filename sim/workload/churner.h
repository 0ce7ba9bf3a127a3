// Churner: a program that makes so many operations that the replicas' history forgets all earlier
// ones. None of them is a write: each tries to remove a file that does not exist.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "cfs/core/tree/history.h"
#include "sim/workload/file_callers.h"

namespace sim {

class Churner {
  public:
    explicit Churner(std::uint32_t node) : first_ticket_(kTickets * (node + 1) + kTickets / 4) {}

    // It begins with more at once than cfsd takes.
    void begin() {
        left_ = cfs::kHistoryMin + cfs::kHistoryStep + (kTooMany - 1024);
        volley_ = kTooMany;
    }
    // It gives up when its cfsd restarts or refuses an operation.
    void stop() {
        left_ = in_flight_ = volley_ = 0;
        first_ticket_ = next_ticket();
        sent_ = 0;
    }

    [[nodiscard]] std::optional<Instant> due() const {
        return left_ != 0 && (volley_ != 0 || in_flight_ < kInFlightMax) ? std::optional(Instant{})
                                                                         : std::nullopt;
    }
    [[nodiscard]] std::optional<FileCallers::Act> act() {
        if (!due()) {
            return std::nullopt;
        }
        auto wish = std::make_shared<FileWish>();
        wish->change = cfs::Unlink{cfs::kRootInode, "none"};
        FileCallers::Act act{0, next_ticket(), wish};
        --left_;
        volley_ -= volley_ != 0 ? 1 : 0;
        ++in_flight_;
        ++sent_;
        return act;
    }
    // Replies to other callers are ignored.
    void answered(const cfs::Answer& answer) {
        if (answer.ticket < first_ticket_ || answer.ticket >= next_ticket()) {
            return;
        }
        --in_flight_;
        if (answer.refusal != cfs::Refusal::kNone && answer.refusal != cfs::Refusal::kBusy) {
            stop();
        }
    }

  private:
    static constexpr std::size_t kInFlightMax = 256;
    static constexpr std::size_t kTooMany = 1040;

    [[nodiscard]] std::uint64_t next_ticket() const { return first_ticket_ + sent_; }

    std::uint64_t first_ticket_;  // between those of FileCallers and SteadyWriter
    std::uint64_t sent_ = 0;
    std::size_t left_ = 0;
    std::size_t volley_ = 0;
    std::size_t in_flight_ = 0;
};

}  // namespace sim
