#include "totem/host/history.h"

#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <unistd.h>

#include "totem/host/durable_file.h"

namespace totem::host {

namespace {

namespace fs = std::filesystem;
using config::History;

constexpr std::string_view kRingIdPrefix = "ringid_";

std::string record_path(const std::string& directory) { return directory + "/totemd_reads_as"; }

std::string record_text(History choice) {
    return choice == History::kCorosync3 ? "corosync 3" : "corosync 2";
}

History recorded(const std::string& directory) {
    std::string line;
    std::getline(std::ifstream(record_path(directory)), line);
    for (const History choice : {History::kCorosync2, History::kCorosync3}) {
        if (line == record_text(choice)) {
            return choice;
        }
    }
    return History::kNone;
}

bool is_named_by_node_id(const std::string& name) {
    return name.starts_with(kRingIdPrefix) && name.size() > kRingIdPrefix.size() &&
           name.find_first_not_of("0123456789", kRingIdPrefix.size()) == std::string::npos;
}

// totemd creates its ring id file with mode 0700 and starts ring numbers at the wall clock in
// milliseconds. corosync 3.1 creates it with mode 0600, and every corosync counts from 0. Neither
// sign is enough alone: corosync 3.0 used 0700, and a corosync adopts the numbers of a totemd peer.
bool written_by_totemd(const fs::path& file) {
    constexpr std::uint64_t kClockMin = 1'000'000'000'000;  // September 2001
    std::error_code ignored;
    const bool mode =
        (fs::status(file, ignored).permissions() & fs::perms::owner_exec) != fs::perms::none;
    std::uint64_t number = 0;
    const int fd = ::open(file.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const bool whole = fd >= 0 && ::read(fd, &number, sizeof number) == sizeof number;
    if (fd >= 0) {
        ::close(fd);
    }
    return mode && whole && number >= kClockMin;
}

}  // namespace

History read_history(const std::string& state_directory) {
    if (const History choice = recorded(state_directory); choice != History::kNone) {
        return choice;
    }
    History history = History::kNone;
    std::error_code error;
    for (fs::directory_iterator at(state_directory, error), end; at != end; at.increment(error)) {
        if (!is_named_by_node_id(at->path().filename().string())) {
            continue;
        }
        if (written_by_totemd(at->path())) {
            return History::kNone;
        }
        history = History::kCorosync3;
    }
    return history;
}

Result<void> record_history(const std::string& state_directory, History choice) {
    if (choice == History::kNone || recorded(state_directory) == choice) {
        return {};
    }
    const std::string path = record_path(state_directory);
    const auto written = replace_durably(path, record_text(choice) + '\n', {});
    if (written) {
        return {};
    }
    return std::unexpected{
        "Cannot write " + path + ": " + std::generic_category().message(written.error()) +
        ". The next start may assume other values for transport and secauth; write both lines "
        "in section totem"};
}

config::LoadResult parse_on_host(std::string_view text, std::string_view file_name,
                                 const std::string& root) {
    config::LoadResult plain = config::parse(text, file_name);
    if (!plain.draft) {
        return plain;
    }
    const std::string& configured = plain.draft->system.state_dir;
    const std::string directory = configured.empty() ? "/var/lib/corosync" : configured;
    const History history = read_history(root.empty() ? directory : root + '/' + directory);
    return history == History::kNone ? plain : config::parse(text, file_name, history);
}

}  // namespace totem::host
