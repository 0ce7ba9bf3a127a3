// ProxmoxWriter: what Proxmox VE writes on a node by itself: one file at each boot, and HA's lock
// and status file all the time.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>

#include "sim/workload/file_callers.h"

namespace sim {

class ProxmoxWriter {
  public:
    explicit ProxmoxWriter(std::uint32_t node)
        : name_("host" + std::to_string(node + 1)),
          ticket_(kTickets * (node + 1) + kTickets / 16) {}

    // The node's cfsd has started.
    void start(Instant now) {
        due_ = now;
        next_ = Job::kBoot;
    }
    [[nodiscard]] std::optional<Instant> due() const { return due_; }

    // The next request, if one is due. `tree` is the state at `place`.
    [[nodiscard]] std::optional<FileCallers::Act> act(Instant now, const cfs::TreeView& tree,
                                                      const FilePlace& place) {
        if (!due_ || now < *due_) {
            return std::nullopt;
        }
        due_.reset();
        const bool lock = next_ == Job::kLock;
        const std::string path = lock                  ? "/priv/lock/" + name_
                                 : next_ == Job::kBoot ? "/priv/auth_keys"
                                                       : "/nodes/" + name_ + "/lrm_status";
        const auto wish = std::make_shared<FileWish>();
        std::size_t end = path.size();  // of the part that exists
        while (!tree.resolve(path.substr(0, end))) {
            end = path.rfind('/', end - 1);
        }
        const cfs::EntryRef found = tree.resolve(path.substr(0, end));
        const std::string missing = path.substr(0, path.find('/', end + 1));
        wish->opened.push_back({found->inode, place, path.substr(0, end)});
        wish->lock = lock && missing != "/priv";
        wish->name = missing.substr(missing.rfind('/') + 1);
        wish->data.resize(sizeof(ticket_));
        std::memcpy(wish->data.data(), &++ticket_, sizeof(ticket_));
        if (end != path.size()) {
            wish->change = lock || missing != path
                               ? cfs::Change{cfs::MakeDirectory{found->inode, wish->name}}
                               : cfs::Create{found->inode, wish->name, false};
        } else {
            wish->change = lock ? cfs::Change{cfs::SetTime{found->inode, found->mtime + 1}}
                                : cfs::Write{found->inode, {{0, wish->data}}};
        }
        finishes_ = missing == path;
        return FileCallers::Act{0, ticket_, wish};
    }

    // Replies to other callers are ignored.
    void answered(Instant now, const cfs::Answer& answer) {
        if (answer.ticket != ticket_) {
            return;
        }
        due_ = now + kPause;
        if (answer.refusal == cfs::Refusal::kNone &&
            (finishes_ || answer.outcome.error != cfs::Errno::kOk)) {
            next_ = next_ == Job::kStatus ? Job::kLock : Job::kStatus;
        }
    }

  private:
    enum class Job : std::uint8_t { kBoot, kStatus, kLock };
    // Proxmox waits ten times as long, and simulated outages are as much shorter than real ones.
    static constexpr std::chrono::milliseconds kPause{500};

    std::string name_;
    std::uint64_t ticket_;  // of the last request; above those of FileCallers
    std::optional<Instant> due_;
    Job next_ = Job::kBoot;
    bool finishes_ = false;  // the last request was the job itself, and no directory for it
};

}  // namespace sim
