#include "totem/host/config_file.h"

#include <cerrno>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "totem/host/durable_file.h"

namespace totem::host {

namespace {

std::unexpected<std::string> problem(const std::string& what, const std::string& path,
                                     int error = errno) {
    return std::unexpected{what + " " + path + ": " + std::generic_category().message(error)};
}

FileAccess access_of(const std::string& path) {
    constexpr mode_t kPermissions = 07777;
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) {
        return {};
    }
    return {status.st_mode & kPermissions, status.st_uid, status.st_gid};
}

// A failure leaves no file.
Result<void> write_file(const std::string& path, std::string_view text, const FileAccess& access,
                        SyncWait wait = {}) {
    const auto written = write_synced(path, text, access, wait);
    return written ? Result<void>{} : problem("cannot write", path, written.error());
}

// A failure removes `fresh`.
Result<void> put_in_place(const std::string& fresh, const std::string& path) {
    if (::rename(fresh.c_str(), path.c_str()) == 0) {
        return {};
    }
    const int error = errno;
    ::unlink(fresh.c_str());
    return problem("cannot replace", path, error);
}

// Links the present file to `former`, in place of the last backup.
Result<void> keep_former(const std::string& path, const std::string& former) {
    const std::string passing = former + "-new";
    ::unlink(passing.c_str());
    if (::link(path.c_str(), passing.c_str()) != 0) {
        return errno == ENOENT ? Result<void>{} : problem("cannot keep a copy of", path);
    }
    auto kept = put_in_place(passing, former);
    if (kept) {
        ::unlink(passing.c_str());  // two names of one file are not renamed
    }
    return kept;
}

// Whole and durable under its name, or as before.
Result<void> replace_file(const std::string& path, std::string_view text, std::string_view program,
                          SyncWait wait) {
    const std::string fresh = path + '.' + std::string(program) + "-new";
    if (auto written = write_file(fresh, text, access_of(path), wait); !written) {
        return written;
    }
    if (auto kept = keep_former(path, backup_path(path, program)); !kept) {
        ::unlink(fresh.c_str());
        return kept;
    }
    if (auto placed = put_in_place(fresh, path); !placed) {
        return placed;
    }
    const auto synced = sync_directory_of(path, wait);
    return synced ? Result<void>{} : problem("cannot sync the directory of", path, synced.error());
}

}  // namespace

std::string backup_path(const std::string& path, std::string_view program) {
    return path + '.' + std::string(program) + "-old";
}

Result<void> replace_config_file(const std::string& path, std::string_view text,
                                 std::string_view program, SyncWait wait) {
    std::error_code error;
    const std::string real = std::filesystem::canonical(path, error).string();
    return replace_file(error ? path : real, text, program, wait);
}

Result<void> save_config_copy(const std::string& path, const std::string& copy,
                              std::string_view text, SyncWait wait) {
    const std::string fresh = copy + ".new";
    const auto written = write_file(fresh, text, access_of(path), wait);
    return written ? put_in_place(fresh, copy) : written;
}

}  // namespace totem::host
