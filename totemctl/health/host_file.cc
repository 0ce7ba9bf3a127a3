#include "totemctl/health/host_file.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "totem/config/quorum_check.h"

namespace totemctl::health {

std::string expected_votes_warning(const totem::config::ClusterConfig& file) {
    totem::config::Report report(file.file);
    check_quorum(file, true, report);
    const auto found = std::ranges::find(report.warnings(), file.line_of("quorum.expected_votes"),
                                         &totem::config::Warning::line);
    return file.quorum.expected_votes && found != report.warnings().end() ? to_string(*found) : "";
}

void read_key_facts(const totem::config::ClusterConfig& file, ::health::ConfigFacts& config) {
    const totem::config::TotemConfig& settings = file.totem;
    if (!settings.secauth || (settings.keyfile.empty() && !settings.key.empty())) {
        return;
    }
    config.key_path = settings.keyfile.empty()
                          ? std::filesystem::path(config.path).replace_filename("authkey").string()
                          : settings.keyfile;
    std::error_code ignored;
    config.key_change_unfinished = std::filesystem::exists(config.key_path + ".next", ignored);
}

}  // namespace totemctl::health
