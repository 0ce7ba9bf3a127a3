// The pieces of text and JSON about the replicated files that pvecm shares with totemctl.
#pragma once

#include <string>

#include "pvecm/cfsd.h"
#include "totemctl/health/files_text.h"

namespace pvecm {

using totemctl::health::file_time_text;
using totemctl::health::json_output;
using totemctl::health::named_nodes_json;
using totemctl::health::printable_path;
using totemctl::health::saved_set_text;

[[nodiscard]] inline std::string follow_quorum_line(bool on, const std::string& why) {
    return std::string("files_follow_quorum: ") + (on ? "yes" : "no") + " (" + why + ")\n";
}

}  // namespace pvecm
