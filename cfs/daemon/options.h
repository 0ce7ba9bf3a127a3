// The command line of cfsd: pmxcfs's flags, and where things are.
//
// Source: cfs.md section 10.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "totem/ipc/door_suffix.h"

namespace cfs {

struct CommandLine {
    bool foreground = false;
    bool local = false;
    bool debug = false;
    bool version = false;
    bool start_check = false;
    std::string mount;     // empty: the default below `root`
    std::string database;  // likewise
    std::string root;      // every default path lies below it; empty: the real ones
    std::string name;      // of this node, only with `root`; empty: the host's
    std::uint32_t history_days = 90;
    std::uint32_t history_mib = 64;  // 0: no history is kept

    // Instead of serving: what was put aside (asides.h).
    bool list_asides = false;
    std::uint64_t restore_aside = 0;  // 0: none
    std::string restore_directory;
    std::uint64_t drop_aside = 0;  // 0: none
    [[nodiscard]] bool about_asides() const {
        return list_asides || restore_aside != 0 || drop_aside != 0;
    }

    bool store_backlog = false;  // instead of serving: see opened_store.h
    bool accept_older = false;   // instead of serving: see store_alerts.h

    // Instead of serving: pmxcfs's database (takeover.h).
    bool import_pmxcfs = false;
    bool ignore_pmxcfs = false;
    std::string export_pmxcfs;  // the file; empty: none
    [[nodiscard]] bool about_pmxcfs() const {
        return import_pmxcfs || ignore_pmxcfs || !export_pmxcfs.empty();
    }

    [[nodiscard]] std::string node_name() const;
    [[nodiscard]] std::string mount_path() const;
    [[nodiscard]] std::string database_path() const;
    [[nodiscard]] std::string backup_directory() const;
    [[nodiscard]] std::string history_path() const;
    // In /run, and one for each database.
    [[nodiscard]] std::string backlog_path() const;
    // One for each mount point, so that two of them on one are told apart.
    [[nodiscard]] std::string pid_path() const;
    // The control socket, beside the pid file.
    [[nodiscard]] std::string socket_path() const;
    [[nodiscard]] std::string corosync_conf() const;
    // Behind the names of the ring daemon's doors, as totemd --root has it.
    [[nodiscard]] std::string door_suffix() const { return totem::ipc::door_suffix(root); }
};

// A usage error or a question for help has been answered on stderr or stdout; end with this status.
struct CommandLineExit {
    int status = 1;
};

[[nodiscard]] std::variant<CommandLine, CommandLineExit> parse_command_line(int argc, char** argv);

}  // namespace cfs
