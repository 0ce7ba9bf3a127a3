#include "pvecm/report/node_report.h"

#include <cstddef>
#include <filesystem>
#include <future>
#include <string>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

#include <systemd/sd-daemon.h>

#include "pvecm/printable_lines.h"
#include "pvecm/report/redaction.h"
#include "pvecm/system/run_program.h"
#include "totem/config/load.h"
#include "totem/core/text.h"
#include "totem/process/read_file.h"

namespace pvecm::report {

namespace {

// Longer than pvecm waits for a daemon, so that its own error arrives.
constexpr std::chrono::seconds kCommandTimeout{25};
// All files together must fit into one message (kFrameBytesMax).
constexpr std::size_t kLogBytesMax = std::size_t{512} << 10U;
constexpr std::size_t kOtherBytesMax = std::size_t{128} << 10U;
constexpr const char* kLogLines = "4000";

struct Source {
    std::string file;
    std::vector<std::string> command;
};

// Without systemd, pvecm starts the daemons with a log file each.
Source log_source(const std::string& program, const std::string& other_unit) {
    const std::string file = program + ".log";
    if (sd_booted() <= 0) {
        return {file, {"tail", "-n", kLogLines, "/var/log/corosync/" + file}};
    }
    return {file,
            {"journalctl", "--no-pager", "-o", "short-iso-precise", "-n", kLogLines, "-u", program,
             "-u", other_unit}};
}

std::string state_directory(const Context& context) {
    const auto text = totem::process::read_file(context.config.path());
    const auto file = totem::config::parse(text ? *text : "", "corosync.conf").draft;
    const auto* key = file ? file->find("system.state_dir") : nullptr;
    return key != nullptr ? key->text : context.var_lib + "/corosync";
}

// Even files are read by a command, since reading /etc/pve hangs if cfsd does.
std::vector<Source> sources(const Context& context) {
    std::error_code ignored;
    const std::string pvecm = std::filesystem::read_symlink("/proc/self/exe", ignored);
    const std::filesystem::path shared = context.shared_config_path;
    return {
        {"corosync.conf", {"cat", context.config.path()}},
        {"shared-corosync.conf", {"cat", shared}},
        {"files-status.json", {"cat", shared.parent_path() / ".status"}},
        {"status.txt", {pvecm, "status"}},
        {"health.txt", {pvecm, "health"}},
        {"explain.txt", {pvecm, "explain", "-last", "100"}},
        {"explain.json", {pvecm, "explain", "-json"}},
        {"paths.txt", {pvecm, "status", "-watch", "-count", "1"}},
        {"metrics.txt", {pvecm, "metrics"}},
        {"records.log", {"cat", state_directory(context) + "/totemd_records"}},
        {"system.txt",
         {"sh", "-c",
          "set -x; date -Ins; uname -a; uptime; ip address; ip route; "
          "df -h /var/lib/corosync /var/lib/pve-cluster"}},
        log_source("totemd", "corosync"),
        log_source("cfsd", "pve-cluster"),
        log_source("corosync-qdevice", "corosync-qdevice"),
    };
}

// A log keeps its end, and anything else its start.
std::string shortened(const std::string& file, std::string text) {
    if (file.ends_with(".log") && text.size() > kLogBytesMax) {
        return "[shortened]\n" + text.substr(text.size() - kLogBytesMax);
    }
    if (!file.ends_with(".log") && text.size() > kOtherBytesMax) {
        return text.substr(0, kOtherBytesMax) + "\n[shortened]\n";
    }
    return text;
}

// pvecm's exit status tells the state of the cluster, so output counts whatever the status is.
std::string output_of(const std::vector<std::string>& command) {
    auto ended = run_for_output(command, kCommandTimeout);
    if (!ended) {
        return ended.error() + '\n';
    }
    return ended->status
               ? std::move(ended->output)
               : totem::text("{}[no result within {} s]\n", ended->output, kCommandTimeout.count());
}

}  // namespace

Reply answer_report(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    std::vector<std::pair<std::string, std::future<std::string>>> running;
    for (const Source& source : sources(context)) {
        // Deferred only if the host has no thread to give.
        running.emplace_back(source.file, std::async(std::launch::async | std::launch::deferred,
                                                     output_of, source.command));
    }
    Message::Fields files{{"release.txt", "Quorate " QUORATE_RELEASE "\n"}};
    for (auto& [file, output] : running) {
        files.emplace(file, output.get());
    }
    remove_secrets(files);
    Message reply;
    for (auto& [file, text] : files) {
        const bool is_read_at_a_terminal = file.ends_with(".txt") || file.ends_with(".log");
        reply.set(file, shortened(file, is_read_at_a_terminal ? printable_lines(text) : text));
    }
    return reply;
}

}  // namespace pvecm::report
