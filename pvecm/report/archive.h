// Writes files that are in memory as a compressed tar archive.
#pragma once

#include <map>
#include <string>

#include "totem/core/result.h"

namespace pvecm::report {

// `files` maps relative paths to contents. The archive gets mode 0600, and replaces no file.
[[nodiscard]] totem::Result<void> write_archive(const std::string& path,
                                                const std::map<std::string, std::string>& files);

}  // namespace pvecm::report
