#include "totemd/state/records_store.h"

#include <cerrno>
#include <condition_variable>
#include <cstdio>
#include <fcntl.h>
#include <mutex>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <utility>

#include "totem/net/file_descriptor.h"
#include "totem/process/process.h"

namespace totem::daemon {

namespace {

bool write_and_sync_records(const std::string& path, std::string_view text) {
    const net::FileDescriptor file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    while (file.valid() && !text.empty()) {
        const ssize_t written = ::write(file.get(), text.data(), text.size());
        if (written < 0) {
            return false;
        }
        text.remove_prefix(static_cast<std::size_t>(written));
    }
    return file.valid() && ::fsync(file.get()) == 0;
}

// Returns errno, or 0. Without the sync of the directory, a power failure could undo the record of
// a start, and would then go unnoticed.
int replace_records(const std::string& path, std::string_view text) {
    const std::string fresh = path + ".new";
    ::unlink(fresh.c_str());
    if (!write_and_sync_records(fresh, text) || std::rename(fresh.c_str(), path.c_str()) != 0) {
        const int error = errno;
        ::unlink(fresh.c_str());
        return error;
    }
    const net::FileDescriptor directory(
        ::open(path.substr(0, path.rfind('/') + 1).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return directory.valid() && ::fsync(directory.get()) == 0 ? 0 : errno;
}

}  // namespace

struct RecordsStore::Shared {
    void run(const std::string& path) {
        std::unique_lock lock(mutex);
        for (bool last = false; !last;) {
            changed.wait(lock, [this] { return wanted || stopping; });
            last = stopping;
            if (!wanted) {
                break;
            }
            std::string text = *std::exchange(wanted, std::nullopt);
            status.writing_since = Clock::now();
            lock.unlock();
            const int error = replace_records(path, text);
            lock.lock();
            status = {std::nullopt, error};
            if (error != 0 && !wanted) {
                wanted = std::move(text);
            }
            changed.wait_for(lock, kWriteEvery, [this] { return stopping; });
        }
        ended = true;
        changed.notify_all();
    }

    std::mutex mutex;  // guards all that follows
    std::condition_variable changed;
    std::optional<std::string> wanted;
    Status status;
    bool stopping = false;
    bool ended = false;
};

RecordsStore::RecordsStore(const std::string& path, bool keep_old)
    : shared_(std::make_shared<Shared>()) {
    std::thread([shared = shared_, path, keep_old] {
        process::become_helper("totemd-records");
        if (keep_old) {
            std::rename(path.c_str(), old_path(path).c_str());
        }
        shared->run(path);
    }).detach();
}

RecordsStore::~RecordsStore() {
    std::unique_lock lock(shared_->mutex);
    shared_->stopping = true;
    shared_->changed.notify_all();
    shared_->changed.wait_for(lock, kLastWrite, [this] { return shared_->ended; });
}

void RecordsStore::write(std::string text) {
    const std::lock_guard lock(shared_->mutex);
    shared_->wanted = std::move(text);
    shared_->changed.notify_all();
}

RecordsStore::Status RecordsStore::status() const {
    const std::lock_guard lock(shared_->mutex);
    return shared_->status;
}

}  // namespace totem::daemon
