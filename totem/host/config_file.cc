#include "totem/host/config_file.h"

#include <cerrno>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "totem/host/durable_file.h"

namespace totem::host {

namespace {

std::string problem(const std::string& what, const std::string& path, int error = errno) {
    return what + " " + path + ": " + std::generic_category().message(error);
}

FileAccess access_of(const std::string& path) {
    constexpr mode_t kPermissions = 07777;
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) {
        return {};
    }
    return {status.st_mode & kPermissions, status.st_uid, status.st_gid};
}

// Empty, or what is wrong; then it is not there.
std::string write_file(const std::string& path, std::string_view text, const FileAccess& access,
                       SyncWait wait = {}) {
    const int error = write_synced(path, text, access, wait);
    return error == 0 ? std::string() : problem("cannot write", path, error);
}

// Links the present file to `former`, in place of the last backup.
std::string keep_former(const std::string& path, const std::string& former) {
    const std::string passing = former + "-new";
    ::unlink(passing.c_str());
    if (::link(path.c_str(), passing.c_str()) != 0) {
        return errno == ENOENT ? std::string() : problem("cannot keep a copy of", path);
    }
    if (::rename(passing.c_str(), former.c_str()) != 0) {
        std::string wrong = problem("cannot replace", former);
        ::unlink(passing.c_str());
        return wrong;
    }
    ::unlink(passing.c_str());  // two names of one file are not renamed
    return {};
}

// Whole and durable under its name, or as before. Empty, or what is wrong.
std::string replace_file(const std::string& path, std::string_view text, std::string_view program,
                         SyncWait wait) {
    const std::string fresh = path + '.' + std::string(program) + "-new";
    std::string wrong = write_file(fresh, text, access_of(path), wait);
    if (!wrong.empty()) {
        return wrong;
    }
    wrong = keep_former(path, backup_path(path, program));
    if (wrong.empty() && ::rename(fresh.c_str(), path.c_str()) != 0) {
        wrong = problem("cannot replace", path);
    }
    if (!wrong.empty()) {
        ::unlink(fresh.c_str());
        return wrong;
    }
    const int error = sync_directory_of(path, wait);
    return error == 0 ? std::string() : problem("cannot sync the directory of", path, error);
}

}  // namespace

std::string backup_path(const std::string& path, std::string_view program) {
    return path + '.' + std::string(program) + "-old";
}

std::string replace_config_file(const std::string& path, std::string_view text,
                                std::string_view program, SyncWait wait) {
    std::error_code error;
    const std::string real = std::filesystem::canonical(path, error).string();
    return replace_file(error ? path : real, text, program, wait);
}

std::string save_config_copy(const std::string& path, const std::string& copy,
                             std::string_view text, SyncWait wait) {
    const std::string fresh = copy + ".new";
    std::string wrong = write_file(fresh, text, access_of(path), wait);
    if (wrong.empty() && ::rename(fresh.c_str(), copy.c_str()) != 0) {
        wrong = problem("cannot replace", copy);
        ::unlink(fresh.c_str());
    }
    return wrong;
}

}  // namespace totem::host
