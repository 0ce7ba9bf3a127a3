#include "cfs/daemon/mount_guard.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <linux/fs.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <vector>

#include "cfs/fuse/mount_point.h"
#include "cfs/store/backups.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kProbeBytes = 65536;  // more than a filesystem keeps inside an inode

std::error_code errno_unless(bool done) { return {done ? 0 : errno, std::generic_category()}; }

totem::net::FileDescriptor open_directory(const fs::path& path) {
    return totem::net::FileDescriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

std::error_code set_immutable(const fs::path& directory, bool immutable) {
    const auto file = open_directory(directory);
    unsigned flags = 0;
    if (!file.valid() || ::ioctl(file.get(), FS_IOC_GETFLAGS, &flags) != 0) {
        return errno_unless(false);
    }
    constexpr unsigned kFlag = FS_IMMUTABLE_FL;
    unsigned wanted = immutable ? flags | kFlag : flags & ~kFlag;
    return errno_unless(wanted == flags || ::ioctl(file.get(), FS_IOC_SETFLAGS, &wanted) == 0);
}

// Moving it would empty the filesystem that is mounted there.
bool contains_mount(const fs::path& directory) {
    std::error_code error;
    for (fs::recursive_directory_iterator at(directory, error), end; at != end;
         at.increment(error)) {
        if (mounted_type(at->path())) {
            return true;
        }
    }
    return false;
}

// The backup directory is often on another filesystem. The copy is durable before anything is
// removed.
std::error_code move_content(const fs::path& from, const fs::path& to) {
    if (contains_mount(from)) {
        return std::make_error_code(std::errc::device_or_resource_busy);
    }
    std::error_code error;
    std::vector<fs::path> entries;
    for (fs::directory_iterator at(from, error), end; at != end; at.increment(error)) {
        entries.push_back(at->path());
    }
    ::mkdir(to.parent_path().c_str(), S_IRWXU);  // if it fails, the next one does
    error = error ? error : errno_unless(::mkdir(to.c_str(), S_IRWXU) == 0);
    if (error) {
        return error;
    }
    fs::copy(from, to, fs::copy_options::recursive | fs::copy_options::copy_symlinks, error);
    error = error ? error : errno_unless(::syncfs(open_directory(to).get()) == 0);
    if (error) {
        // fs::copy reports a full disk or an exceeded quota as EIO, so another write finds the
        // cause.
        const int cause =
            totem::host::write_synced(to / ".probe", std::string(kProbeBytes, 'x'), {}).error_or(0);
        std::error_code ignored;
        fs::remove_all(to, ignored);
        return cause == ENOSPC || cause == EDQUOT ? std::error_code(cause, std::generic_category())
                                                  : error;
    }
    // NOLINTNEXTLINE(bugprone-unused-return-value): if it was needed and fails, the removal does
    set_immutable(from, false);
    for (auto entry = entries.begin(); entry != entries.end() && !error; ++entry) {
        fs::remove_all(*entry, error);
    }
    return error;
}

}  // namespace

void guard_mount_point(const CommandLine& line, totem::process::Log& log) {
    using totem::process::Severity;
    const std::string point = line.mount_path();
    if (std::error_code unreadable; !fs::is_empty(point, unreadable)) {
        const std::string backup = new_backup_path(line.backup_directory(), "stray-files");
        const std::error_code error = move_content(point, backup);
        log.write(Severity::kWarning, "MAIN",
                  totem::text("files were written to {} while it was not mounted. {}", point,
                              error ? totem::text("They stay hidden below the mount, because they "
                                                  "cannot be moved to {}: {}",
                                                  backup, error.message())
                                    : "They are now in " + backup));
    }
    if (const auto error = line.root.empty() ? set_immutable(point, true) : std::error_code()) {
        log.write(Severity::kNotice, "MAIN",
                  totem::text("{} will accept writes while it is not mounted: chattr +i: {}", point,
                              error.message()));
    }
}

}  // namespace cfs
