// Brings saved files back: into the mount, where the usual rules apply, or into a new directory.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "pvecm/conflict/comparison.h"
#include "pvecm/conflict/file_writer.h"

namespace pvecm {

struct RestoreOptions {
    bool force = false;  // replace files that differ, and repeat removals
    std::function<Cfsd::Result<std::string>(const cfs::control::File&)> read;
};

struct RestoreResult {
    // "restored", "replaced", "removed", "unchanged", "skipped" or "failed"
    std::string result{};
    std::string reason{};  // of the last two
};

// A copy gets every file, and nothing is removed from it.
[[nodiscard]] RestoreResult restore_file(FileWriter& writer, const SavedFile& saved,
                                         const RestoreOptions& options);

// `files` are sorted by path, and the results have their order. A terminal shows the progress.
[[nodiscard]] std::vector<RestoreResult> restore_files(const Context& context, FileWriter& writer,
                                                       const std::vector<SavedFile>& files,
                                                       const RestoreOptions& options);

// What to ask below the list of the current files that a restore of `files` replaces or deletes. It
// counts the deletions, and names the guests that would be deleted or moved.
[[nodiscard]] std::string replacement_question(const std::vector<SavedFile>& files);

[[nodiscard]] std::string not_restored_text(std::size_t files);

}  // namespace pvecm
