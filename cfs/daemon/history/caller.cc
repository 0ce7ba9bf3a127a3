#include "cfs/daemon/history/caller.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <thread>

#include "totem/host/thread_shortage.h"
#include "totem/process/process.h"

namespace cfs {

void Caller::complete(const std::function<void(Author&)>& add_fact) {
    const std::scoped_lock lock(mutex_);
    Author author = *author_;
    add_fact(author);
    author_ = std::make_shared<const Author>(std::move(author));
    missing_ -= 1;
}

bool Caller::is_complete() const {
    const std::scoped_lock lock(mutex_);
    return missing_ == 0;
}

std::shared_ptr<const Caller::Author> Caller::author() const {
    const std::scoped_lock lock(mutex_);
    return author_;
}

struct SlowReads::Queue {
    static constexpr std::size_t kThreadsMax = 16;
    static constexpr std::size_t kWaitingMax = 256;
    static constexpr std::chrono::seconds kIdleAtMost{10};

    std::mutex mutex;
    std::condition_variable changed;
    std::deque<std::function<void()>> waiting;
    std::size_t threads = 0;
    std::size_t reading = 0;  // of the threads
    bool closed = false;

    void serve() {
        totem::process::become_helper("cfsd-authors");
        std::unique_lock lock(mutex);
        while (changed.wait_for(lock, kIdleAtMost, [this] { return closed || !waiting.empty(); }) &&
               !closed) {
            const std::function<void()> read = std::move(waiting.front());
            waiting.pop_front();
            reading += 1;
            lock.unlock();
            read();
            lock.lock();
            reading -= 1;
        }
        threads -= 1;
    }
};

SlowReads::SlowReads() : queue_(std::make_shared<Queue>()) {}

SlowReads::~SlowReads() {
    const std::scoped_lock lock(queue_->mutex);
    queue_->closed = true;
    queue_->changed.notify_all();
}

bool SlowReads::start(std::function<void()> read) {
    std::unique_lock lock(queue_->mutex);
    const bool all_taken = queue_->reading + queue_->waiting.size() >= queue_->threads;
    const auto add_thread = [this] { std::thread([queue = queue_] { queue->serve(); }).detach(); };
    if (all_taken && queue_->threads < Queue::kThreadsMax &&
        totem::host::gets_threads(add_thread)) {
        queue_->threads += 1;
    }
    if (queue_->threads == 0 || queue_->waiting.size() >= Queue::kWaitingMax) {
        return false;
    }
    queue_->waiting.push_back(std::move(read));
    lock.unlock();
    queue_->changed.notify_one();
    return true;
}

}  // namespace cfs
