#include "totem/process/fatal_error.h"

#include <chrono>
#include <cstdio>
#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <mutex>
#include <unistd.h>
#include <utility>

namespace totem::process {

namespace {

// A stop after an error takes up to 10 s.
constexpr std::chrono::seconds kFatalWithin{15};
constexpr std::size_t kFatalErrorsMax = 6;

struct RecentErrors {
    std::mutex mutex;
    std::string path;
    std::deque<std::pair<std::chrono::steady_clock::time_point, std::string>> lines;
};

RecentErrors& recent_errors() {
    static RecentErrors errors;
    return errors;
}

}  // namespace

std::string fatal_error_path(const std::string& pid_path) {
    return std::filesystem::path(pid_path).replace_extension(".error");
}

void keep_fatal_errors(const std::string& pid_path) {
    RecentErrors& errors = recent_errors();
    const std::scoped_lock lock(errors.mutex);
    std::error_code ignored;
    errors.path = std::filesystem::absolute(fatal_error_path(pid_path), ignored);
    std::remove(errors.path.c_str());
}

void note_error(std::string_view text) {
    RecentErrors& errors = recent_errors();
    const std::scoped_lock lock(errors.mutex);
    errors.lines.emplace_back(std::chrono::steady_clock::now(), text);
    if (errors.lines.size() > kFatalErrorsMax) {
        errors.lines.pop_front();
    }
}

// If this fails, the log still has the errors.
void leave_fatal_errors() {
    RecentErrors& errors = recent_errors();
    const std::scoped_lock lock(errors.mutex);
    std::string text;
    for (const auto& [time, line] : errors.lines) {
        if (std::chrono::steady_clock::now() - time < kFatalWithin) {
            text.append(line).append("\n");
        }
    }
    if (errors.path.empty() || text.empty()) {
        return;
    }
    const int file =
        ::open(errors.path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file >= 0) {
        static_cast<void>(!::write(file, text.data(), text.size()));
        ::close(file);
    }
}

}  // namespace totem::process
