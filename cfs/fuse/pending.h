// Requests of the kernel that wait for an answer of the cluster.
//
// Each is answered once: by its completion, by let_killed_go() when its caller is being killed, or
// by close() when the mount ends. A completion that comes later is told that nobody heard it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <sys/types.h>
#include <utility>
#include <vector>

#include "cfs/fuse/files.h"
#include "cfs/fuse/low_level.h"

namespace cfs {

enum class Ticket : std::uint64_t {};

class Pending {
  public:
    // In the mount's loop, as let_killed_go().
    [[nodiscard]] Ticket add(fuse_req_t request, AuthorId author = AuthorId::kNone);

    // Calls reply(request), unless it was answered: then false. The session outlives the call:
    // close() waits.
    template <typename Reply>
    bool answer(Ticket ticket, Reply&& reply) {
        const std::lock_guard lock(mutex_);
        const auto found = waiting_.find(ticket);
        if (found == waiting_.end()) {
            return false;
        }
        reply(found->second.request);
        waiting_.erase(found);
        return true;
    }
    bool answer_error(Ticket ticket, int error) {
        return answer(ticket, [error](fuse_req_t request) { fuse_reply_err(request, error); });
    }

    // Answers those whose callers are being killed (EINTR), each after `killed`. Returns
    // after how many ms it is to be called again; -1: nobody waits.
    [[nodiscard]] int let_killed_go(const std::function<void(Ticket)>& killed);
    [[nodiscard]] bool waits(Ticket ticket) {
        const std::lock_guard lock(mutex_);
        return waiting_.contains(ticket);
    }

    // The thread that has asked; 0 if it no longer waits.
    [[nodiscard]] std::uint32_t process_of(Ticket ticket) {
        const std::lock_guard lock(mutex_);
        const auto found = waiting_.find(ticket);
        return found == waiting_.end()
                   ? 0
                   : static_cast<std::uint32_t>(fuse_req_ctx(found->second.request)->pid);
    }

    [[nodiscard]] AuthorId author_of(Ticket ticket) {
        const std::lock_guard lock(mutex_);
        const auto found = waiting_.find(ticket);
        return found == waiting_.end() ? AuthorId::kNone : found->second.author;
    }

    // Answers all, and whatever is added later, with this error.
    void close(int error);

  private:
    using Clock = std::chrono::steady_clock;
    struct Waiting {
        fuse_req_t request = nullptr;
        Clock::time_point since{};
        AuthorId author = AuthorId::kNone;
    };

    // With the lock: whom it is time to look at, and the thread that asked.
    [[nodiscard]] std::vector<std::pair<Ticket, pid_t>> suspects(Clock::time_point now) const;

    std::mutex mutex_;
    std::map<Ticket, Waiting> waiting_;
    std::uint64_t last_ = 0;
    int closed_ = 0;
    Clock::time_point look_at_{};  // the loop's alone
};

}  // namespace cfs
