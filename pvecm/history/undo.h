// What pvecm revert does with the versions of a file.
#pragma once

#include <string>

#include "pvecm/conflict/file_writer.h"
#include "pvecm/history/file_history.h"

namespace pvecm {

struct Reverted {
    std::string result;  // "restored", "removed", "moved" or "unchanged"
    FileVersion to{};    // the version that the file has again; for "moved", its new path only
    std::string moved_from{};  // for "restored", the other end of the rename that was undone
};

// Gives a file the content and mode of version `number`, or undoes its last change. A file that
// is closed, or was closed when it was removed, stays closed.
[[nodiscard]] Cfsd::Result<Reverted> revert_file(const FileHistory& history, FileWriter& writer,
                                                 const std::string& path,
                                                 std::optional<std::uint64_t> number);

}  // namespace pvecm
