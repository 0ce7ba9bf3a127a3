#include "pvecm/conflict/restore.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace pvecm {

namespace {

constexpr const char* kDraftPrefix = "/.restore.";  // a process id follows

// Empty, or why not. A file that was missing is not replaced if it has appeared meanwhile.
std::string put_saved_file(const std::filesystem::path& path, const std::string& content,
                           const SavedFile& saved) {
    const std::string fresh =
        path.parent_path().string() + kDraftPrefix + std::to_string(::getpid());
    std::ofstream stream(fresh, std::ios::binary);
    if (saved.owner_only && ::chmod(fresh.c_str(), S_IRUSR | S_IWUSR) != 0) {
        stream.setstate(std::ios::failbit);
    }
    stream << content;
    stream.close();
    const unsigned flags = saved.current == SavedFile::kDiffers ? 0 : RENAME_NOREPLACE;
    if (stream && ::renameat2(AT_FDCWD, fresh.c_str(), AT_FDCWD, path.c_str(), flags) == 0) {
        return {};
    }
    std::string problem = errno == EEXIST
                              ? "the file, or another configuration of this guest, exists"
                              : std::generic_category().message(errno);
    ::unlink(fresh.c_str());
    return problem;
}

std::string write_saved(const std::filesystem::path& path, const SavedFile& saved,
                        const RestoreOptions& options) {
    const bool directory = saved.file.type == cfs::control::kDirectory;
    const auto content =
        directory ? Cfsd::Result<std::string>{std::string{}} : options.read(saved.file);
    if (!content) {
        return content.error().text;
    }
    std::error_code error;
    // A rename replaces no file by a directory, or the reverse.
    if (!options.copy && saved.current == SavedFile::kDiffers &&
        std::filesystem::is_directory(path, error) != directory && std::remove(path.c_str()) != 0) {
        return std::generic_category().message(errno);
    }
    std::filesystem::create_directories(directory ? path : path.parent_path(), error);
    if (!error && directory && (saved.owner_only || saved.current == SavedFile::kDiffers)) {
        std::filesystem::permissions(path, std::filesystem::perms{saved.owner_only ? 0700U : 0755U},
                                     error);
    }
    if (error || directory) {
        return error ? error.message() : "";
    }
    return put_saved_file(path, *content, saved);
}

// Names come from another node. None may lead out of the directory.
bool stays_inside(const std::string& path) {
    return path.starts_with('/') && (path + '/').find("/../") == std::string::npos;
}

RestoreResult restore_one(const SavedFile& saved, const RestoreOptions& options) {
    const std::string& path = options.copy ? saved.file.path : saved.current_path();
    const bool removal = saved.file.type == cfs::control::kRemoved;
    const bool replaces = !options.copy && saved.current != SavedFile::kMissing;
    if (!stays_inside(path)) {
        return {"failed", "invalid path"};
    }
    if (options.copy ? removal : saved.current == SavedFile::kSame) {
        return {"unchanged"};
    }
    if (!options.copy && path == "/corosync.conf") {
        return {"skipped", "its version is outdated: copy it with -to, and repeat the edit"};
    }
    if (replaces && !options.force) {
        return {"skipped", removal ? "the saved change removes it; -force does that"
                                   : "the current file differs; -force replaces it"};
    }
    if (removal) {
        return std::remove((options.directory + path).c_str()) == 0
                   ? RestoreResult{"removed"}
                   : RestoreResult{"failed", std::generic_category().message(errno)};
    }
    const std::string problem = write_saved(options.directory + path, saved, options);
    if (!problem.empty()) {
        return {"failed", problem};
    }
    return {replaces ? "replaced" : "restored"};
}

}  // namespace

std::vector<RestoreResult> restore_files(const std::vector<SavedFile>& files,
                                         const RestoreOptions& options) {
    std::vector<RestoreResult> results(files.size());
    // Removals come first, since a guest's id may exist only once, and files before directories.
    for (std::size_t i = files.size(); i-- > 0;) {
        if (files[i].file.type == cfs::control::kRemoved) {
            results[i] = restore_one(files[i], options);
        }
    }
    for (std::size_t i = 0; i < files.size(); ++i) {
        if (files[i].file.type != cfs::control::kRemoved) {
            results[i] = restore_one(files[i], options);
        }
    }
    return results;
}

bool is_restore_draft(const std::string& path) {
    const std::string stem = path.substr(0, path.find_last_not_of("0123456789") + 1);
    return stem != path && stem.ends_with(kDraftPrefix);
}

std::string not_restored_text(std::size_t files) {
    return "Files that were not restored: " + std::to_string(files) +
           ". Repeat the command once the cause is gone.";
}

}  // namespace pvecm
