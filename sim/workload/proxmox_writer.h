// ProxmoxWriter: what Proxmox VE writes on a node by itself: one file at each boot, and HA's lock
// and status files all the time. The first node is HA's manager.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "sim/workload/path_request.h"
#include "totem/core/text.h"

namespace sim {

class ProxmoxWriter {
  public:
    explicit ProxmoxWriter(std::uint32_t node)
        : name_(totem::text("host{}", node + 1)),
          manages_(node == 0),
          ticket_(kTickets * (node + 1) + kTickets / 16) {}

    // The node's cfsd has started.
    void start(Instant now) {
        due_ = now;
        next_ = Job::kBoot;
    }
    [[nodiscard]] std::optional<Instant> due() const { return due_; }

    // The next request, if one is due. `tree` is the state at `place`. `defers`: see may_defer().
    [[nodiscard]] std::optional<FileCallers::Act> act(Instant now, const cfs::TreeView& tree,
                                                      const FilePlace& place, bool defers) {
        if (!due_ || now < *due_) {
            return std::nullopt;
        }
        due_.reset();
        const std::string path = next_path();
        ++ticket_;
        const auto put = defers && path.ends_with(kTemporary)
                             ? deferred_replace(path, ticket_, sizeof(ticket_), tree, place)
                             : std::nullopt;
        const PathRequest request =
            put ? PathRequest{*put, true} : request_for(path, ticket_, tree, place);
        puts_ = put.has_value();
        finishes_ = request.last;
        return request.act;
    }

    // Replies to other callers are ignored.
    void answered(Instant now, const cfs::Answer& answer) {
        if (answer.ticket != ticket_) {
            return;
        }
        due_ = now + kPause;
        if (answer.refusal == cfs::Refusal::kNone && !(puts_ && falls_back(answer)) &&
            (finishes_ || answer.outcome.error != cfs::Errno::kOk)) {
            next_ = following_job();
        }
    }

  private:
    enum class Job : std::uint8_t { kBoot, kStatus, kLock, kManagerStatus };
    // Proxmox waits ten times as long, and simulated outages are as much shorter than real ones.
    static constexpr std::chrono::milliseconds kPause{500};

    [[nodiscard]] std::string next_path() const {
        switch (next_) {
            case Job::kBoot:
                return "/priv/auth_keys";
            case Job::kStatus:
                return "/nodes/" + name_ + "/lrm_status" + kTemporary;
            case Job::kLock:
                return "/priv/lock/" + name_;
            default:
                return std::string("/ha/manager_status") + kTemporary;
        }
    }
    [[nodiscard]] Job following_job() const {
        if (next_ == Job::kStatus) {
            return Job::kLock;
        }
        return next_ == Job::kLock && manages_ ? Job::kManagerStatus : Job::kStatus;
    }

    std::string name_;
    bool manages_;
    std::uint64_t ticket_;  // of the last request; above those of FileCallers
    std::optional<Instant> due_;
    Job next_ = Job::kBoot;
    bool finishes_ = false;  // the last request completes the job
    bool puts_ = false;      // it is a Put
};

}  // namespace sim
