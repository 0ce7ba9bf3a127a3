// The key that all nodes of a cluster share: made once, then carried to each node.
//
// Source: pvecm.md 2 and 4 (keygen); config.md 12.
#pragma once

#include <string>

#include "pvecm/host.h"
#include "totem/core/result.h"

namespace pvecm {

// Writes 256 random bytes to a new file that only its owner can read.
[[nodiscard]] totem::Result<void> make_key_file(Host& host, const std::string& path);

// Fails if the cluster engine would not take the file.
[[nodiscard]] totem::Result<void> check_key_file(const std::string& path);

}  // namespace pvecm
