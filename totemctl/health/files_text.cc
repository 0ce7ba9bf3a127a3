#include "totemctl/health/files_text.h"

#include <array>
#include <ctime>
#include <nlohmann/json.hpp>

#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace totemctl::health {

nlohmann::ordered_json files_json(const FilesStatus& status, const std::string& advice) {
    using Json = nlohmann::ordered_json;
    Json sides = Json::array();
    for (const auto& side : status.sides) {
        sides.push_back(named_nodes_json(status, side));
    }
    Json saved = Json::array();
    for (const auto& set : status.saved) {
        if (set.files > 0) {
            saved.push_back({{"id", set.id},
                             {"time", set.time},
                             {"files", set.files},
                             {"nodes", named_nodes_json(status, set.nodes)}});
        }
    }
    return {{"writable", status.writable},
            {"reason", status.reason},
            {"reason_text", status.reason_text},
            {"advice", advice.empty() ? Json() : Json(advice)},
            {"waiting_for", named_nodes_json(status, status.waiting_for)},
            {"sides", sides},
            {"disk", status.disk.empty() ? Json() : Json(status.disk)},
            {"saved", saved}};
}

nlohmann::ordered_json named_nodes_json(const FilesStatus& status,
                                        const cfs::control::Nodes& nodes) {
    auto list = nlohmann::ordered_json::array();
    for (const std::uint32_t node : nodes) {
        list.push_back({{"id", node}, {"name", name_of(status, node)}});
    }
    return list;
}

std::string json_output(const nlohmann::ordered_json& json) {
    return json.dump(2, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + '\n';
}

std::string saved_set_text(const FilesStatus& status, const cfs::control::SavedSet& set) {
    return totem::text("{}{}{}, from about {}", set.files,
                       set.files == 1 ? " file on " : " files on ", names_of(status, set.nodes),
                       file_time_text(set.time));
}

std::string file_time_text(std::uint64_t seconds) {
    const auto time = static_cast<std::time_t>(seconds);
    std::tm parts{};
    std::array<char, 64> text{};
    if (::localtime_r(&time, &parts) == nullptr) {
        return std::to_string(seconds);
    }
    std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S", &parts);
    return text.data();
}

std::string printable_path(const std::string& path) { return totem::printable_text(path); }

}  // namespace totemctl::health
