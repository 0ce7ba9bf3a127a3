#include "totemd/options.h"

#include <cstdio>
#include <cstdlib>
#include <string_view>

#include <CLI/CLI.hpp>

#include "totem/core/number_option.h"

namespace totem::daemon {

namespace {

constexpr const char* kUsage =
    "usage:\n"
    "        -c FILE    : Cluster configuration file (/etc/corosync/corosync.conf).\n"
    "        -l FILE    : Pid and lock file (/run/corosync.pid).\n"
    "        -f         : Start application in foreground.\n"
    "        -t         : Test configuration and exit.\n"
    "        -v         : Display version and exit.\n"
    "        --root DIR : Look for configuration, state and pid file below DIR. Clients do not "
    "find\n"
    "                     such a daemon: its IPC socket names end in @DIR, with : for /.\n"
    "        --node ID  : This host is node ID of the node list, whatever its addresses.\n"
    "        --start-check : Print the errors of a start, or else its settings, and exit.\n"
    "        --failover [--with-pmxcfs] [--with-ha] [--with-fencing]\n"
    "                   : Print the failover times on corosync and on totemd, and exit.\n";

}  // namespace

std::variant<CommandLine, CommandLineExit> parse_command_line(int argc, char** argv) {
    CommandLine line;
    bool help = false;
    CLI::App app;
    app.set_help_flag();
    app.add_option("-c", line.config_file);
    app.add_option("-l", line.pid_file);
    app.add_flag("-f", line.foreground);
    app.add_flag("-t", line.test);
    app.add_flag("--start-check", line.start_check);
    CLI::Option* failover = app.add_flag("--failover", line.failover);
    app.add_flag("--with-pmxcfs", line.clients.pmxcfs)->needs(failover);
    app.add_flag("--with-ha", line.clients.ha)->needs(failover);
    app.add_flag("--with-fencing", line.clients.fencing)->needs(failover);
    app.add_flag("-v,--version", line.version);
    app.add_flag("-h,--help", help);
    app.add_option("--root", line.root);
    totem::add_number(app, "--node", line.node);
    try {
        app.parse(argc, argv);
    } catch (const CLI::ParseError& error) {
        std::fprintf(stderr, "totemd: %s\n%s", error.what(), kUsage);
        return CommandLineExit{1};
    }
    if (help) {
        std::fputs(kUsage, stdout);
        return CommandLineExit{0};
    }
    // A start check runs in another program's unit, and inherits that unit's directory.
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread runs yet
    if (const char* list = std::getenv("STATE_DIRECTORY");
        list != nullptr && line.root.empty() && !line.start_check) {
        const std::string_view directories(list);  // systemd separates several with colons
        line.default_state_directory = directories.substr(0, directories.find(':'));
    }
    return line;
}

std::string version_text() {
    return "Corosync Cluster Engine, version '3.1.7'\n"
           "Quorate totemd " QUORATE_VERSION
           ": speaks the protocol, the client interfaces and the configuration\n"
           "of that version; transports knet, udp and udpu.\n";
}

}  // namespace totem::daemon
