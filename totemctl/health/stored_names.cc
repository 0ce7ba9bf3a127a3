#include "totemctl/health/stored_names.h"

#include <sstream>

#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

namespace {

std::string host_name_in_file(const std::string& path) {
    std::istringstream lines(text_or_empty(path));
    for (std::string line; std::getline(lines >> std::ws, line);) {
        line.erase(0, line.find_first_not_of("\xEF\xBB\xBF"));  // a byte order mark
        if (std::string name = line.substr(0, line.find_first_of(".# \t\r")); !name.empty()) {
            return name;
        }
    }
    return {};
}

}  // namespace

StoredNames read_stored_names(const std::string& root) {
    return {host_name_in_file(root + kHostnamePath), host_name_in_file(root + kStagedHostnamePath),
            host_name_in_file(root + kFormerHostnamePath)};
}

}  // namespace totemctl::health
