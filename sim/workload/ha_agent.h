// HaAgent: the rounds of Proxmox VE's HA on one node. Each checks quorum, renews the node's lock
// and writes its status. The program of the file daemon makes the requests.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/replica/quorum_check.h"
#include "sim/trace/file_record.h"

namespace sim {

class HaAgent {
  public:
    static constexpr std::chrono::seconds kPause{10};  // after a good round
    static constexpr std::chrono::seconds kRetry{5};   // after any other

    explicit HaAgent(std::uint32_t node)
        : name_("host" + std::to_string(node + 1)), ticket_(kTickets * (node + 1) + kFirstTicket) {}

    [[nodiscard]] static bool owns(std::uint64_t ticket) noexcept {
        return ticket % kTickets / kFirstTicket == 1;
    }

    void begin(Instant first_round) { due_ = first_round; }
    // The file daemon has started. Each round without it has failed.
    void on_restart(Instant now) {
        waits_ = locked_ = checks_ = false;
        while (due_ && *due_ < now) {
            *due_ += kRetry;
        }
    }
    [[nodiscard]] std::optional<Instant> due() const {
        if (checks_) {
            return *due_ + cfs::kQuorumCheckWaitMax;
        }
        return waits_ ? std::nullopt : due_;
    }
    // What the mount shows now. A check for quorum that waits may have its answer.
    void see(bool writable, bool accepting) {
        checks_ = checks_ && cfs::quorum_check_waits(writable, accepting, {});
    }

    // The ticket for a request about path(), if one is due.
    [[nodiscard]] std::optional<std::uint64_t> act(Instant now, bool quorate,
                                                   bool accepting = false) {
        if (now < due().value_or(Instant::max())) {
            return std::nullopt;
        }
        checks_ = !locked_ &&
                  cfs::quorum_check_waits(quorate, accepting, checks_ ? now - *due_ : Duration{});
        if (!locked_ && !quorate) {
            due_ = checks_ ? now : now + kRetry;
            return std::nullopt;
        }
        waits_ = last_ = true;
        return ++ticket_;
    }
    [[nodiscard]] std::string path() const {
        return locked_ ? "/nodes/" + name_ + "/lrm_status" : "/priv/lock/" + name_;
    }
    // False if that request only makes a missing directory.
    void set_last(bool last) { last_ = last; }

    // Replies to other callers are ignored.
    void answered(Instant now, std::uint64_t ticket, bool written) {
        if (ticket != ticket_) {
            return;
        }
        waits_ = false;
        if (!written) {
            locked_ = false;
            due_ = now + kRetry;
            return;
        }
        writes_.push_back(now);
        due_ = last_ && locked_ ? now + kPause : now;
        locked_ = locked_ != last_;
    }

    // When each successful write returned.
    [[nodiscard]] const std::vector<Instant>& writes() const noexcept { return writes_; }

  private:
    static constexpr std::uint64_t kFirstTicket = kTickets / 32;

    std::string name_;
    std::uint64_t ticket_;        // of the last request
    std::optional<Instant> due_;  // absent: it does not run
    bool waits_ = false;          // for a reply
    bool checks_ = false;         // its check for quorum has waited since due_
    bool locked_ = false;         // in this round, so the status comes next
    bool last_ = true;
    std::vector<Instant> writes_;
};

}  // namespace sim
