#include "pvecm/host_config.h"

#include <filesystem>
#include <system_error>

#include "totem/host/config_file.h"
#include "totem/host/durable_file.h"
#include "totem/host/example_config.h"
#include "totem/process/read_file.h"

namespace pvecm {

namespace {

bool holds_example(const std::string& path) {
    const auto text = totem::process::read_file(path);
    return text && totem::host::is_example_config(*text);
}

}  // namespace

bool HostConfig::exists() const {
    std::error_code ignored;
    // A link that leads nowhere is in the way, too.
    return std::filesystem::symlink_status(path_, ignored).type() !=
               std::filesystem::file_type::not_found &&
           !holds_example(path_);
}

totem::Result<void> HostConfig::create(const std::string& text) {
    if (holds_example(path_)) {
        return totem::host::replace_config_file(path_, text, "pvecm");
    }
    constexpr unsigned kReadableByAll = 0644;
    return totem::host::create_file(path_, kReadableByAll, text);
}

}  // namespace pvecm
