// cfsd: the replicated configuration filesystem. Reads the command line, becomes a daemon, and
// hands over to Daemon.
#include <csignal>
#include <cstdio>
#include <iostream>
#include <pthread.h>
#include <sys/stat.h>
#include <utility>

#include "cfs/daemon/asides.h"
#include "cfs/daemon/control/start_check.h"
#include "cfs/daemon/daemon.h"
#include "cfs/daemon/exit_codes.h"
#include "cfs/daemon/pmxcfs/takeover.h"
#include "cfs/daemon/precedence.h"
#include "totem/host/boot.h"
#include "totem/net/seal_key.h"
#include "totem/process/fatal_error.h"
#include "totem/process/last_words.h"
#include "totem/process/process.h"

namespace cfs {
namespace {

using totem::process::Background;
using totem::process::Severity;

int serve(const CommandLine& line, totem::process::Log& log, Background& background) {
    Daemon daemon(line, log);
    if (const auto opened = daemon.open(); !opened) {
        log.write(Severity::kError, "MAIN", opened.error().text);
        return opened.error().exit_code;
    }
    if (background.entered()) {
        log.detach_stderr();
        background.tell(0);
    }
    const int status = daemon.run();
    log.write(Severity::kNotice, "MAIN", status == 0 ? "ends" : "ends after a failure");
    return status;
}

int start(const CommandLine& line, totem::process::Log& log) {
    Background background;
    if (!line.foreground) {
        auto entered = Background::enter();
        if (!entered) {
            log.write(Severity::kError, "MAIN", entered.error());
            return kExitStart;
        }
        background = std::move(*entered);
    }
    constexpr mode_t kUmask = 027;
    ::umask(kUmask);
    const std::string refused = take_precedence();
    log.go_to_background([] {
        ::pthread_setname_np(::pthread_self(), "cfsd-log");
        sigset_t all{};
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // signals are for the main thread
    });
    log.write(Severity::kNotice, "MAIN", "Quorate cfsd " QUORATE_VERSION " starts");
    if (!refused.empty()) {
        log.write(Severity::kWarning, "MAIN", refused);
    }
    const int status = serve(line, log, background);
    if (status != 0) {
        totem::process::leave_fatal_errors();
    }
    log.flush();
    background.tell(status);
    return status;
}

int run(int argc, char** argv) {
    totem::process::open_closed_streams();
    totem::net::start_sodium();
    const auto parsed = parse_command_line(argc, argv);
    if (const auto* exit = std::get_if<CommandLineExit>(&parsed)) {
        return exit->status;
    }
    const auto& line = std::get<CommandLine>(parsed);
    if (line.version) {
        std::puts("Quorate cfsd " QUORATE_VERSION);
        return 0;
    }
    if (line.start_check) {
        return run_start_check(line, std::cout);
    }
    if (line.store_backlog || line.about_asides() || !line.export_pmxcfs.empty()) {
        if (const int status = run_store_backlog(line, std::cerr);
            status != 0 || line.store_backlog) {
            return status;
        }
    }
    if (line.about_asides()) {
        return run_asides(line, std::cout, std::cerr);
    }
    if (line.accept_older) {
        return run_accept_older(line, std::cout, std::cerr);
    }
    if (line.about_pmxcfs()) {
        return run_pmxcfs_option(line, std::cout, std::cerr);
    }
    if (!totem::host::lock_holder(line.pid_path())) {
        totem::process::keep_fatal_errors(line.pid_path());
    }
    std::signal(SIGPIPE, SIG_IGN);
    totem::process::Log log("cfsd");
    const totem::process::LastWords last_words(log);
    return start(line, log);
}

}  // namespace
}  // namespace cfs

// NOLINTNEXTLINE(bugprone-exception-escape): LastWords tells what ended the program
int main(int argc, char** argv) { return cfs::run(argc, argv); }
