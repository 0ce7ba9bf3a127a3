#include "pvecm/remote/remote_host.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <fcntl.h>
#include <filesystem>
#include <sys/socket.h>
#include <system_error>
#include <utility>

#include "totem/process/child_process.h"

namespace pvecm {

namespace {

// Long enough to compare a fingerprint and find a password.
constexpr std::chrono::minutes kLoginTimeout{10};

}  // namespace

bool is_safe_host(const std::string& host) {
    return !host.empty() && host.front() != '-' && std::ranges::all_of(host, [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':' || c == '%';
    });
}

RemoteHost::RemoteHost(std::string name, totem::process::ChildProcess child, Channel channel)
    : name_(std::move(name)), child_(std::move(child)), channel_(std::move(channel)) {}

RemoteHost::~RemoteHost() {
    channel_.close();
    static_cast<void>(child_.wait(std::chrono::seconds{1}));
}

totem::Result<RemoteHost> RemoteHost::connect(const Login& login) {
    const std::string& host = login.host();
    if (!is_safe_host(host)) {
        return std::unexpected{"'" + host + "' is neither an IP address nor a host name"};
    }
    std::vector<std::string> command = login.ssh_options();
    command.insert(command.begin(),
                   {"ssh", "-T", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=5"});
    command.insert(command.end(), {"-l", "root", "--", host, "pvecm", "remote"});
    auto session = open(host, command, login);
    if (!session && login.was_cut_off()) {
        return open(host, std::move(command), login);
    }
    return session;
}

totem::Result<RemoteHost> RemoteHost::local(const std::string& name) {
    std::error_code ignored;
    return open(name, {std::filesystem::read_symlink("/proc/self/exe", ignored), "remote"},
                Login{name, {}});
}

totem::Result<RemoteHost> RemoteHost::open(const std::string& name,
                                           std::vector<std::string> command, const Login& login) {
    using totem::net::FileDescriptor;
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
        return std::unexpected{"cannot make a socket - " + std::generic_category().message(errno)};
    }
    Channel channel(FileDescriptor{ends[0]}, FileDescriptor{::fcntl(ends[0], F_DUPFD_CLOEXEC, 0)});
    FileDescriptor theirs(ends[1]);
    auto child = totem::process::ChildProcess::start(std::move(command),
                                                     {.in = ends[1],
                                                      .out = ends[1],
                                                      .new_session = login.hides_terminal(),
                                                      .environment = login.environment()});
    theirs = {};
    if (!child) {
        return std::unexpected{child.error()};
    }
    if (const auto greeting = channel.receive(kLoginTimeout); !greeting) {
        return std::unexpected{channel.ended() ? login.failure(child->wait(std::chrono::seconds{2}))
                                               : name + ": " + greeting.error()};
    }
    return RemoteHost{name, std::move(*child), std::move(channel)};
}

Reply RemoteHost::call(std::string_view request, Message arguments,
                       std::chrono::milliseconds timeout) {
    const auto sent = send(request, std::move(arguments));
    return sent ? receive(timeout) : std::unexpected{sent.error()};
}

totem::Result<void> RemoteHost::send(std::string_view request, Message arguments) {
    arguments.set("request", std::string{request});
    const auto done = channel_.send(arguments);
    return done ? totem::Result<void>{} : std::unexpected{name_ + ": " + done.error()};
}

Reply RemoteHost::receive(std::chrono::milliseconds timeout) {
    Reply reply = channel_.receive(timeout);
    if (!reply || reply->has("error")) {
        return std::unexpected{name_ + ": " + (reply ? reply->text("error") : reply.error())};
    }
    return reply;
}

}  // namespace pvecm
