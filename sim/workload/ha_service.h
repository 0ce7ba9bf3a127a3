// HaService: one of the two services of Proxmox VE's HA, as a client of the file daemon.
//
// A round renews the service's lock, which feeds its watchdog, and then does the service's work one
// request at a time. The next round begins 10 s after the renewal, or when the work is done.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/workload/file_callers.h"

namespace sim {

class HaService {
  public:
    static constexpr std::chrono::seconds kRound{10};

    // The local resource manager, which renews its lock and replaces a file in a round.
    [[nodiscard]] static HaService agent(std::uint32_t node);
    // The cluster's manager, which also makes a locked update.
    [[nodiscard]] static HaService manager(std::uint32_t node);
    [[nodiscard]] static bool owns(std::uint64_t ticket) noexcept {
        return ticket % kTickets / kFirstTicket == 1;
    }

    void begin(Instant first_round) { due_ = tries_since_ = first_round; }
    // The file daemon has started. Each request without it has failed.
    void on_restart(Instant now);
    [[nodiscard]] std::optional<Instant> due() const;
    // What the mount shows now. A check for quorum that waits may have its answer.
    void see(bool writable, bool accepting);

    // The ticket of a change, if one is due.
    [[nodiscard]] std::optional<std::uint64_t> act(Instant now, bool quorate, bool accepting);
    // That change, for a daemon that keeps files. `tree` is the state at `place`. If the mount
    // `defers` files, the changes of a replace become one.
    [[nodiscard]] FileCallers::Act request(const cfs::TreeView& tree, const FilePlace& place,
                                           bool defers);
    // Replies to other callers are ignored. `not_found`: see falls_back().
    void answered(Instant now, std::uint64_t ticket, bool written, bool not_found);

    [[nodiscard]] const std::vector<Instant>& renewals() const noexcept { return renewals_; }
    // When it gave up its lock.
    [[nodiscard]] const std::vector<Instant>& losses() const noexcept { return losses_; }

  private:
    static constexpr std::uint64_t kFirstTicket = kTickets / 32;
    // Step 0 checks for quorum, which only a service without its lock does.
    static constexpr std::size_t kRenewal = 1;

    enum class Call : std::uint8_t { kCheckQuorum, kCreateOrWrite, kRename, kRemoveLock };
    struct Step {
        Call call{};
        std::string path{};
        std::size_t replace = 0;  // if it begins a replace, the number of its steps
    };

    HaService(std::uint64_t ticket, const std::string& lock);
    void add_replacement(const std::string& path, bool empty);
    void succeed(Instant now);
    void fail(Instant now);
    void end_round(Instant now);

    std::vector<Step> steps_;
    std::size_t step_ = kRenewal;
    std::uint64_t ticket_;        // of the last request
    std::optional<Instant> due_;  // absent: it does not run
    Instant tries_since_{};       // of this round's renewal
    bool waits_ = false;          // for a reply
    bool checks_ = false;         // its check for quorum has waited since due_
    bool prepares_ = false;       // the last request only makes something that the step needs
    bool puts_ = false;           // it stands for all steps of a replace
    std::vector<Instant> renewals_;
    std::vector<Instant> losses_;
};

}  // namespace sim
