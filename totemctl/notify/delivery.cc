#include "totemctl/notify/delivery.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <iostream>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

#include "totem/host/durable_file.h"
#include "totemctl/health/files_text.h"

namespace totemctl::notify {

namespace {

constexpr const char* kSendmail = "/usr/sbin/sendmail";
constexpr const char* kTimeLimit = "30";  // seconds

bool is_leftover(const std::string& name) {
    return name.starts_with('.') || name.ends_with('~') || name.ends_with(".bak") ||
           name.find(".dpkg-") != std::string::npos;
}

// Returns an errno, or 0. The input is a file, so that a program which does not read it blocks
// nothing.
int spawn(std::vector<std::string> words, const std::string& input, pid_t& pid) {
    std::vector<char*> pointers(words.size() + 1);
    std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
    const int file = ::memfd_create("notification", MFD_CLOEXEC);
    int error = ::pwrite(file, input.data(), input.size(), 0) < 0 ? errno : 0;
    if (error == 0) {
        posix_spawn_file_actions_t actions{};
        ::posix_spawn_file_actions_init(&actions);
        ::posix_spawn_file_actions_adddup2(&actions, file, STDIN_FILENO);
        ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
        error = ::posix_spawnp(&pid, pointers.front(), &actions, nullptr, pointers.data(), environ);
        ::posix_spawn_file_actions_destroy(&actions);
    }
    ::close(file);
    return error;
}

// Of timeout(1).
std::string failure_text(int status) {
    constexpr int kTimedOut = 124;
    if (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL) {
        return "was ended by signal " + std::to_string(WTERMSIG(status));
    }
    return WIFSIGNALED(status) || WEXITSTATUS(status) == kTimedOut
               ? std::string("did not end within ") + kTimeLimit + " s, and was stopped"
               : "failed with exit status " + std::to_string(WEXITSTATUS(status));
}

}  // namespace

std::vector<std::string> recipients() {
    std::vector<std::string> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator at(kHookDirectory, error), end; at != end;
         at.increment(error)) {
        if (!is_leftover(at->path().filename()) && !at->is_directory(error)) {
            paths.push_back(at->path());
        }
    }
    std::ranges::sort(paths);
    if (::access(kSendmail, F_OK) == 0) {
        paths.insert(paths.begin(), kSendmail);
    }
    return paths;
}

std::string no_recipient_text() {
    return std::string("There is no ") + kSendmail + ", and no program in " + kHookDirectory +
           ". Install a mail server, or put a hook there.\n";
}

Delivery::Delivery(const Notification& notification) {
    const std::vector<std::string> paths = recipients();
    errors_ = paths.empty() ? no_recipient_text() : "";
    for (const std::string& path : paths) {
        start(path, notification);
    }
}

// timeout(1) ends the program's whole process group.
void Delivery::start(const std::string& path, const Notification& notification) {
    std::vector<std::string> words{"timeout", "--kill-after=2", kTimeLimit, path};
    const bool mail = path == kSendmail;
    if (mail) {
        words.insert(words.end(), {"-i", "root"});
    }
    Child child{health::printable_path(path)};
    const int error = ::access(path.c_str(), X_OK) != 0
                          ? errno
                          : spawn(words, mail ? notification.mail : notification.json, child.pid);
    if (error == 0) {
        running_.push_back(child);
    } else {
        errors_ += child.path + " cannot be run: " + std::generic_category().message(error) +
                   (error == EACCES ? ". Make it executable, or remove it.\n" : ".\n");
    }
}

bool Delivery::poll() {
    std::erase_if(running_, [this](const Child& child) {
        int status = 0;
        const bool ended = ::waitpid(child.pid, &status, WNOHANG) != 0;
        errors_ += ended && status != 0 ? child.path + ' ' + failure_text(status) + ".\n" : "";
        return ended;
    });
    if (!running_.empty()) {
        return false;
    }
    if (errors_.empty()) {
        ::unlink(health::kNotifyErrorsFile);
    } else if (const int error =
                   totem::host::replace_durably(health::kNotifyErrorsFile, errors_, {})) {
        std::cerr << "cannot write " << health::kNotifyErrorsFile << ": "
                  << std::generic_category().message(error) << '\n';
    }
    return true;
}

}  // namespace totemctl::notify
