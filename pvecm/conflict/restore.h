// Brings saved files back: into the mount, where the usual rules apply, or into a new directory.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "pvecm/conflict/comparison.h"

namespace pvecm {

struct RestoreOptions {
    std::string directory;  // where the root of the tree is
    bool copy = false;      // `directory` is a new one: write all files, and remove nothing
    bool force = false;     // replace files that differ, and repeat removals
    std::function<Cfsd::Result<std::string>(const cfs::control::File&)> read;
};

struct RestoreResult {
    // "restored", "replaced", "removed", "unchanged", "skipped" or "failed"
    std::string result{};
    std::string reason{};  // of the last two
};

// `files` are sorted by path, and the results have their order. Each file appears whole or not at
// all.
[[nodiscard]] std::vector<RestoreResult> restore_files(const std::vector<SavedFile>& files,
                                                       const RestoreOptions& options);

// Whether it is the temporary file of a restore, which stays behind if pvecm is killed.
[[nodiscard]] bool is_restore_draft(const std::string& path);

[[nodiscard]] std::string not_restored_text(std::size_t files);

}  // namespace pvecm
