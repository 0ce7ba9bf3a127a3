#include "totem/process/probe.h"

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <sys/mman.h>
#include <system_error>
#include <unistd.h>

namespace totem::process {

namespace {

constexpr int kCannotRun = 127;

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
    sigset_t none{};
    ::sigemptyset(&none);
    ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
    ::unsetenv("NOTIFY_SOCKET");  // NOLINT(concurrency-mt-unsafe): the child has one thread
    ::execvp(path.c_str(), pointers_to(words).data());
    const std::string reason = std::generic_category().message(errno);
    end_child(kCannotRun, "cannot run " + path + ": " + reason);
}

}  // namespace

Probe::Probe(const std::function<std::string()>& work)
    : output_(::memfd_create("probe", MFD_CLOEXEC)),
      child_(output_.valid() ? ChildProcess::fork([&]() -> int { run_child(output_.get(), work); })
                             : std::unexpected{errno}) {}

Probe::Probe(const std::vector<std::string>& words)
    : Probe([&words]() -> std::string { become_program(words); }) {}

std::optional<Probe::Outcome> Probe::wait(std::chrono::milliseconds timeout) {
    if (!child_) {
        return Outcome{kCannotRun, "cannot start a process: " +
                                       std::generic_category().message(child_.error())};
    }
    const auto left = started_ + timeout - std::chrono::steady_clock::now();
    const auto status = child_->wait(std::chrono::ceil<std::chrono::milliseconds>(left));
    return status ? std::optional{Outcome{*status, content_of(output_.get())}} : std::nullopt;
}

}  // namespace totem::process
