#include "pvecm/system/system_daemons.h"

#include <array>
#include <csignal>
#include <cstddef>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <sys/socket.h>
#include <sys/un.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <systemd/sd-daemon.h>

#include "pvecm/system/run_program.h"
#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace {

using totem::net::FileDescriptor;

constexpr std::chrono::seconds kDaemonTimeout{60};

struct DaemonNames {
    std::string program;  // also the name of its unit
    std::string other_unit;
    std::string pid_file;  // locked while it runs
};

DaemonNames names_of(Daemon daemon) {
    if (daemon == Daemon::kRing) {
        return {"totemd", "corosync", "/run/corosync.pid"};
    }
    if (daemon == Daemon::kFiles || daemon == Daemon::kLocalFiles) {
        return {"cfsd", "cfsd", "/run/cfsd.pid"};
    }
    return {"corosync-qdevice", "corosync-qdevice", "/run/corosync-qdevice/corosync-qdevice.pid"};
}

// systemctl refuses to enable an alias, so this asks for the unit's own name.
std::string unit_of(const DaemonNames& names) {
    const auto property = [&](const char* name) {
        const auto value =
            run_to_end({"systemctl", "show", "--value", "-p", name, names.program + ".service"},
                       kDaemonTimeout);
        return value ? value->substr(0, value->find('\n')) : std::string{};
    };
    return property("LoadState") == "loaded" ? property("Id") : names.other_unit + ".service";
}

totem::Result<void> systemctl(const char* verb, const DaemonNames& names) {
    const auto done = run_to_end({"systemctl", verb, unit_of(names)}, 2 * kDaemonTimeout);
    return done ? totem::Result<void>{} : std::unexpected{done.error()};
}

std::optional<pid_t> pid_of(const DaemonNames& names) {
    return totem::host::lock_holder(names.pid_file);
}

// A daemon removes its pid file shortly before it ends.
bool has_ended(pid_t pid) {
    std::string line;
    std::getline(std::ifstream{totem::text("/proc/{}/stat", pid)}, line);
    const std::size_t name_end = line.rfind(") ");
    return name_end == std::string::npos || line.substr(name_end + 2, 1) == "Z";
}

std::filesystem::path own_directory() {
    std::error_code ignored;
    return std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
}

// Prefers the program that was built or installed together with this pvecm.
std::string path_of(const std::string& program) {
    const auto here = own_directory();
    for (const auto& path : {here / program, here.parent_path() / "sbin" / program}) {
        if (::access(path.c_str(), X_OK) == 0) {
            return path;
        }
    }
    return program;
}

// Receives what a daemon would tell systemd (sd_notify).
class ReadinessSocket {
  public:
    ReadinessSocket() {
        sockaddr_un address{};
        address.sun_family = AF_UNIX;
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API
        auto* generic = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        // Without a name, the kernel picks an abstract one.
        if (::bind(socket_.get(), generic, sizeof address.sun_family) == 0 &&
            ::getsockname(socket_.get(), generic, &size) == 0) {
            name_.append(&address.sun_path[1], size - offsetof(sockaddr_un, sun_path) - 1);
        }
    }

    [[nodiscard]] std::string environment() const { return "NOTIFY_SOCKET=" + name_; }

    [[nodiscard]] bool ready() {
        std::array<char, 1024> text{};
        for (ssize_t got = 0; (got = ::recv(socket_.get(), text.data(), text.size(), 0)) > 0;) {
            const std::string_view message{text.data(), static_cast<std::size_t>(got)};
            ready_ = ready_ || message.contains("READY=1");
        }
        return ready_;
    }

  private:
    FileDescriptor socket_{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
    std::string name_ = "@";
    bool ready_ = false;
};

std::string lines_from(const std::string& path, off_t offset) {
    std::ifstream file(path);
    file.seekg(offset);
    std::string text;
    for (std::string line; std::getline(file, line);) {
        text += '\n' + line;
    }
    return text;
}

totem::Result<void> start_directly(const DaemonNames& names, const char* options) {
    const std::filesystem::path log_path = "/var/log/corosync/" + names.program + ".log";
    // systemd would make these.
    std::error_code ignored;
    std::filesystem::create_directories(log_path.parent_path(), ignored);
    std::filesystem::create_directories("/var/lib/corosync", ignored);
    std::filesystem::create_directories(std::filesystem::path{names.pid_file}.parent_path(),
                                        ignored);
    const FileDescriptor log(
        ::open(log_path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
    if (!log.valid()) {
        return std::unexpected{"cannot open '" + log_path.string() + "' - " +
                               std::generic_category().message(errno)};
    }
    const off_t log_start = ::lseek(log.get(), 0, SEEK_END);
    const FileDescriptor nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    ReadinessSocket socket;
    auto child = totem::process::ChildProcess::start({path_of(names.program), options},
                                                     {.in = nothing.get(),
                                                      .out = log.get(),
                                                      .err = log.get(),
                                                      .new_session = true,
                                                      .environment = {socket.environment()}});
    if (!child) {
        return std::unexpected{child.error()};
    }
    const auto settled = [&] { return socket.ready() || child->wait({}).has_value(); };
    if (!totem::process::wait_until(settled, kDaemonTimeout) || !socket.ready()) {
        return std::unexpected{"starting " + names.program + " failed" +
                               lines_from(log_path, log_start)};
    }
    child->detach();
    return {};
}

}  // namespace

bool is_packaged() {
    return ::access((own_directory() / "../share/quorate/packaged").c_str(), F_OK) == 0;
}

bool SystemDaemons::is_running(Daemon daemon) { return pid_of(names_of(daemon)).has_value(); }

totem::Result<void> SystemDaemons::start(Daemon daemon) {
    if (is_running(daemon)) {
        return {};
    }
    const DaemonNames names = names_of(daemon);
    if (daemon == Daemon::kLocalFiles || sd_booted() <= 0) {
        return start_directly(names, daemon == Daemon::kLocalFiles ? "-fl" : "-f");
    }
    // Clears the unit's start rate limit, which repeated joins can reach. It fails if the unit is
    // not loaded, and then there is nothing to clear.
    std::ignore = systemctl("reset-failed", names);
    return systemctl("start", names);
}

totem::Result<void> SystemDaemons::stop(Daemon daemon) {
    const DaemonNames names = names_of(daemon);
    auto done = sd_booted() > 0 ? systemctl("stop", names) : totem::Result<void>{};
    // corosync-qdevice fails once its device has left the file. That is no fault to be shown.
    if (daemon == Daemon::kQdevice && sd_booted() > 0) {
        std::ignore = systemctl("reset-failed", names);
    }
    // It may have been started by hand, as `pmxcfs -l` is.
    const auto pid = pid_of(names);
    if (!pid) {
        return {};
    }
    if (!done) {
        return done;
    }
    if (*pid <= 0 || ::kill(*pid, SIGTERM) != 0 ||
        !totem::process::wait_until([&] { return has_ended(*pid); }, kDaemonTimeout)) {
        return std::unexpected{totem::text("cannot stop {} (process {})", names.program, *pid)};
    }
    return {};
}

totem::Result<void> SystemDaemons::set_enabled(Daemon daemon, bool enabled) {
    return sd_booted() > 0 ? systemctl(enabled ? "enable" : "disable", names_of(daemon))
                           : totem::Result<void>{};
}

totem::Result<void> SystemDaemons::store_backlog() {
    const auto done = run_to_end({path_of("cfsd"), "--store-backlog"}, 10 * kDaemonTimeout);
    return done ? totem::Result<void>{} : std::unexpected{done.error()};
}

}  // namespace pvecm
