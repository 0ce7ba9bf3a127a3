// Writes small files so that they survive a power cut. Each function returns an errno, or 0.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>

namespace totem::host {

struct FileAccess {
    mode_t mode = 0644;
    uid_t user = static_cast<uid_t>(-1);  // that of the process
    gid_t group = static_cast<gid_t>(-1);
};

// How long to wait for a sync; absent: until it ends. A slower one goes on in a thread of its own,
// and counts as done.
using SyncWait = std::optional<std::chrono::nanoseconds>;

// Makes a new file in place of any at `path`, and syncs its content. A failure leaves no file.
[[nodiscard]] int write_synced(const std::string& path, std::string_view text,
                               const FileAccess& access, SyncWait wait = {});

// Syncs a file or a directory. A failure is also left in errno.
[[nodiscard]] int sync_path(const std::string& path, SyncWait wait = {});

// Makes the creation, renaming or removal of `path` durable. A failure is also left in errno.
[[nodiscard]] int sync_directory_of(const std::string& path, SyncWait wait = {});

// Writes PATH.new and renames it, so that `path` has either its old content or all of `text`.
[[nodiscard]] int replace_durably(const std::string& path, std::string_view text,
                                  const FileAccess& access);

}  // namespace totem::host
