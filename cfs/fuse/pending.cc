#include "cfs/fuse/pending.h"

#include <cerrno>

#include "cfs/fuse/killed.h"

namespace cfs {

namespace {

// Who is killed while it waits is seen at once, since the kernel tells. Not so who is killed later
// than another signal came (it tells once).
constexpr std::chrono::milliseconds kLook{30};

}  // namespace

Ticket Pending::add(fuse_req_t request, AuthorId author) {
    // Of any signal, also of those that a program handles and goes on after. Disks let nobody go
    // for these, and programs do not expect it: so this says only that it is time to look.
    const auto on_signal = [](fuse_req_t /*request*/, void* self) {
        static_cast<Pending*>(self)->look_at_ = {};
    };
    fuse_req_interrupt_func(request, on_signal, this);
    const std::lock_guard lock(mutex_);
    const Ticket ticket{++last_};
    if (closed_ != 0) {
        fuse_reply_err(request, closed_);
    } else {
        waiting_.emplace(ticket, Waiting{request, Clock::now(), author});
    }
    return ticket;
}

int Pending::let_killed_go(const std::function<void(Ticket)>& killed) {
    const auto now = Clock::now();
    std::vector<std::pair<Ticket, pid_t>> callers;
    {
        const std::lock_guard lock(mutex_);
        if (waiting_.empty()) {
            return -1;
        }
        if (now < look_at_) {
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(look_at_ - now);
            return static_cast<int>(left.count());
        }
        callers = suspects(now);
    }
    for (const auto& [ticket, thread] : callers) {
        if (is_killed(thread)) {
            killed(ticket);
            answer_error(ticket, EINTR);
        }
    }
    look_at_ = Clock::now() + kLook;  // however long this took
    return static_cast<int>(kLook.count());
}

std::vector<std::pair<Ticket, pid_t>> Pending::suspects(Clock::time_point now) const {
    std::vector<std::pair<Ticket, pid_t>> callers;
    for (const auto& [ticket, one] : waiting_) {
        if (now - one.since >= kLook || fuse_req_interrupted(one.request) != 0) {
            callers.emplace_back(ticket, fuse_req_ctx(one.request)->pid);
        }
    }
    return callers;
}

void Pending::close(int error) {
    const std::lock_guard lock(mutex_);
    closed_ = error;
    for (const auto& [ticket, one] : waiting_) {
        fuse_reply_err(one.request, error);
    }
    waiting_.clear();
}

}  // namespace cfs
