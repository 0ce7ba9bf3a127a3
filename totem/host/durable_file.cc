#include "totem/host/durable_file.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <future>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

#include "totem/host/thread_shortage.h"
#include "totem/net/file_descriptor.h"

namespace totem::host {

namespace {

bool sync_within(int fd, SyncWait wait) {
    if (!wait) {
        return ::fsync(fd) == 0;
    }
    std::packaged_task<int()> sync([file = net::FileDescriptor(::fcntl(fd, F_DUPFD_CLOEXEC, 0))] {
        return ::fsync(file.get()) == 0 ? 0 : errno;
    });
    auto result = sync.get_future();
    if (!gets_threads([&sync] { std::thread(std::move(sync)).detach(); })) {
        return ::fsync(fd) == 0;  // a longer wait is better than a file that is never synced
    }
    errno = result.wait_for(*wait) == std::future_status::ready ? result.get() : 0;
    return errno == 0;
}

}  // namespace

int write_synced(const std::string& path, std::string_view text, const FileAccess& access,
                 SyncWait wait) {
    constexpr mode_t kForOwner = 0600;
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
        return errno;
    }
    const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kForOwner);
    if (fd < 0) {
        return errno;
    }
    // The owner first: a change of it takes bits of the mode away.
    const bool written = ::fchown(fd, access.user, access.group) == 0 &&
                         ::fchmod(fd, access.mode) == 0 && net::write_all(fd, text) &&
                         sync_within(fd, wait);
    const int error = written ? 0 : errno;
    ::close(fd);
    if (!written) {
        ::unlink(path.c_str());
    }
    return error;
}

int sync_path(const std::string& path, SyncWait wait) {
    const net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return file.valid() && sync_within(file.get(), wait) ? 0 : errno;
}

int sync_directory_of(const std::string& path, SyncWait wait) {
    return sync_path(path.substr(0, path.rfind('/') + 1) + '.', wait);
}

int replace_durably(const std::string& path, std::string_view text, const FileAccess& access) {
    const std::string fresh = path + ".new";
    if (const int error = write_synced(fresh, text, access)) {
        return error;
    }
    if (std::rename(fresh.c_str(), path.c_str()) != 0) {
        const int error = errno;
        ::unlink(fresh.c_str());
        return error;
    }
    return sync_directory_of(path);
}

}  // namespace totem::host
