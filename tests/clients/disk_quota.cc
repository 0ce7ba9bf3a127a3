// disk_quota: preloaded, it imitates a copy-on-write filesystem at its quota, such as ZFS, for one
// program. While the file $DISK_QUOTA_SWITCH exists, every write to a file below the directory
// $DISK_QUOTA fails with EDQUOT, also over old bytes.
#include <cerrno>
#include <cstdlib>
#include <dlfcn.h>
#include <filesystem>
#include <string>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// NOLINTBEGIN(concurrency-mt-unsafe,*-inconsistent-declaration-parameter-name,*-reinterpret-cast)
namespace {

bool is_over_quota(int fd) {
    const char* below = std::getenv("DISK_QUOTA");
    const char* reached = std::getenv("DISK_QUOTA_SWITCH");
    if (below == nullptr || reached == nullptr || ::access(reached, F_OK) != 0) {
        return false;
    }
    std::error_code closed;
    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), closed)
        .string()
        .starts_with(below);
}

template <typename... Arguments>
ssize_t within_quota(int target, const char* name, Arguments... arguments) {
    if (is_over_quota(target)) {
        errno = EDQUOT;
        return -1;
    }
    return reinterpret_cast<ssize_t (*)(Arguments...)>(::dlsym(RTLD_NEXT, name))(arguments...);
}

}  // namespace

extern "C" {

ssize_t write(int fd, const void* data, size_t size) {
    return within_quota(fd, "write", fd, data, size);
}

ssize_t writev(int fd, const iovec* parts, int count) {
    return within_quota(fd, "writev", fd, parts, count);
}

ssize_t pwrite(int fd, const void* data, size_t size, off_t offset) {
    return within_quota(fd, "pwrite", fd, data, size, offset);
}

ssize_t pwrite64(int fd, const void* data, size_t size, off64_t offset) {
    return within_quota(fd, "pwrite64", fd, data, size, offset);
}

// A copy reaches the quota after its first byte, since libstdc++ loses the errno only in that case.
ssize_t sendfile(int to, int from, off_t* offset, size_t size) noexcept {
    if (size > 0 && is_over_quota(to) && ::lseek(to, 0, SEEK_CUR) == 0) {
        return ::syscall(SYS_sendfile, to, from, offset, 1);
    }
    return within_quota(to, "sendfile", to, from, offset, size);
}

// NOLINTNEXTLINE(readability-function-size): the parameters are those of the C library
ssize_t copy_file_range(int from, off64_t* from_offset, int to, off64_t* to_offset, size_t size,
                        unsigned flags) {
    return within_quota(to, "copy_file_range", from, from_offset, to, to_offset, size, flags);
}

}  // extern "C"
// NOLINTEND(concurrency-mt-unsafe,*-inconsistent-declaration-parameter-name,*-reinterpret-cast)
