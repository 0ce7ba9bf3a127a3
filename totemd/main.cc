// totemd: the cluster engine. Reads the command line and the configuration, becomes a daemon, and
// hands over to Daemon.
//
// Source: config.md 1 and 15; samples/config-errors.txt, access.txt.
#include "totemd/main.h"

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <thread>
#include <unistd.h>
#include <utility>
#include <variant>
#include <vector>

#include "totem/config/misplaced.h"
#include "totem/core/check.h"
#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totem/host/thread_shortage.h"
#include "totem/process/fatal_error.h"
#include "totem/process/last_words.h"
#include "totem/process/log.h"
#include "totem/process/process.h"
#include "totemd/configuration.h"
#include "totemd/daemon.h"
#include "totemd/exit_codes.h"
#include "totemd/link_config.h"
#include "totemd/options.h"
#include "totemd/preflight.h"
#include "totemd/report/failover_forecast.h"
#include "totemd/start_check.h"

namespace totem::daemon {
namespace {

using process::Background;
using process::PidFile;
using process::PidFileProblem;

// In the words and with the statuses of the daemon that is replaced.
Failure failure_of(const PidFileProblem& problem, const std::string& path) {
    using Kind = PidFileProblem::Kind;
    switch (problem.kind) {
        case Kind::kOpen:
            return {totem::text("Corosync Executive couldn't open lock file {}: {}", path,
                                problem.reason),
                    kExitLock};
        case Kind::kInUse:
            return {"Another Corosync instance is already running.", kExitRunning};
        case Kind::kWrite:
            return {totem::text("Corosync Executive couldn't write its pid to {}: {}", path,
                                problem.reason),
                    kExitLock};
        case Kind::kLock:
            break;
    }
    return {totem::text("Corosync Executive couldn't lock {}: {}", path, problem.reason),
            kExitLock};
}

int say_goodbye(Log& log, int status, int line) {
    if (status == 0) {
        log.write(Severity::kNotice, "MAIN", "Corosync Cluster Engine exiting normally");
    } else {
        process::leave_fatal_errors();
        constexpr int kKilled = 255;  // -1 for whoever knows the line
        log.write(Severity::kError, "MAIN",
                  totem::text("Corosync Cluster Engine exiting with status {} at main.cc:{}.",
                              status == kKilled ? -1 : status, line));
    }
    return status;
}

int fail(Log& log, const Failure& failure, int line) {
    log.write(Severity::kError, "MAIN", failure.text);
    return say_goodbye(log, failure.exit_code, line);
}

int refuse(Log& log, const ConfigurationErrors& errors) {
    for (const std::string& warning : errors.warnings) {
        log.write(Severity::kWarning, "MAIN", warning);
    }
    for (const std::string& problem : errors.lines) {
        log.write(Severity::kError, "MAIN", problem);
    }
    return say_goodbye(log, errors.exit_code, __LINE__);
}

// The exit status, or nothing if the daemon wants to be restarted: from `restart`, which is set
// then.
std::optional<int> run_daemon(const CommandLine& line, Configuration configuration, Log& log,
                              Background& background, std::optional<ConfigurationSource>& restart) {
    Daemon daemon(line, std::move(configuration), log);
    if (const auto opened = daemon.open(); !opened) {
        return fail(log, opened.error(), __LINE__);
    }
    if (background.entered()) {
        log.detach_stderr();
        background.tell(0);
    }
    const std::optional<int> status = daemon.run(restart.has_value());
    restart = daemon.source();
    return status ? std::optional(say_goodbye(log, *status, __LINE__)) : std::nullopt;
}

// A restart keeps the process, so that it needs no help from a service manager.
int run(const CommandLine& line, Configuration configuration, Log& log, Background& background) {
    auto pid_file = PidFile::acquire(line.pid_path());
    if (!pid_file) {
        return fail(log, failure_of(pid_file.error(), line.pid_path()), __LINE__);
    }
    std::optional<ConfigurationSource> restart;
    auto status = run_daemon(line, std::move(configuration), log, background, restart);
    while (!status) {
        ::alarm(0);  // set by process::end_within()
        log.write(Severity::kNotice, "MAIN", "Restarting for the newer corosync.conf");
        auto fresh = load_configuration(*restart);
        if (!fresh) {
            return refuse(log, fresh.error());
        }
        // start_problems() has found that the log files can be opened.
        log.configure(fresh->cluster.logging, [](const std::string&) {});
        if (!host::gets_threads(
                [&] { status = run_daemon(line, std::move(*fresh), log, background, restart); })) {
            log.write(
                Severity::kError, "MAIN",
                "Cannot start a thread, since the host is out of tasks or memory. Trying again");
            std::this_thread::sleep_for(std::chrono::seconds(1));
        }
    }
    return *status;
}

// What is said before the configuration has told where to. A service's stderr may lead nowhere
// (totemd.service), and a start that fails must be found where everything else of it is.
void to_syslog_too(Log& log) {
    config::LoggingConfig logging;
    logging.target.to_stderr = true;
    logging.target.to_syslog = true;
    log.configure(logging, [](const std::string&) {});
}

// The exit code that a start would end with, and every line that should be known before.
int test(const CommandLine& line, const Configuration& configuration, Log& log) {
    const std::vector<Failure> problems = start_problems(line, configuration);
    for (const Failure& problem : problems) {
        log.write(Severity::kError, "MAIN", problem.text);
    }
    return problems.empty() ? 0 : say_goodbye(log, problems.front().exit_code, __LINE__);
}

// The warnings about a usable file, and what was assumed for missing lines.
void log_remarks(const Configuration& configuration, Log& log) {
    for (const std::string& warning : configuration.warnings) {
        log.write(Severity::kWarning, "MAIN", warning);
    }
    if (const auto missing = config::missing_provider(configuration.cluster)) {
        log.write(Severity::kError, "MAIN", config::to_string(*missing));
    }
    if (const auto& cluster = configuration.cluster; !cluster.totem.assumption.empty()) {
        log.write(Severity::kNotice, "MAIN", cluster.file + ": " + cluster.totem.assumption);
    }
}

int start(const CommandLine& line, Log& log) {
    log.write(Severity::kNotice, "MAIN", "Corosync Cluster Engine 3.1.7 starting up");
    log.write(Severity::kInfo, "MAIN", "Quorate totemd " QUORATE_VERSION);
    auto configuration = load_configuration(source_of(line));
    if (!configuration) {
        if (!line.test) {
            to_syslog_too(log);
        }
        return refuse(log, configuration.error());
    }
    check_key_access(*configuration, line.key_path(),
                     line.test ? net::KeyAccess::kReport : net::KeyAccess::kRepair);
    // Until the log is configured, it writes to stderr only.
    if (line.test || !configuration->cluster.logging.target.to_stderr.value_or(true)) {
        log_remarks(*configuration, log);
    }
    if (line.test) {
        return test(line, *configuration, log);
    }
    Background background;
    if (!line.foreground) {
        auto entered = Background::enter();
        if (!entered) {
            to_syslog_too(log);
            return fail(log, {entered.error(), kExitFork}, __LINE__);
        }
        background = std::move(*entered);
    }
    std::string problem;
    log.configure(configuration->cluster.logging,
                  [&problem](const std::string& what) { problem = what; });
    if (!problem.empty()) {
        to_syslog_too(log);
        return fail(log, {"parse error in config: " + problem, kExitLogging}, __LINE__);
    }
    log_remarks(*configuration, log);
    // Above everything that is not real-time: the protocol shares a lock with the log's thread, for
    // moments, and must not wait for one that has lost its processor.
    process::Scheduling below_protocol = scheduling_of(configuration->cluster);
    below_protocol.below = 2;
    log.go_to_background([below_protocol] {
        process::become_helper("totemd-log");
        static_cast<void>(process::set_scheduling(below_protocol));
    });
    process::raise_descriptor_limit();
    const process::LockedMemory memory = process::lock_memory();
    log.write(memory.locked ? Severity::kInfo : Severity::kWarning, "MAIN", memory.text);
    const int status = run(line, std::move(*configuration), log, background);
    background.tell(status);
    return status;
}

int print_failover(const CommandLine& line) {
    const auto configuration = load_configuration(source_of(line));
    if (!configuration) {
        for (const std::string& error : configuration.error().lines) {
            std::fputs((error + '\n').c_str(), stderr);
        }
        return configuration.error().exit_code;
    }
    std::fputs(failover_forecast(*configuration, line.clients).c_str(), stdout);
    return 0;
}

}  // namespace

int run_main(int argc, char** argv) {
    process::open_closed_streams();
    const auto parsed = parse_command_line(argc, argv);
    if (const auto* exit = std::get_if<CommandLineExit>(&parsed)) {
        return exit->status;
    }
    const auto& line = std::get<CommandLine>(parsed);
    if (line.version) {
        std::fputs(version_text().c_str(), stdout);
        return 0;
    }
    if (line.failover) {
        return print_failover(line);
    }
    if (line.start_check) {
        return run_start_check(line);
    }
    if (!line.test && !host::lock_holder(line.pid_path())) {
        process::keep_fatal_errors(line.pid_path());
    }
    std::signal(SIGPIPE, SIG_IGN);
    Log log("corosync");
    const process::LastWords last_words(log);
    return start(line, log);
}

}  // namespace totem::daemon
