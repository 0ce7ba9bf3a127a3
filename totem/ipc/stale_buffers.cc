#include "totem/ipc/stale_buffers.h"

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <unistd.h>

#include "totem/core/parse_number.h"

namespace totem::ipc {

namespace {

// A connection's directory is called qb-SERVER-CLIENT-..., with the two process ids.
bool is_of_dead_server(std::string_view name) {
    constexpr std::string_view kPrefix = "qb-";
    pid_t server = 0;
    if (name.starts_with(kPrefix)) {
        server = leading_number<pid_t>(name.substr(kPrefix.size())).value_or(0);
    }
    return server > 0 && ::kill(server, 0) != 0 && errno == ESRCH;
}

// Anybody may create names in /dev/shm, so no link is followed.
bool unlink_buffers(const std::filesystem::path& path, const std::string& service) {
    const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (directory < 0) {
        return false;
    }
    bool found = false;
    for (const char* buffer : {"qb-request-", "qb-response-", "qb-event-"}) {
        for (const char* part : {"-header", "-data"}) {
            found = ::unlinkat(directory, (buffer + service + part).c_str(), 0) == 0 || found;
        }
    }
    ::close(directory);
    return found;
}

}  // namespace

void remove_stale_buffers(const std::string& service) {
    std::error_code error;
    const std::filesystem::directory_iterator end;
    for (std::filesystem::directory_iterator each("/dev/shm", error); !error && each != end;
         each.increment(error)) {
        const std::filesystem::path& path = each->path();
        if (is_of_dead_server(path.filename().native()) && unlink_buffers(path, service)) {
            ::rmdir(path.c_str());
        }
    }
}

}  // namespace totem::ipc
