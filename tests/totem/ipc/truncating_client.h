// A client that takes its shared memory away from under the daemon.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/totem/ipc/toy_daemon.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

namespace toy {

// It cuts that memory to nothing, and then must not use libqb any more, not even to disconnect.
class Truncating {
  public:
    enum class When : std::uint8_t { kAtOnce, kOnceServed };
    explicit Truncating(const std::string& name, When when = When::kOnceServed) {
        const std::set<std::string> before = shared_files();
        qb_ipcc_connection_t* connection = qb_ipcc_connect(name.c_str(), std::size_t{1} << 20);
#ifdef __SANITIZE_ADDRESS__
        __lsan_ignore_object(connection);  // only a disconnect would free it
#endif
        if (connection == nullptr || (when == When::kOnceServed && !served(connection))) {
            return;
        }
        qb_ipcc_fd_get(connection, &fd_);
        for (const std::string& file : shared_files()) {
            if (!before.contains(file)) {
                // Cut the first, and the daemon may remove the others.
                truncated_ += ::truncate(file.c_str(), 0) == 0 ? 1 : 0;
            }
        }
    }
    [[nodiscard]] bool truncated() const { return truncated_ > 0; }
    // The daemon looks into its memory.
    void knock() const {
        const char byte = 0;
        static_cast<void>(::send(fd_, &byte, 1, MSG_NOSIGNAL));
    }

  private:
    static bool served(qb_ipcc_connection_t* connection) {
        qb_ipc_request_header request{kEcho, sizeof request};
        std::array<char, 256> reply{};
        return qb_ipcc_send(connection, &request, sizeof request) > 0 &&
               qb_ipcc_recv(connection, reply.data(), reply.size(), 5000) > 0;
    }
    // Only of this test's daemon and clients, both of this process.
    static std::set<std::string> shared_files() {
        const std::string pid = std::to_string(::getpid());
        const std::string prefix = "qb-" + pid + "-" + pid + "-";
        std::set<std::string> files;
        for (const auto& directory : std::filesystem::directory_iterator("/dev/shm")) {
            if (!directory.path().filename().string().starts_with(prefix)) {
                continue;
            }
            for (const auto& file : std::filesystem::directory_iterator(directory.path())) {
                files.insert(file.path().string());
            }
        }
        return files;
    }

    int fd_ = -1;
    int truncated_ = 0;
};

}  // namespace toy
