// The output of `pvecm explain`, as text and as JSON.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "totemctl/health/snapshot.h"

namespace totemctl::health {

// With the last `count` changes, newest first.
[[nodiscard]] std::string explanation_text(const Snapshot& snapshot, std::size_t count);
[[nodiscard]] std::string explanation_json(const Snapshot& snapshot, std::size_t count);
// The fields `files`, `problems` and `warnings`, which `pvecm status -json` has too.
[[nodiscard]] nlohmann::ordered_json health_json(const Snapshot& snapshot);

// One problem or warning, as those two show it.
[[nodiscard]] std::string problem_text(const Snapshot& snapshot, const ::health::Finding& finding);
[[nodiscard]] nlohmann::ordered_json problem_json(const Snapshot& snapshot,
                                                  const ::health::Finding& finding);

// "/etc/pve is writable.", or why not. Empty if this node does not use cfsd.
[[nodiscard]] std::string files_sentence(const FilesStatus& files);

}  // namespace totemctl::health
