// What other threads hand to the thread that owns the replica, in the order in which it came.
#pragma once

#include <cerrno>
#include <cstdint>
#include <mutex>
#include <sys/eventfd.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "totem/core/check.h"

namespace cfs {

template <typename Item>
class Inbox {
  public:
    Inbox() : fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) { TOTEM_CHECK(fd_ >= 0); }
    ~Inbox() { ::close(fd_); }
    Inbox(const Inbox&) = delete;
    Inbox& operator=(const Inbox&) = delete;
    Inbox(Inbox&&) = delete;
    Inbox& operator=(Inbox&&) = delete;

    // False: it is closed, and `item` untouched.
    [[nodiscard]] bool push(Item&& item) {
        std::unique_lock lock(mutex_);
        if (closed_) {
            return false;
        }
        items_.push_back(std::move(item));
        if (items_.size() == 1) {
            ++signals_;
            lock.unlock();  // or the thread that wakes would first wait for the lock
            const std::uint64_t one = 1;
            static_cast<void>(!::write(fd_, &one, sizeof one));
        }
        return true;
    }
    // Readable while there is anything.
    [[nodiscard]] int fd() const noexcept { return fd_; }
    [[nodiscard]] std::vector<Item> take() {
        const std::lock_guard lock(mutex_);
        std::uint64_t count = 0;
        if (signals_ != 0 && ::read(fd_, &count, sizeof count) == sizeof count) {
            signals_ -= count;
        }
        return std::exchange(items_, {});
    }
    // Nothing more is taken in.
    void close() {
        const std::lock_guard lock(mutex_);
        closed_ = true;
    }

  private:
    const int fd_;
    std::mutex mutex_;
    std::vector<Item> items_;    // by mutex_
    bool closed_ = false;        // likewise
    std::uint64_t signals_ = 0;  // likewise: written to fd_ or about to be, and not read yet
};

}  // namespace cfs
