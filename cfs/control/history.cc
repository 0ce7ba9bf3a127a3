#include "cfs/control/history.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

namespace cfs::control {

// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Author, program, login, user, task)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FileVersion, path, number, time, node, action,
                                                other, changes, exact, exists, owner_only, size,
                                                digest, readable, previous, author)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(HistoryPage, versions, problem, begins, authors_due)
// NOLINTEND

namespace {

// The kernel cuts the name of a program to this length.
constexpr std::size_t kProgramBytesMax = 15;

// Its configuration on any node, or its firewall file.
bool is_file_of_guest(std::string_view path, std::uint32_t guest) {
    constexpr std::string_view kNodes = "/nodes/";
    const std::string id = std::to_string(guest);
    const std::size_t slash = path.find('/', kNodes.size());
    if (!path.starts_with(kNodes) || slash == std::string_view::npos) {
        return path == "/firewall/" + id + ".fw";
    }
    return std::ranges::any_of(
        std::array{"/qemu-server/", "/lxc/", "/openvz/"},
        [&](const char* type) { return path.substr(slash) == type + id + ".conf"; });
}

// Whether `text` is `name`, or `name` and then one of `separators`.
bool begins_with_name(std::string_view text, std::string_view name, std::string_view separators) {
    return text.starts_with(name) &&
           (text.size() == name.size() || separators.contains(text[name.size()]));
}

// "ops" and "ops@pve" both name the token "ops@pve!backup", and "pvecm" names "pvecm revert".
bool is_named(const Author& author, std::string_view name) {
    return begins_with_name(author.user, name, "@!") || author.task == name ||
           (author.shows_login() && author.login == name) ||
           begins_with_name(author.program, name.substr(0, kProgramBytesMax), " ");
}

}  // namespace

bool passes(const FileVersion& version, const HistoryFilter& filter) {
    // A version without a time is in no period.
    const bool in_time = version.time >= filter.since &&
                         (filter.until == 0 || (version.time != 0 && version.time <= filter.until));
    return in_time && (filter.guest == 0 || is_file_of_guest(version.path, filter.guest)) &&
           (filter.by.empty() || is_named(version.author, filter.by));
}

std::string encode(const HistoryPage& page) {
    std::string bytes;
    nlohmann::json::to_msgpack(nlohmann::json(page), bytes);
    return bytes;
}

totem::Result<HistoryPage, Error> decode_history_page(std::string_view bytes) {
    if (const std::string problem = shape_problem(bytes); !problem.empty()) {
        return std::unexpected{Error{"invalid list of versions: " + problem}};
    }
    try {
        return nlohmann::json::from_msgpack(bytes).get<HistoryPage>();
    } catch (const nlohmann::json::exception& error) {
        return std::unexpected{Error{std::string("invalid list of versions: ") + error.what()}};
    }
}

}  // namespace cfs::control
