// What a replica loses when it takes another history, and whether it has saved that (S21).
#pragma once

#include <string>
#include <vector>

#include "cfs/core/tree/image.h"
#include "sim/checkers/file_model.h"
#include "sim/oracle/files.h"

namespace sim {

// The files `own` were changed since `fork`, and are now replaced by `adopted`.
struct PartedFiles {
    const FileModel* own = nullptr;
    const FileModel* fork = nullptr;
    const FileModel* adopted = nullptr;
};

// The changes of `own` that `adopted` lacks, locks apart. A replica cannot tell which of them were
// acknowledged, so all count as such.
[[nodiscard]] std::vector<oracle::Write> dropped_changes(const PartedFiles& parted,
                                                         const std::vector<cfs::AsideEntry>& saved);

}  // namespace sim
