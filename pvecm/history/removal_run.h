// RemovalRun: removals below a directory that belong together, as those of one `rm -r`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/history/file_history.h"

namespace pvecm {

struct RemovalRun {
    static constexpr std::uint64_t kPauseSecondsMax = 10;

    std::string directory;
    std::optional<std::uint64_t> end{};  // the version of its last removal; none: the newest
    std::uint32_t node = 0;              // whose history it is from; 0: this node's

    std::vector<FileVersion> removals{};   // newest first
    std::optional<FileVersion> earlier{};  // the last removal of the run before it

    // Takes the directory's versions, newest first. False once the run is complete.
    bool add(const FileVersion& version);
    // Whether the node saw each removal happen, and so knows each file's last content.
    [[nodiscard]] bool exact() const;
};

// Fills `wanted` from the history of its node. If it names neither a node nor an end, every
// reachable node is asked, and the best record wins.
[[nodiscard]] Cfsd::Result<RemovalRun> find_removal_run(const Cfsd& cfsd, const FilesStatus& status,
                                                        const RemovalRun& wanted);

}  // namespace pvecm
