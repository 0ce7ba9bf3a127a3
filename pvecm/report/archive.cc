#include "pvecm/report/archive.h"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <span>
#include <system_error>
#include <vector>

#include "pvecm/config_change.h"
#include "pvecm/new_file.h"
#include "pvecm/system/run_program.h"

namespace pvecm::report {

namespace {

constexpr unsigned kPrivateMode = 0600;

totem::Result<std::string> pack(const std::filesystem::path& directory,
                                const std::map<std::string, std::string>& files) {
    const std::string archive = directory / "archive";
    std::vector<std::string> tar{"tar",          "-czf", archive, "-C", directory / "files",
                                 "--no-unquote", "--"};
    for (const auto& [name, text] : files) {
        const auto bytes = std::as_bytes(std::span(text));
        if (const auto error = create_file(directory / "files" / name, kPrivateMode, bytes)) {
            return std::unexpected{*error};
        }
        tar.push_back(name);
    }
    const auto packed = run_to_end(tar, std::chrono::minutes{1});
    return packed ? read_text(archive) : packed;
}

}  // namespace

std::optional<std::string> write_archive(const std::string& path,
                                         const std::map<std::string, std::string>& files) {
    // In memory, since a full disk is one reason for a report.
    std::string directory = "/run/pvecm-report-XXXXXX";
    if (::mkdtemp(directory.data()) == nullptr) {
        return "cannot create a directory in /run - " + std::generic_category().message(errno);
    }
    const auto archive = pack(directory, files);
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
    return archive ? create_file(path, kPrivateMode, std::as_bytes(std::span(*archive)))
                   : archive.error();
}

}  // namespace pvecm::report
