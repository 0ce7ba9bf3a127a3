#include "totemd/state/number_store.h"

#include <array>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "totem/host/durable_file.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/process.h"

namespace totem::daemon {

namespace {

// So that the first bytes of a number are that number in fewer bytes.
static_assert(std::endian::native == std::endian::little);

std::string problem(const std::string& doing, const std::string& path) {
    return "Couldn't " + doing + ' ' + path + ": " + std::generic_category().message(errno) + " (" +
           std::to_string(errno) + ")";
}

// Needs no free space, except on a copy-on-write file system. The bytes lie within one sector, so a
// power cut leaves the old number or the new one. True: the number is durable.
bool overwrite_number(const NumberFile& where, std::uint64_t number) {
    const net::FileDescriptor file(::open(where.path().c_str(), O_WRONLY | O_CLOEXEC));
    const auto size = static_cast<ssize_t>(where.bytes);
    struct stat status {};
    // The directory too: the rename that made this file may not have been synced.
    return file.valid() && ::fstat(file.get(), &status) == 0 && status.st_size == size &&
           ::pwrite(file.get(), &number, where.bytes, 0) == size && ::fsync(file.get()) == 0 &&
           host::sync_path(where.directory) == 0;
}

}  // namespace

NumberFile ring_id_file(const std::string& directory, NodeId self) {
    return {directory, "ringid_" + std::to_string(raw(self))};
}

Result<std::uint64_t, std::string> read_number(const NumberFile& where) {
    const std::string path = where.path();
    const net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::array<std::byte, 9> bytes{};  // one more than there should be
    ssize_t size = -1;
    if (file.valid()) {
        size = ::read(file.get(), bytes.data(), bytes.size());
    }
    if (size < 0 && (file.valid() || errno != ENOENT)) {
        return Unexpected{problem("read", path)};
    }
    // Anything else is torn, or what a real peer leaves behind when it dies between truncating and
    // writing.
    if (size != static_cast<ssize_t>(where.bytes)) {
        return std::uint64_t{0};
    }
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data(), where.bytes);
    return number;
}

std::string write_number(const NumberFile& where, std::uint64_t number) {
    const std::string path = where.path();
    const std::string fresh = path + ".new";
    {
        const net::FileDescriptor file(
            ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700));
        if (!file.valid()) {
            return problem("create", fresh);
        }
        if (::write(file.get(), &number, where.bytes) != static_cast<ssize_t>(where.bytes) ||
            ::fsync(file.get()) != 0) {
            return problem("write", fresh);
        }
    }
    if (std::rename(fresh.c_str(), path.c_str()) != 0) {
        return problem("replace", path);
    }
    if (host::sync_path(where.directory) != 0) {
        return problem("sync", where.directory);
    }
    return {};
}

NumberStore::NumberStore(NumberFile file, Done done, Warn warn)
    : file_(std::move(file)),
      done_(std::move(done)),
      warn_(std::move(warn)),
      thread_([this] { run(); }) {}

NumberStore::~NumberStore() {
    {
        const std::lock_guard lock(mutex_);
        stop_ = true;
    }
    changed_.notify_one();
    thread_.join();
}

void NumberStore::persist(std::uint64_t number) {
    {
        const std::lock_guard lock(mutex_);
        wanted_ = number;
    }
    changed_.notify_one();
}

std::string NumberStore::write(std::uint64_t number) {
    std::string went_wrong = write_number(file_, number);
    if (went_wrong.empty()) {
        in_place_ = false;
        return {};
    }
    if (!overwrite_number(file_, number)) {
        return went_wrong;
    }
    if (!std::exchange(in_place_, true)) {
        warn_(went_wrong + ". " + file_.name + " was overwritten in place instead");
    }
    return {};
}

void NumberStore::run() {
    process::become_helper("totemd-ringid");
    std::string last_problem;
    std::unique_lock lock(mutex_);
    for (;;) {
        changed_.wait(lock, [this] { return wanted_.has_value() || stop_; });
        if (!wanted_) {
            return;
        }
        const std::uint64_t number = *std::exchange(wanted_, std::nullopt);
        lock.unlock();
        const std::string went_wrong = write(number);
        // The same trouble is told once, not at every attempt.
        if (went_wrong.empty() || went_wrong != last_problem) {
            done_(number, went_wrong);
        }
        last_problem = went_wrong;
        lock.lock();
        if (went_wrong.empty()) {
            continue;
        }
        wanted_ = wanted_.value_or(number);
        if (changed_.wait_for(lock, kRetry, [this] { return stop_; })) {
            return;
        }
    }
}

}  // namespace totem::daemon
