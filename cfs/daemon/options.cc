#include "cfs/daemon/options.h"

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <vector>

#include <CLI/CLI.hpp>

#include "cfs/core/tree/digest.h"
#include "cfs/daemon/exit_codes.h"
#include "totem/core/number_option.h"
#include "totem/core/parse_number.h"
#include "totem/host/facts.h"

namespace cfs {

namespace {

constexpr const char* kUsage =
    "usage: cfsd [-f] [-l] [-d] [--mount DIR] [--database FILE] [--root DIR [--name NODE]]\n"
    "  -f, --foreground  stay in the foreground, log to stderr\n"
    "  -l, --local       local mode: ignore the cluster and be writable at once\n"
    "  -d, --debug       more log lines (also: echo 1 >MOUNT/.debug)\n"
    "  --mount DIR       mount point (/etc/pve)\n"
    "  --database FILE   database (/var/lib/pve-cluster/cfs.db)\n"
    "  --root DIR        prefix for all default paths; connect to totemd --root DIR\n"
    "  --name NODE       with --root: this node's name, in place of the host's\n"
    "  --history-days N  keep old versions of files for N days (90)\n"
    "  --history-mib N   and in at most N MiB (64); 0 keeps none\n"
    "  --start-check     print what a start would fail with, and exit\n"
    "  --store-backlog   wait until the disk has what a stopped cfsd has left in /run\n"
    "  -v, --version\n"
    "saved divergent changes (stop cfsd first, or use pvecm conflict):\n"
    "  --asides          list them\n"
    "  --restore ID DIR  copy the files of entry ID into the new directory DIR\n"
    "  --drop ID         delete entry ID\n"
    "a damaged or restored database (stop cfsd first):\n"
    "  --accept-older    go on with what can be read, although changes may be missing\n"
    "pmxcfs's config.db, which the first start imports (stop cfsd first):\n"
    "  --import-pmxcfs   import it now; cfsd's database moves to the backup directory\n"
    "  --ignore-pmxcfs   let cfsd start with its own files, although config.db has changed\n"
    "  --export-pmxcfs FILE  write cfsd's files as a database for pmxcfs\n";

// A script's variable that is not set must not stand for the default.
std::string named(const std::string& path) { return path.empty() ? "must not be empty" : ""; }

std::string valid_node_name(const std::string& name) {
    constexpr std::size_t kLabelMax = 63;
    const bool valid =
        !name.empty() && name.size() <= kLabelMax && name.front() != '-' &&
        std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '-'; });
    return valid ? "" : "must be a name such as node1: 1 to 63 letters, digits and hyphens";
}

// Of what was put aside, or none after a line that says so.
std::optional<std::uint64_t> aside_of(const char* option, const std::string& text) {
    const std::uint64_t number = totem::parse_number<std::uint64_t>(text).value_or(0);
    if (number == 0) {
        std::fprintf(stderr, "cfsd: %s wants a number that --asides shows\n%s", option, kUsage);
        return std::nullopt;
    }
    return number;
}

}  // namespace

std::string CommandLine::node_name() const {
    const std::string whole = name.empty() ? totem::host::host_name() : name;
    return whole.substr(0, whole.find('.'));
}

std::string CommandLine::mount_path() const {
    return std::filesystem::absolute(mount.empty() ? root + "/etc/pve" : mount).string();
}

std::string CommandLine::database_path() const {
    const std::string path = database.empty() ? root + "/var/lib/pve-cluster/cfs.db" : database;
    return std::filesystem::absolute(path).string();
}

std::string CommandLine::backup_directory() const {
    return std::filesystem::path(database_path()).parent_path() / "backup";
}

std::string CommandLine::history_path() const {
    return std::filesystem::path(database_path()).parent_path() / "history.db";
}

std::string CommandLine::backlog_path() const {
    const auto resolved = [](const CommandLine& line) {
        std::error_code error;
        return std::filesystem::weakly_canonical(line.database_path(), error).string();
    };
    CommandLine usual;
    usual.root = root;
    const std::string path = resolved(*this);
    const std::string number = std::to_string(Hasher().text(path).finish().words[0]);
    return root + "/run/cfsd" + (path == resolved(usual) ? "" : '-' + number) + ".backlog";
}

std::string CommandLine::pid_path() const {
    if (mount.empty()) {
        return root + "/run/cfsd.pid";
    }
    std::string path = std::filesystem::path(mount_path()).lexically_normal().string();
    std::ranges::replace(path, '/', '-');
    return root + "/run/cfsd" + path + ".pid";
}

std::string CommandLine::socket_path() const {
    return std::filesystem::path(pid_path()).replace_extension(".sock");
}

std::string CommandLine::corosync_conf() const { return root + "/etc/corosync/corosync.conf"; }

std::variant<CommandLine, CommandLineExit> parse_command_line(int argc, char** argv) {
    CommandLine line;
    bool help = false;
    std::vector<std::string> restore;  // which, and where to
    std::optional<std::string> drop;
    CLI::App app;
    app.set_help_flag();
    app.add_flag("-f,--foreground", line.foreground);
    app.add_flag("-l,--local", line.local);
    app.add_flag("-d,--debug", line.debug);
    app.add_flag("-v,--version", line.version);
    app.add_flag("--start-check", line.start_check);
    app.add_flag("-h,--help", help);
    app.add_option("--mount", line.mount)->check(named);
    app.add_option("--database", line.database)->check(named);
    CLI::Option* root = app.add_option("--root", line.root)->check(named);
    app.add_option("--name", line.name)->check(valid_node_name)->needs(root);
    totem::add_number(app, "--history-days", line.history_days)->check(CLI::Range(1, 36500));
    totem::add_number(app, "--history-mib", line.history_mib)->check(CLI::Range(0, 65536));
    std::vector<CLI::Option*> actions{app.add_flag("--asides", line.list_asides),
                                      app.add_option("--restore", restore)->expected(2),
                                      app.add_option("--drop", drop)};
    for (CLI::Option* action :
         {app.add_flag("--import-pmxcfs", line.import_pmxcfs),
          app.add_flag("--store-backlog", line.store_backlog),
          app.add_flag("--accept-older", line.accept_older),
          app.add_flag("--ignore-pmxcfs", line.ignore_pmxcfs),
          app.add_option("--export-pmxcfs", line.export_pmxcfs)->check(named)}) {
        std::ranges::for_each(actions, [&](CLI::Option* other) { action->excludes(other); });
        actions.push_back(action);
    }
    try {
        app.parse(argc, argv);
    } catch (const CLI::ParseError& error) {
        std::fprintf(stderr, "cfsd: %s\n%s", error.what(), kUsage);
        return CommandLineExit{kExitUsage};
    }
    const auto restored = restore.empty() ? 0 : aside_of("--restore", restore.front());
    const auto dropped = drop ? aside_of("--drop", *drop) : 0;
    if (!restored || !dropped) {
        return CommandLineExit{kExitUsage};
    }
    line.restore_aside = *restored;
    line.restore_directory = restore.empty() ? "" : restore.back();
    line.drop_aside = *dropped;
    if (help) {
        std::fputs(kUsage, stdout);
        return CommandLineExit{0};
    }
    return line;
}

}  // namespace cfs
