// The output of `pvecm explain`, as text and as JSON.
#pragma once

#include <cstddef>
#include <string>

#include "pvecm/cfsd.h"
#include "pvecm/diagnosis/snapshot.h"

namespace pvecm {

// With the last `count` changes, newest first.
[[nodiscard]] std::string explanation_text(const Snapshot& snapshot, std::size_t count);
[[nodiscard]] std::string explanation_json(const Snapshot& snapshot, std::size_t count);

// "/etc/pve is writable.", or why not. Empty if this node does not use cfsd.
[[nodiscard]] std::string files_sentence(const FilesStatus& files);

}  // namespace pvecm
