#include "cfs/store/sqlite_quota.h"

#include <cerrno>
#include <mutex>
#include <unistd.h>

#include <sqlite3.h>

namespace cfs::sqlite {

namespace {

template <auto kWrite, typename... Offset>
ssize_t write_within_quota(int fd, const void* data, size_t size, Offset... offset) {
    const ssize_t written = kWrite(fd, data, size, offset...);
    if (written < 0 && errno == EDQUOT) {
        errno = ENOSPC;
    }
    return written;
}

template <typename Function>
void replace_system_call(const char* name, Function* function) {
    sqlite3_vfs* const files = sqlite3_vfs_find("unix");
    // Both are optional. Without them, an exceeded quota counts as a failing disk.
    if (files == nullptr || files->iVersion < 3 || files->xSetSystemCall == nullptr) {
        return;
    }
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): SQLite casts it back
    files->xSetSystemCall(files, name, reinterpret_cast<sqlite3_syscall_ptr>(function));
}

}  // namespace

// Which of the three SQLite uses depends on how it was built.
void treat_quota_as_full_disk() {
    static std::once_flag once;
    std::call_once(once, [] {
        replace_system_call("write", &write_within_quota<::write>);
        replace_system_call("pwrite", &write_within_quota<::pwrite, off_t>);
        replace_system_call("pwrite64", &write_within_quota<::pwrite64, off64_t>);
    });
}

}  // namespace cfs::sqlite
