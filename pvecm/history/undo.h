// What pvecm diff and pvecm revert do with the versions of a file.
#pragma once

#include <string>

#include "pvecm/conflict/file_writer.h"
#include "pvecm/history/file_history.h"

namespace pvecm {

// A unified diff, by diff(1). Empty if the contents are equal.
[[nodiscard]] Cfsd::Result<std::string> unified_diff(const FileContent& from,
                                                     const FileContent& to);

struct Reverted {
    std::string result;  // "restored", "removed", "moved" or "unchanged"
    FileVersion to{};    // the version that the file has again; for "moved", its new path only
    std::string moved_from{};  // for "restored", the other end of the rename that was undone
};

// Gives a file the content and mode of version `number`, or undoes its last change.
[[nodiscard]] Cfsd::Result<Reverted> revert_file(const FileHistory& history, FileWriter& writer,
                                                 const std::string& path,
                                                 std::optional<std::uint64_t> number);

}  // namespace pvecm
