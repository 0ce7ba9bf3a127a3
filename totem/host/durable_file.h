// Writes small files so that they survive a power cut.
#pragma once

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/types.h>

#include "totem/core/result.h"

namespace totem::host {

struct FileAccess {
    mode_t mode = 0644;
    uid_t user = static_cast<uid_t>(-1);  // that of the process
    gid_t group = static_cast<gid_t>(-1);
};

// How long to wait for a sync; absent: until it ends. A slower one goes on in a thread of its own,
// and counts as done.
using SyncWait = std::optional<std::chrono::nanoseconds>;

// The outcome of system calls. Here and below, an error that is an int is an errno.
[[nodiscard]] inline Result<void, int> with_errno(bool succeeded) {
    return succeeded ? Result<void, int>{} : std::unexpected{errno};
}

// Makes a new file in place of any at `path`, and syncs its content. A failure leaves no file.
[[nodiscard]] Result<void, int> write_synced(const std::string& path, std::string_view text,
                                             const FileAccess& access, SyncWait wait = {});

// Syncs a file or a directory. A failure is also left in errno.
[[nodiscard]] Result<void, int> sync_path(const std::string& path, SyncWait wait = {});

// Makes the creation, renaming or removal of `path` durable. A failure is also left in errno.
[[nodiscard]] Result<void, int> sync_directory_of(const std::string& path, SyncWait wait = {});

// Writes PATH.new and renames it, so that `path` has either its old content or all of `text`.
[[nodiscard]] Result<void, int> replace_durably(const std::string& path, std::string_view text,
                                                const FileAccess& access);

// The errors of the following are for the user: "cannot create '/etc/x' - Permission denied".

// A file that was not there before: whole and durable, or not there. It is linked to its name, so
// it never replaces one, even of the same moment. Makes missing directories, readable by all.
[[nodiscard]] Result<void> create_file(const std::string& path, mode_t mode,
                                       std::span<const std::byte> bytes);
[[nodiscard]] inline Result<void> create_file(const std::string& path, mode_t mode,
                                              std::string_view text) {
    return create_file(path, mode, std::as_bytes(std::span(text)));
}

// Creates PATH.pvecm-new in that way, and renames it.
[[nodiscard]] Result<void> overwrite_file(const std::string& path, mode_t mode,
                                          std::string_view text);

// Syncs the directory of `to`.
[[nodiscard]] Result<void> rename_durably(const std::string& from, const std::string& to);
// These two do nothing if there is no such file.
[[nodiscard]] Result<void> copy_durably(const std::string& from, const std::string& to);
[[nodiscard]] Result<void> remove_durably(const std::string& path);

// For a removal whose failure does not matter. It is as durable as it can be.
void remove_file(const std::string& path) noexcept;

}  // namespace totem::host
