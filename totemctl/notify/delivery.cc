#include "totemctl/notify/delivery.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sys/mman.h>
#include <system_error>
#include <unistd.h>

#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/net/file_descriptor.h"
#include "totemctl/health/files_text.h"

namespace totemctl::notify {

namespace {

using totem::process::ChildProcess;

constexpr const char* kSendmail = "/usr/sbin/sendmail";
constexpr const char* kTimeLimit = "30";  // seconds
constexpr const char* kWindowsLines =
    " It has Windows line ends (CRLF). Convert it with: sed -i 's/\\r$//' FILE";

bool is_leftover(const std::string& name) {
    return name.starts_with('.') || name.ends_with('~') || name.ends_with(".bak") ||
           name.contains(".dpkg-");
}

// The input is a file, so that a program which does not read it blocks nothing.
totem::Result<ChildProcess, int> spawn(const std::vector<std::string>& words,
                                       const std::string& input) {
    const totem::net::FileDescriptor file(::memfd_create("notification", MFD_CLOEXEC));
    if (::pwrite(file.get(), input.data(), input.size(), 0) < 0) {
        return std::unexpected{errno};
    }
    return ChildProcess::spawn(words, {.in = file.get(), .cleanup = ChildProcess::Cleanup::kNone});
}

// The first line of a script, after its "#!"; empty for any other file.
std::string interpreter_of(const std::string& path) {
    constexpr std::streamsize kLineMax = 256;  // as in the kernel
    std::string start(kLineMax, '\n');
    if (std::error_code error; std::filesystem::is_regular_file(path, error)) {
        std::ifstream(path).read(start.data(), kLineMax);
    }
    return start.starts_with("#!") ? start.substr(2, start.find('\n') - 2) : "";
}

// Of timeout(1).
std::string failure_text(int status, int signal) {
    constexpr int kTimedOut = 124;
    if (signal != 0 && signal != SIGKILL) {
        return totem::text("was ended by signal {}", signal);
    }
    return signal != 0 || status == kTimedOut
               ? std::string("did not end within ") + kTimeLimit + " s, and was stopped"
               : totem::text("failed with exit status {}", status);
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

Delivery::Delivery(const Notification& notification, const std::vector<std::string>& paths)
    : errors_(paths.empty() ? no_recipient_text() : "") {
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
    const std::string shown = health::printable_path(path);
    // The kernel would look for a program whose name ends in CR. After an option, Perl accepts one.
    if (const std::string line = interpreter_of(path);
        line.ends_with('\r') && !line.contains(" -")) {
        errors_ += shown + " cannot be run." + kWindowsLines + '\n';
        return;
    }
    const std::string& input = mail ? notification.mail : notification.json;
    auto child = ::access(path.c_str(), X_OK) == 0 ? spawn(words, input) : std::unexpected{errno};
    if (child) {
        running_.push_back({path, std::move(*child)});
    } else {
        const int error = child.error();
        errors_ += shown + " cannot be run: " + std::generic_category().message(error) +
                   (error == EACCES ? ". Make it executable, or remove it.\n" : ".\n");
    }
}

bool Delivery::poll() {
    std::erase_if(running_, [this](Child& child) {
        const auto status = child.process.wait({});
        if (status == 0) {
            reached_.push_back(child.path);
        } else if (status) {
            errors_ += health::printable_path(child.path) + ' ' +
                       failure_text(*status, child.process.ending_signal()) + '.' +
                       (interpreter_of(child.path).ends_with('\r') ? kWindowsLines : "") + '\n';
        }
        return status.has_value();
    });
    if (!running_.empty()) {
        return false;
    }
    if (errors_.empty()) {
        ::unlink(health::kNotifyErrorsFile);
    } else if (const auto written =
                   totem::host::replace_durably(health::kNotifyErrorsFile, errors_, {});
               !written) {
        std::cerr << "cannot write " << health::kNotifyErrorsFile << ": "
                  << std::generic_category().message(written.error()) << '\n';
    }
    return true;
}

}  // namespace totemctl::notify
