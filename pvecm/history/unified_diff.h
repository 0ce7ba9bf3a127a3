// Compares versions of files with diff(1).
#pragma once

#include <string>
#include <vector>

#include "pvecm/history/file_history.h"

namespace pvecm {

struct ContentPair {
    FileContent from;
    FileContent to;
};

// A unified diff for each pair, which is empty if the contents are equal. One process compares all,
// in a private directory beside the locks of pvecm.
[[nodiscard]] Cfsd::Result<std::vector<std::string>> unified_diffs(
    const Context& context, const std::vector<ContentPair>& pairs);

}  // namespace pvecm
