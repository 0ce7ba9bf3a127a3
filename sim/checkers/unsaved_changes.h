// What a replica loses without saving it when it takes another history (S21).
#pragma once

#include <string>
#include <vector>

#include "cfs/core/tree/image.h"
#include "sim/checkers/file_model.h"

namespace sim {

// The files `own` were changed since `fork`, and are now replaced by `adopted`.
struct PartedFiles {
    const FileModel* own = nullptr;
    const FileModel* fork = nullptr;
    const FileModel* adopted = nullptr;
};

// The first change, locks apart, that is neither adopted nor among `saved`; empty if there is none.
[[nodiscard]] std::string first_unsaved(const PartedFiles& parted,
                                        const std::vector<cfs::AsideEntry>& saved);

}  // namespace sim
