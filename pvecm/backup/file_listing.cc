#include "pvecm/backup/file_listing.h"

#include <nlohmann/json.hpp>
#include <ostream>
#include <sstream>
#include <utility>

#include "pvecm/conflict/files_report.h"

namespace pvecm {

FileListing::FileListing(std::ostream& out, std::string directory)
    : out_(&out), directory_(std::move(directory)) {}

FileListing::FileListing(std::ostream& out, std::string directory, const Values& values,
                         const nlohmann::ordered_json& head)
    : out_(&out), directory_(std::move(directory)), json_(values.flag("json")) {
    if (json_) {
        const std::string fields = json_output(head);
        out << fields.substr(0, fields.rfind("\n}")) << ",\n  \"files\": [";
    }
}

void FileListing::add(const std::string& path, const std::string& action,
                      const RestoreResult& done) {
    const bool first = std::exchange(empty_, false);
    const bool planned = done.result.empty();
    if (!json_) {
        *out_ << (planned ? action : done.result) << ": " << printable_path(directory_ + path)
              << (done.reason.empty() ? "" : " (" + done.reason + ')') << '\n';
        return;
    }
    nlohmann::ordered_json file{{"path", path}, {"action", action}};
    if (!planned) {
        file["result"] = done.result;
    }
    if (!planned || !done.reason.empty()) {
        file["reason"] = done.reason;
    }
    *out_ << (first ? "" : ",");
    std::istringstream lines(json_output(file));
    for (std::string line; std::getline(lines, line);) {
        *out_ << "\n    " << line;
    }
}

void FileListing::finish() {
    if (json_) {
        *out_ << (empty_ ? "" : "\n  ") << "]\n}\n";
    } else if (empty_) {
        *out_ << "There is nothing to restore.\n";
    }
}

}  // namespace pvecm
