#include "pvecm/report/archive.h"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <vector>

#include "pvecm/config_change.h"
#include "pvecm/system/run_program.h"
#include "totem/host/durable_file.h"

namespace pvecm::report {

namespace {

constexpr unsigned kPrivateMode = 0600;

Result<std::string> pack(const std::filesystem::path& directory,
                         const std::map<std::string, std::string>& files) {
    const std::string archive = directory / "archive";
    std::vector<std::string> tar{"tar",          "-czf", archive, "-C", directory / "files",
                                 "--no-unquote", "--"};
    for (const auto& [name, text] : files) {
        if (const auto done =
                totem::host::create_file(directory / "files" / name, kPrivateMode, text);
            !done) {
            return std::unexpected{done.error()};
        }
        tar.push_back(name);
    }
    const auto packed = run_to_end(tar, std::chrono::minutes{1});
    return packed ? read_text(archive) : packed;
}

}  // namespace

Result<void> write_archive(const std::string& path,
                           const std::map<std::string, std::string>& files) {
    // In memory, since a full disk is one reason for a report.
    std::string directory = "/run/pvecm-report-XXXXXX";
    if (::mkdtemp(directory.data()) == nullptr) {
        return std::unexpected{"cannot create a directory in /run - " +
                               std::generic_category().message(errno)};
    }
    const auto archive = pack(directory, files);
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
    return archive ? totem::host::create_file(path, kPrivateMode, *archive)
                   : std::unexpected{archive.error()};
}

}  // namespace pvecm::report
