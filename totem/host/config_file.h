// Replaces this host's corosync.conf atomically, and keeps the previous file as a backup.
#pragma once

#include <string>
#include <string_view>

#include "totem/host/durable_file.h"

namespace totem::host {

// Where cfsd keeps a copy of the last file that it installed without an override. By it, totemd
// tells an interrupted change from an edit by hand.
[[nodiscard]] inline std::string committed_path(const std::string& path) {
    return path + ".cfsd-committed";
}

// Where `program` keeps the file that it replaced: "corosync.conf.cfsd-old".
[[nodiscard]] std::string backup_path(const std::string& path, std::string_view program);

// Durable on return, unless `wait` has run out. Owner and mode stay, and so does a symbolic link at
// `path`. The error is a line for the log.
[[nodiscard]] Result<void> replace_config_file(const std::string& path, std::string_view text,
                                               std::string_view program, SyncWait wait = {});

// Stores `text` as `copy`, with the owner and mode of `path`.
[[nodiscard]] Result<void> save_config_copy(const std::string& path, const std::string& copy,
                                            std::string_view text, SyncWait wait = {});

}  // namespace totem::host
