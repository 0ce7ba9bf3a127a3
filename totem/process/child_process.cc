#include "totem/process/child_process.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <spawn.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

#include "totem/process/wait_until.h"

namespace totem::process {

std::vector<char*> pointers_to(std::vector<std::string>& words) {
    std::vector<char*> pointers;
    pointers.reserve(words.size() + 1);
    for (std::string& word : words) {
        pointers.push_back(word.data());
    }
    pointers.push_back(nullptr);
    return pointers;
}

std::string content_of(int fd) {
    std::string text;
    std::array<char, 4096> chunk{};
    for (ssize_t got = 0; (got = ::pread(fd, chunk.data(), chunk.size(), std::ssize(text))) > 0;) {
        text.append(chunk.data(), static_cast<std::size_t>(got));
    }
    return text;
}

Result<ChildProcess, int> ChildProcess::spawn(std::vector<std::string> words,
                                              const Options& options) {
    posix_spawn_file_actions_t actions{};
    ::posix_spawn_file_actions_init(&actions);
    int stream = STDIN_FILENO;
    for (const int fd : {options.in, options.out, options.err}) {
        if (fd >= 0) {
            ::posix_spawn_file_actions_adddup2(&actions, fd, stream);
        }
        ++stream;
    }
    // A daemon must not keep the caller's pipes open, or its directory busy.
    ::posix_spawn_file_actions_addclosefrom_np(&actions, stream);
    if (options.new_session) {
        ::posix_spawn_file_actions_addchdir_np(&actions, "/");
    }
    posix_spawnattr_t attributes{};
    ::posix_spawnattr_init(&attributes);
    sigset_t defaults{};
    ::sigemptyset(&defaults);
    ::sigaddset(&defaults, SIGPIPE);
    ::posix_spawnattr_setsigdefault(&attributes, &defaults);
    const int flags = POSIX_SPAWN_SETSIGDEF | (options.new_session ? POSIX_SPAWN_SETSID : 0);
    ::posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
    std::vector<std::string> environment = options.environment;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        environment.emplace_back(*entry);
    }
    pid_t pid = 0;
    const int error = ::posix_spawnp(&pid, words.front().c_str(), &actions, &attributes,
                                     pointers_to(words).data(), pointers_to(environment).data());
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) {
        return std::unexpected{error};
    }
    return ChildProcess{pid, options.cleanup};
}

Result<ChildProcess> ChildProcess::start(std::vector<std::string> words, const Options& options) {
    const std::string program = words.front();
    auto child = spawn(std::move(words), options);
    if (!child) {
        return std::unexpected{"cannot run '" + program + "' - " +
                               std::generic_category().message(child.error())};
    }
    return std::move(*child);
}

Result<ChildProcess, int> ChildProcess::fork(const std::function<int()>& work) noexcept {
    const pid_t pid = ::fork();
    if (pid < 0) {
        return std::unexpected{errno};
    }
    if (pid == 0) {
        ::_exit(work());
    }
    return ChildProcess{pid, Cleanup::kKill};
}

ChildProcess& ChildProcess::operator=(ChildProcess&& other) noexcept {
    std::swap(pid_, other.pid_);
    std::swap(status_, other.status_);
    std::swap(cleanup_, other.cleanup_);
    return *this;
}

ChildProcess::~ChildProcess() {
    const bool gently = cleanup_ == Cleanup::kTerminate;
    for (const int signal : {SIGTERM, SIGKILL}) {
        if (pid_ != 0 && cleanup_ != Cleanup::kNone && (gently || signal == SIGKILL)) {
            ::kill(pid_, signal);
            static_cast<void>(wait(std::chrono::milliseconds{gently ? 2000 : 100}));
        }
    }
}

std::optional<int> ChildProcess::wait(std::chrono::milliseconds timeout) {
    int status = 0;
    if (pid_ != 0 && wait_until([&] { return ::waitpid(pid_, &status, WNOHANG) != 0; }, timeout)) {
        pid_ = 0;
        status_ = status;
    }
    if (!status_) {
        return std::nullopt;
    }
    return WIFEXITED(*status_) ? WEXITSTATUS(*status_) : 128 + ending_signal();
}

int ChildProcess::ending_signal() const { return WTERMSIG(status_.value_or(0)); }

}  // namespace totem::process
