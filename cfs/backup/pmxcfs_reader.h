// Reads a database in pmxcfs's format: its config.db, an export, or a backup.
//
// Source: docs/internals/files.md, "The backup format".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/tree/state.h"
#include "totem/core/result.h"

namespace cfs {

struct PmxcfsDatabase {
    State state;                     // as imported_state() makes it
    std::vector<std::string> notes;  // for people: what could not be taken as it was
    bool checksum_failed = false;    // it is a backup, and has been altered since it was written
};

// Includes what is only in the write-ahead log, and changes no file. The caller makes sure that no
// process writes to it. The error for a damaged database names the row.
[[nodiscard]] totem::Result<PmxcfsDatabase, StoreError> read_pmxcfs_database(
    const std::string& path);

// Fails if the tree has a path that is too long for system calls. The reader refuses such a
// tree, so its callers may recurse over directories and build every path.
[[nodiscard]] totem::Result<void> check_paths(const TreeView& tree);

// In double quotes, with escapes for control characters.
[[nodiscard]] std::string quoted_name(std::string_view name);

}  // namespace cfs
