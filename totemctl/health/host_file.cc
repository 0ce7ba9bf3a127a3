#include "totemctl/health/host_file.h"

#include <algorithm>

#include "totem/config/quorum_check.h"

namespace totemctl::health {

std::string expected_votes_warning(const totem::config::ClusterConfig& file) {
    totem::config::Report report(file.file);
    check_quorum(file, true, report);
    const auto found = std::ranges::find(report.warnings(), file.line_of("quorum.expected_votes"),
                                         &totem::config::Warning::line);
    return file.quorum.expected_votes && found != report.warnings().end() ? to_string(*found) : "";
}

}  // namespace totemctl::health
