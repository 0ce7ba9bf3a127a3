#include "totemd/state/disk_thread.h"

#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "totem/process/helper_process.h"
#include "totem/process/process.h"

namespace totem::daemon {

struct DiskThread::Shared {
    struct Job {
        Write write;
        Done done;
    };

    void run(Clock::duration pause) {
        std::unique_lock lock(mutex);
        for (bool last = false; !last;) {
            changed.wait(lock, [this] { return wanted || stopping; });
            last = stopping;
            if (!wanted) {
                break;
            }
            Job job = std::move(*wanted);
            wanted.reset();
            status.writing_since = Clock::now();
            lock.unlock();
            int error = EINTR;  // if the helper is killed
            process::run_in_helper_process([&] { error = job.write(); });
            lock.lock();
            if (ended) {
                return;
            }
            if (error == 0 || error != status.error) {
                job.done(error);
            }
            status = {std::nullopt, error};
            if (error != 0 && !wanted) {
                wanted = std::move(job);
            }
            changed.wait_for(lock, error != 0 ? kRetry : pause, [this] { return stopping; });
        }
        ended = true;
        changed.notify_all();
    }

    std::mutex mutex;  // guards all that follows
    std::condition_variable changed;
    std::optional<Job> wanted;
    Status status;
    bool stopping = false;
    bool ended = false;  // the thread has finished, or was abandoned
};

DiskThread::DiskThread(const char* name, Clock::duration pause)
    : shared_(std::make_shared<Shared>()) {
    std::thread([shared = shared_, name, pause] {
        process::become_helper(name);
        shared->run(pause);
    }).detach();
}

DiskThread::~DiskThread() {
    std::unique_lock lock(shared_->mutex);
    shared_->stopping = true;
    shared_->changed.notify_all();
    const auto deadline = shared_->status.writing_since.value_or(Clock::now()) + kLastWrite;
    shared_->changed.wait_until(lock, deadline, [this] { return shared_->ended; });
    shared_->ended = true;
}

void DiskThread::submit(Write write, Done done) {
    const std::scoped_lock lock(shared_->mutex);
    shared_->wanted = {std::move(write), std::move(done)};
    shared_->changed.notify_all();
}

DiskThread::Status DiskThread::status() const {
    const std::scoped_lock lock(shared_->mutex);
    return shared_->status;
}

}  // namespace totem::daemon
