#include "totem/host/durable_file.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <future>
#include <sys/stat.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

#include "totem/host/thread_shortage.h"
#include "totem/net/file_descriptor.h"

namespace totem::host {

namespace fs = std::filesystem;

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

// The owner first: a change of it takes bits of the mode away.
bool fill_and_sync(int fd, std::span<const std::byte> bytes, const FileAccess& access,
                   SyncWait wait = {}) {
    return ::fchown(fd, access.user, access.group) == 0 && ::fchmod(fd, access.mode) == 0 &&
           net::write_all(fd, bytes) && sync_within(fd, wait);
}

std::unexpected<std::string> cannot(const std::string& verb, const std::string& path, int error) {
    return std::unexpected{"cannot " + verb + " '" + path + "' - " +
                           std::generic_category().message(error)};
}

Result<void> sync_or_explain(const std::string& path) {
    const auto synced = sync_path(path);
    return synced ? Result<void>{} : cannot("sync", path, synced.error());
}

}  // namespace

Result<void, int> write_synced(const std::string& path, std::string_view text,
                               const FileAccess& access, SyncWait wait) {
    constexpr mode_t kForOwner = 0600;
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
        return std::unexpected{errno};
    }
    const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kForOwner);
    if (fd < 0) {
        return std::unexpected{errno};
    }
    const auto written =
        with_errno(fill_and_sync(fd, std::as_bytes(std::span(text)), access, wait));
    ::close(fd);
    if (!written) {
        ::unlink(path.c_str());
    }
    return written;
}

Result<void, int> sync_path(const std::string& path, SyncWait wait) {
    const net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return with_errno(file.valid() && sync_within(file.get(), wait));
}

Result<void, int> sync_directory_of(const std::string& path, SyncWait wait) {
    return sync_path(path.substr(0, path.rfind('/') + 1) + '.', wait);
}

Result<void, int> replace_durably(const std::string& path, std::string_view text,
                                  const FileAccess& access) {
    const std::string fresh = path + ".new";
    if (const auto written = write_synced(fresh, text, access); !written) {
        return written;
    }
    if (const auto renamed = with_errno(std::rename(fresh.c_str(), path.c_str()) == 0); !renamed) {
        ::unlink(fresh.c_str());
        return renamed;
    }
    return sync_directory_of(path);
}

Result<void> create_file(const std::string& path, mode_t mode, std::span<const std::byte> bytes) {
    const fs::path parent = fs::path(path).parent_path();
    const std::string directory = parent.empty() ? "." : parent.string();
    std::error_code error;
    if (fs::create_directories(directory, error); error) {
        return cannot("create directory", directory, error.value());
    }
    std::string draft = path + ".XXXXXX";
    const int fd = ::mkostemp(draft.data(), O_CLOEXEC);
    const auto linked = with_errno(fd >= 0 && fill_and_sync(fd, bytes, {.mode = mode}) &&
                                   ::link(draft.c_str(), path.c_str()) == 0);
    if (fd >= 0) {
        ::unlink(draft.c_str());
        ::close(fd);
    }
    if (!linked) {
        return cannot("create", path, linked.error());
    }
    if (const auto synced = sync_path(directory); !synced) {
        remove_file(path);
        return cannot("sync directory", directory, synced.error());
    }
    return {};
}

Result<void> overwrite_file(const std::string& path, mode_t mode, std::string_view text) {
    const std::string temporary = path + ".pvecm-new";
    remove_file(temporary);
    const auto created = create_file(temporary, mode, text);
    return created ? rename_durably(temporary, path) : created;
}

Result<void> rename_durably(const std::string& from, const std::string& to) {
    std::error_code error;
    fs::rename(from, to, error);
    return error ? cannot("rename", from, error.value())
                 : sync_or_explain(fs::path(to).parent_path());
}

Result<void> copy_durably(const std::string& from, const std::string& to) {
    std::error_code error;
    if (!fs::exists(from, error)) {
        return {};
    }
    const fs::path directory = fs::path(to).parent_path();
    fs::create_directories(directory, error);
    fs::copy_file(from, to, error);
    const auto copied = error ? cannot("write", to, error.value()) : sync_or_explain(to);
    return copied ? sync_or_explain(directory) : copied;
}

Result<void> remove_durably(const std::string& path) {
    std::error_code error;
    if (fs::remove(path, error)) {
        return sync_or_explain(fs::path(path).parent_path());
    }
    return error ? cannot("remove", path, error.value()) : Result<void>{};
}

void remove_file(const std::string& path) noexcept {
    ::unlink(path.c_str());
    std::ignore = sync_directory_of(path);
}

}  // namespace totem::host
