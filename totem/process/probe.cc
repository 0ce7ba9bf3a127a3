#include "totem/process/probe.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <sys/mman.h>
#include <sys/wait.h>
#include <system_error>
#include <thread>
#include <unistd.h>

namespace totem::process {

namespace {

constexpr int kCannotRun = 127;
constexpr int kKilledBy = 128;

[[noreturn]] void end_child(int status, const std::string& output) {
    static_cast<void>(!::write(STDOUT_FILENO, output.data(), output.size()));
    ::_exit(status);
}

[[noreturn]] void run_child(int output, const std::function<std::string()>& work) noexcept {
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        ::dup2(output, stream);
    }
    ::closefrom(STDERR_FILENO + 1);
    end_child(0, work());
}

std::string installed_path(const std::string& program) {
    std::error_code ignored;
    const auto here = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
    for (const auto& path : {here / program, here.parent_path() / "sbin" / program}) {
        if (path.is_absolute() && std::filesystem::exists(path, ignored)) {
            return path;
        }
    }
    return program;
}

[[noreturn]] void become_program(std::vector<std::string> words) {
    const std::string path = installed_path(words.front());
    std::vector<char*> pointers;
    pointers.reserve(words.size() + 1);
    for (std::string& word : words) {
        pointers.push_back(word.data());
    }
    pointers.push_back(nullptr);
    sigset_t none{};
    ::sigemptyset(&none);
    ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
    ::unsetenv("NOTIFY_SOCKET");  // NOLINT(concurrency-mt-unsafe): the child has one thread
    ::execvp(path.c_str(), pointers.data());
    const std::string reason = std::generic_category().message(errno);
    end_child(kCannotRun, "cannot run " + path + ": " + reason);
}

std::string content_of(int file) {
    std::string text;
    std::array<char, 4096> chunk{};
    for (ssize_t got = 0;
         (got = ::pread(file, chunk.data(), chunk.size(), std::ssize(text))) > 0;) {
        text.append(chunk.data(), static_cast<std::size_t>(got));
    }
    return text;
}

}  // namespace

Probe::Probe(const std::function<std::string()>& work)
    : output_(::memfd_create("probe", MFD_CLOEXEC)), child_(output_ < 0 ? -1 : ::fork()) {
    if (child_ == 0) {
        run_child(output_, work);
    }
    if (child_ < 0) {
        outcome_ = Outcome{kCannotRun,
                           "cannot start a process: " + std::generic_category().message(errno)};
    }
}

Probe::Probe(const std::vector<std::string>& words)
    : Probe([&words]() -> std::string { become_program(words); }) {}

Probe::~Probe() {
    if (!outcome_) {
        ::kill(child_, SIGKILL);
        started_ = std::chrono::steady_clock::now();
        static_cast<void>(wait(std::chrono::milliseconds(100)));
    }
    ::close(output_);
}

std::optional<Probe::Outcome> Probe::wait(std::chrono::milliseconds timeout) {
    while (!outcome_) {
        const bool late = std::chrono::steady_clock::now() - started_ >= timeout;
        if (int status = 0; ::waitpid(child_, &status, WNOHANG) != 0) {
            outcome_ =
                Outcome{WIFEXITED(status) ? WEXITSTATUS(status) : kKilledBy + WTERMSIG(status),
                        content_of(output_)};
        } else if (late) {
            break;
        } else {
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
    }
    return outcome_;
}

}  // namespace totem::process
