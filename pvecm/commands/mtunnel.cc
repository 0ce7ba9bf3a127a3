// `pvecm mtunnel` is the receiving end of a guest's migration, which the source runs over ssh.
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <istream>
#include <memory>
#include <netdb.h>
#include <ostream>
#include <poll.h>
#include <set>
#include <sys/socket.h>

#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/network_options.h"
#include "totem/core/parse_number.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"

namespace pvecm {

namespace {

// The value of `network=` in the line `migration:`; empty if there is none.
std::string configured_migration_network(const Context& context) {
    constexpr std::string_view kProperty = "network=";
    std::ifstream file(
        std::filesystem::path{context.shared_config_path}.replace_filename("datacenter.cfg"));
    for (std::string line; std::getline(file, line);) {
        line.erase(0, line.find_first_not_of(" \t\xEF\xBB\xBF"));  // also a byte order mark
        const std::size_t at = line.find(kProperty);
        if (line.starts_with("migration:") && at != std::string::npos) {
            const std::string rest = line.substr(at + kProperty.size());
            return rest.substr(0, rest.find_first_of(", \t\r"));
        }
    }
    return {};
}

// This node's address in `network`; empty if no network is given.
Result<std::string> migration_address(Host& host, const std::string& network) {
    if (network.empty()) {
        return std::string{};
    }
    const std::size_t slash = std::min(network.find('/'), network.size() - 1);
    const auto base = totem::config::IpAddress::parse(network.substr(0, slash));
    const auto prefix = totem::parse_number<unsigned>(network.substr(slash + 1));
    if (!base || !prefix || *prefix > (base->is_v4() ? 32U : 128U)) {
        return std::unexpected{"migration network '" + network +
                               "' is not of the form 10.1.2.0/24 or fd00::/64"};
    }
    std::set<std::string> found;
    for (const auto& interface : host.facts_for({}).interfaces) {
        if (interface.up && interface.address.same_network(*base, *prefix)) {
            found.insert(interface.address.to_string());
        }
    }
    if (found.size() == 1) {
        return std::string{*found.begin()};
    }
    return std::unexpected{std::string{"could not get migration ip: "} +
                           (found.empty() ? "no IP address configured on local node"
                                          : "multiple, different, IP address configured") +
                           " for network '" + network + '\''};
}

// That of the host name; empty if it has none but loopback.
std::string own_address(Context& context) {
    const auto address = resolve_address(context.host, membership::local_node_name(context));
    return address ? address->to_string() : std::string{};
}

// Not valid if the port is taken.
totem::net::FileDescriptor listen_for_migration(const std::string& address, int port) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) {
        return {};
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner{found, ::freeaddrinfo};
    totem::net::FileDescriptor socket{::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (socket.get() < 0) {
        return {};
    }
    const int on = 1;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (::bind(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
        ::listen(socket.get(), 1) != 0) {
        return {};
    }
    return socket;
}

int fail_tunnel(Context& context, const std::string& error) {
    context.err << error << '\n';
    return kFailed;
}

// Runs the command with one connection as its input and output, and returns its exit status.
int serve_connection(Context& context, totem::net::FileDescriptor listener,
                     const std::vector<std::string>& command) {
    constexpr int kPatienceMs = 300'000;
    pollfd waiting{listener.get(), POLLIN, 0};
    if (::poll(&waiting, 1, kPatienceMs) != 1) {
        return fail_tunnel(context, "no connection within 5 minutes");
    }
    const totem::net::FileDescriptor peer{
        ::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC)};
    if (!peer.valid()) {
        return fail_tunnel(context, "cannot accept - " + std::generic_category().message(errno));
    }
    listener = {};
    auto child =
        totem::process::ChildProcess::start(command, {.in = peer.get(), .out = peer.get()});
    if (!child) {
        return fail_tunnel(context, child.error());
    }
    for (;;) {
        if (const auto status = child->wait(std::chrono::hours{1})) {
            return *status;
        }
    }
}

int run_behind_port(Context& context, const std::string& address,
                    const std::vector<std::string>& command) {
    constexpr int kFirstPort = 60000;
    constexpr int kLastPort = 60050;
    if (command.empty()) {
        return fail_tunnel(context, "missing command");
    }
    if (address.empty()) {
        return fail_tunnel(context, "failed to get migration IP address to listen on");
    }
    for (int port = kFirstPort; port <= kLastPort; ++port) {
        if (auto listener = listen_for_migration(address, port); listener.valid()) {
            context.out << address << '\n' << port << '\n' << std::flush;
            return serve_connection(context, std::move(listener), command);
        }
    }
    return fail_tunnel(context, "no free port from 60000 to 60050 on " + address);
}

int run_mtunnel(Context& context, const Values& values) {
    const bool show = values.flag("get_migration_ip");
    const bool run = values.flag("run-command");
    if (show && run) {
        return fail_tunnel(context, "cannot use --run-command with --get_migration_ip");
    }
    if (!Cfsd(context).shows_quorum()) {
        context.out << "no quorum\n";
        return kDone;
    }
    if (!show && !run) {
        context.out << "tunnel online\n" << std::flush;
        for (std::string line; std::getline(context.in, line) && line != "quit";) {
        }
        return kDone;
    }
    const std::string* const given = values.find("migration_network");
    const auto address = migration_address(
        context.host, given != nullptr ? *given : configured_migration_network(context));
    if (!address) {
        return fail_tunnel(context, address.error());
    }
    if (run) {
        return run_behind_port(context, address->empty() ? own_address(context) : *address,
                               values.rest());
    }
    context.out << (address->empty() ? "no ip" : "ip: '" + *address + '\'') << '\n';
    return kDone;
}

}  // namespace

Command mtunnel_command() {
    return {"mtunnel",
            "Be the receiving end of a guest's migration.",
            {.options = {{"get_migration_ip", Format::kFlag,
                          "Print this node's address in the migration network."},
                         {"migration_network", Format::kText,
                          "The network, as 10.1.2.0/24. Default: that of datacenter.cfg."},
                         {"run-command", Format::kFlag,
                          "Print an address and a port, and pipe one connection to the command."}},
             .rest = "command"},
            run_mtunnel};
}

}  // namespace pvecm
