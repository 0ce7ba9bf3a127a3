#include "totemctl/health/start_probe.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <thread>
#include <unistd.h>
#include <vector>

#include <systemd/sd-daemon.h>

#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totem/process/fatal_error.h"
#include "totem/process/probe.h"
#include "totemctl/health/cycle_probe.h"
#include "totemctl/health/load.h"
#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

namespace {

using ::health::DaemonFacts;
using ::health::Settings;
using totem::process::Probe;
using Words = std::vector<std::string>;

// The resolver asks its second name server after 5 s.
constexpr std::chrono::seconds kStartCheckTimeout{7};

Words words_of(const std::string& text) {
    std::istringstream stream(text);
    return {std::istream_iterator<std::string>(stream), std::istream_iterator<std::string>()};
}

// Under any of its names, and from any target.
bool is_enabled(const Sources& sources, const Words& names) {
    std::error_code error;
    for (std::filesystem::directory_iterator at(sources.units, error), end; at != end;
         at.increment(error)) {
        if (std::ranges::any_of(names, [&](const std::string& name) {
                return std::filesystem::is_symlink(at->path() / name, error);
            })) {
            return true;
        }
    }
    return false;
}

// ExecStart reads "{ path=/usr/sbin/cfsd ; argv[]=...".
void read_properties(const Sources& sources, Settings unit, DaemonFacts& daemon) {
    daemon.unit = unit["Id"];
    if (unit["LoadState"] != "loaded") {
        daemon.unit_state = unit["LoadState"];
    } else if (!is_enabled(sources, words_of(unit["Names"] + ' ' + unit["RequiredBy"] + ' ' +
                                             unit["WantedBy"]))) {
        daemon.unit_state = "disabled";
    }
    for (const std::string& word : words_of(unit["ExecStart"])) {
        const std::string path = word.substr(word.find('=') + 1);
        if (word.starts_with("path=/") && ::access(path.c_str(), X_OK) != 0) {
            daemon.objection = daemon.unit + " starts " + path + ", which cannot be run\n";
        }
    }
    std::int64_t started_us = 0;
    std::istringstream(unit["NRestarts"]) >> daemon.restarts;
    std::istringstream(unit["ExecMainStartTimestampMonotonic"]) >> started_us;
    daemon.never_started = started_us == 0;
    daemon.started_ago = ::health::to_millis(std::chrono::steady_clock::now().time_since_epoch() -
                                             std::chrono::microseconds(started_us));
    // The records tell more about a signal.
    if (const std::string& result = unit["Result"];
        !result.empty() && result != "success" && result != "signal") {
        daemon.fatal_error = daemon.unit + " failed with result '" + result + "'";
    }
}

DaemonFacts probe_unit(const Sources& sources, const std::string& program) {
    DaemonFacts daemon{program, program + ".service"};
    if (sd_booted() > 0) {
        const std::string properties =
            "Id,Names,LoadState,RequiredBy,WantedBy,ExecStart,Result,NRestarts,"
            "ExecMainStartTimestampMonotonic";
        const auto shown = Probe(Words{"systemctl", "show", "-p", properties, daemon.unit})
                               .wait(under_load(kProbeTimeout));
        daemon.check_hung = !shown || shown->status != 0;
        if (!daemon.check_hung) {
            read_properties(sources, parse_settings(shown->output), daemon);
        }
    }
    std::error_code error;
    if (std::filesystem::read_symlink(sources.units + '/' + daemon.unit, error) == "/dev/null") {
        daemon.unit_state = "masked";
    }
    return daemon;
}

// Returns what a check that passes has printed.
std::string run_start_check(const std::string& options, DaemonFacts& daemon) {
    const auto outcome = Probe(words_of(daemon.program + " --start-check " + options))
                             .wait(under_load(kStartCheckTimeout));
    if (!outcome) {
        daemon.check_hung = true;
        return {};
    }
    if (outcome->status == 0) {
        return outcome->output;
    }
    daemon.objection += outcome->output.empty()
                            ? totem::text("its check ends with status {}", outcome->status)
                            : outcome->output.substr(0, outcome->output.find("\nusage:"));
    return {};
}

void read_fatal_error(const std::string& pid_path, DaemonFacts& daemon) {
    const std::string path = totem::process::fatal_error_path(pid_path);
    if (std::string text = text_or_empty(path); !text.empty()) {
        daemon.fatal_error = std::move(text);
        daemon.failed_at =
            std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1) -
            age_of(path);
    }
}

// As totemd.service passes them.
std::string ring_options() {
    std::string options =
        parse_settings(text_or_empty("/etc/default/corosync"))["COROSYNC_OPTIONS"];
    std::erase_if(options, [](char c) { return c == '"' || c == '\''; });
    return options;
}

// Empty if totemd could not start with that file.
Settings settings_of_file(const std::string& path) {
    DaemonFacts trial{"totemd"};
    return parse_settings(run_start_check(ring_options() + " -c " + path, trial));
}

}  // namespace

Settings parse_settings(const std::string& text) {
    Settings settings;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        if (const std::size_t equals = line.find('='); equals != std::string::npos) {
            settings[line.substr(0, equals)] = line.substr(equals + 1);
        }
    }
    return settings;
}

// Its timers wake a working daemon at least twice a second.
bool ring_process_runs() {
    const auto pid = totem::host::lock_holder("/run/corosync.pid");
    const std::string path = totem::text("/proc/{}/status", pid.value_or(0));
    const auto switches = [](const std::string& status) {
        return status.substr(std::min(status.find("voluntary_ctxt_switches"), status.size()));
    };
    const std::string before = text_or_empty(path);
    std::this_thread::sleep_for(std::chrono::milliseconds(before.empty() ? 0 : 600));
    const std::string after = text_or_empty(path);
    return after.contains("State:\tR") || switches(before) != switches(after);
}

void probe_starts(const Sources& sources, ::health::Facts& facts) {
    ::health::HostFacts& host = facts.host;
    const bool may_be_corosync = facts.ring == ::health::Presence::kRunning && !facts.recording;
    if (facts.config.exists && !may_be_corosync) {
        DaemonFacts& ring = host.daemons.emplace_back(probe_unit(sources, "totemd"));
        host.next = parse_settings(run_start_check(ring_options(), ring));
        if (!facts.missing().empty() && !ring.check_hung &&
            (host.running != host.joined || host.running != host.next)) {
            host.backup = settings_of_file(facts.config.backup_path);
        }
        read_fatal_error("/run/corosync.pid", ring);
    }
    if (!facts.replicas.empty()) {
        DaemonFacts& files = host.daemons.emplace_back(probe_unit(sources, "cfsd"));
        run_start_check("", files);
        read_fatal_error("/run/cfsd.pid", files);
    }
    if (facts.votes.device != 0) {
        host.daemons.push_back(probe_unit(sources, "corosync-qdevice"));
    }
    if (sd_booted() > 0) {
        host.name_at_boot = host.stored_name;
        if (const auto cycle = probe_ordering_cycle()) {
            host.cycle = *cycle;
        } else if (!host.daemons.empty()) {
            host.daemons.front().check_hung = true;
        }
    }
}

}  // namespace totemctl::health
