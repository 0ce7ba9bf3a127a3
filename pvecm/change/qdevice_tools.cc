// Also answers the quorum device's requests on a node (node_sessions.h).
#include "pvecm/change/qdevice_tools.h"

#include <algorithm>
#include <filesystem>
#include <sys/mman.h>
#include <unistd.h>

#include "pvecm/change/node_sessions.h"
#include "pvecm/config_change.h"
#include "pvecm/system/run_program.h"
#include "totem/core/text.h"
#include "totem/host/config_file.h"
#include "totem/host/durable_file.h"
#include "totem/process/child_process.h"

namespace pvecm {

namespace {

constexpr const char* kDeviceTool = "corosync-qdevice-net-certutil";

// The scripts are fixed; their data arrives on stdin. The result stands between two marks, because
// the arbiter's login scripts may print something too.
constexpr std::string_view kResultMark = "<pvecm-result>";
constexpr int kScriptHasFailed = 3;  // a login that is refused ends with 1 or 255
constexpr std::string_view kScriptHead = R"(set -e
db=/etc/corosync/qnetd/nssdb
fail() { echo "$1" >&2; exit 3; }
quiet() { out=$("$@" 2>&1 </dev/null) || fail "$out"; }
result() { printf '<pvecm-result>'; cat "$1"; printf '<pvecm-result>'; }
command -v corosync-qnetd-certutil >/dev/null || fail "install the package corosync-qnetd there"
)";
// A new database belongs to root, and Debian's qnetd reads its own through the group coroqnetd.
constexpr std::string_view kAuthorityScript = R"(
runs() { corosync-qnetd-tool -s >/dev/null 2>&1; }
is_for_root_alone() { [ $(stat -c %u:%g $db) = 0:0 ] && getent group coroqnetd >/dev/null; }
new=false
if [ ! -e $db/qnetd-cacert.crt ]; then
    (umask 022 && mkdir -p ${db%/*})
    quiet corosync-qnetd-certutil -i
    new=true
fi
if { $new || ! runs; } && is_for_root_alone; then
    chmod -R g-w $db
    chgrp -R coroqnetd $db
fi
if $new && [ -d /run/systemd/system ] && ! runs; then
    systemctl reset-failed corosync-qnetd 2>/dev/null || true
    quiet systemctl start corosync-qnetd
fi
runs || fail "corosync-qnetd is not running: start it there"
result $db/qnetd-cacert.crt
)";
constexpr std::string_view kSignScript = R"(
read -r name
request=$(mktemp)
trap 'rm -f "$request"' EXIT
cat >"$request"
rm -f "$db/cluster-$name.crt"
quiet corosync-qnetd-certutil -s -c "$request" -n "$name"
result "$db/cluster-$name.crt"
)";

Result<std::string> run_on_arbiter(const std::string& host, std::string_view script,
                                   const std::string& input) {
    const totem::net::FileDescriptor in(::memfd_create("in", MFD_CLOEXEC));
    const totem::net::FileDescriptor out(::memfd_create("out", MFD_CLOEXEC));
    if (!out.valid() || ::pwrite(in.get(), input.data(), input.size(), 0) != std::ssize(input)) {
        return std::unexpected<std::string>{"cannot create a temporary file"};
    }
    auto child = totem::process::ChildProcess::start(
        {"ssh", "-T", "-o", "ConnectTimeout=10", "-l", "root", "--", host,
         std::string{kScriptHead} + std::string{script}},
        {.in = in.get(),
         .out = out.get(),
         .new_session =
             dialog::controlling_terminal() == dialog::ControllingTerminal::kUnattended});
    if (!child) {
        return std::unexpected{child.error()};
    }
    if (const auto status = child->wait(std::chrono::minutes{5}); status != 0) {
        return std::unexpected{
            "preparing the qnetd server " + host +
            (status == kScriptHasFailed
                 ? " failed for the reason above"
                 : " over ssh failed. Without root's ssh there, add: -archive FILE")};
    }
    auto output = read_text(totem::text("/proc/self/fd/{}", out.get()));
    if (!output) {
        return output;
    }
    const std::size_t first = output->find(kResultMark);
    const std::size_t last = output->rfind(kResultMark);
    if (first == last) {
        return std::unexpected{"the qnetd server " + host +
                               " sent no certificate. Check that 'ssh root@" + host +
                               " echo ok' prints ok"};
    }
    return output->substr(0, last).substr(first + kResultMark.size());
}

// Runs the node's tool with `input` as its -c file, and returns the store's file `result`, if any.
Reply run_device_tool(std::vector<std::string> words, const std::string& input,
                      const std::string& result) {
    const std::string file = std::string{kDeviceDirectory} + "/pvecm-input";
    words.insert(words.begin(), kDeviceTool);
    if (!input.empty()) {
        totem::host::remove_file(file);
        if (const auto done = totem::host::create_file(file, 0600, input); !done) {
            return std::unexpected{done.error()};
        }
        words.insert(words.end(), {"-c", file});
    }
    auto data = run_to_end(words, kDeviceToolTimeout);
    totem::host::remove_file(file);
    if (data && !result.empty()) {
        data = read_text(std::string{kDeviceStore} + '/' + result);
    }
    return data ? Reply{Message{{"data", *data}}} : std::unexpected{data.error()};
}

Reply device_state() {
    if (!has_device_package()) {
        return std::unexpected<std::string>{"install the package corosync-qdevice there"};
    }
    return has_device_store() ? Message{{"store", "1"}} : Message{};
}

// By any of its addresses, also one that corosync.conf does not have.
bool is_this_machine(Host& host, const std::string& name) {
    const auto numeric = totem::config::IpAddress::parse(name);
    const auto interfaces = host.facts_for({}).interfaces;
    return std::ranges::any_of(
        numeric ? std::vector{*numeric} : host.look_up(name), [&](const auto& address) {
            return address.is_loopback() ||
                   std::ranges::contains(interfaces, address,
                                         &totem::config::HostInterface::address);
        });
}

// `qnetd` may be empty.
Reply inspect_device(Host& host, const std::string& qnetd) {
    Message state;
    if (!qnetd.empty() && is_this_machine(host, qnetd)) {
        state.set("qnetd", "1");
    }
    if (has_device_package()) {
        state.set("package", "1");
    }
    if (has_device_certificates()) {
        state.set("certificates", "1");
        state.set("authority", device_authority().value_or(""));
    }
    return state;
}

Result<void> stop_device(Context& context) {
    Daemons& daemons = context.daemons;
    // Without its package, the unit is unknown and there is nothing to disable.
    auto done = daemons.stop(Daemon::kQdevice);
    done = !done || !has_device_package() ? done : daemons.set_enabled(Daemon::kQdevice, false);
    if (!done || !daemons.is_running(Daemon::kRing)) {
        return done;
    }
    // The daemon exits when its device leaves the file, and systemd starts it again. It then
    // registers before it finds that there is no device, and leaves that registration behind.
    const auto ended = context.cluster.unregister_device();
    return ended ? Result<void>{} : std::unexpected{ended.error().text};
}

Reply remove_device(Context& context) {
    auto done = stop_device(context);
    std::error_code code;
    if (done &&
        std::filesystem::remove_all(kDeviceDirectory, code) == static_cast<std::uintmax_t>(-1)) {
        done = std::unexpected{std::string{"cannot remove "} + kDeviceDirectory + " - " +
                               code.message()};
    }
    // Without its certificates, the daemon does not vote again after a power cut.
    if (const auto synced =
            done ? totem::host::sync_directory_of(kDeviceDirectory) : Result<void, int>{};
        !synced) {
        done = std::unexpected{std::string{"cannot sync the removal of "} + kDeviceDirectory +
                               " - " + std::generic_category().message(synced.error())};
    }
    return reply_of(done);
}

Reply install_without_device(Context& context, const std::string& text) {
    const std::string path = context.config.path();
    const auto present = read_text(path);
    if (!present) {
        return std::unexpected{present.error()};
    }
    const auto problems = examine_successor(context, *present, text, path).problems;
    // As a mere edit, the file would lose against a node that returns and gets the device's vote.
    const auto saved = problems.empty() ? totem::host::save_config_copy(
                                              path, totem::host::committed_path(path), text)
                                        : std::unexpected{to_string(problems.front())};
    return reply_of(saved ? totem::host::replace_config_file(path, text, "pvecm") : saved);
}

}  // namespace

Result<std::string> qnetd_authority(const std::string& host) {
    return run_on_arbiter(host, kAuthorityScript, {});
}

Result<std::string> qnetd_sign(const std::string& host, const std::string& cluster_name,
                               const std::string& request) {
    return run_on_arbiter(host, kSignScript, cluster_name + '\n' + request);
}

bool has_device_package() {
    return static_cast<bool>(run_to_end({kDeviceTool, "-h"}, kDeviceToolTimeout));
}

Reply answer_qdevice_step(Context& context, const Message& request, Channel& /*caller*/) {
    const std::string step = request.text("step");
    const std::string data = request.text("data");
    if (step == "state") {
        return device_state();
    }
    if (step == "inspect") {
        return inspect_device(context.host, data);
    }
    if (step == "read-store") {
        return read_device_store();
    }
    if (step == "write-store") {
        return reply_of(write_device_store(request));
    }
    if (step == "stop") {
        return reply_of(stop_device(context));
    }
    if (step == "unlist") {
        return install_without_device(context, data);
    }
    if (step == "remove") {
        return remove_device(context);
    }
    if (step == "init" || step == "import") {
        return run_device_tool({step == "init" ? "-i" : "-m"}, data, {});
    }
    if (step == "request") {
        return run_device_tool({"-r", "-n", data}, {}, "qdevice-net-node.crq");
    }
    if (step == "export") {
        return run_device_tool({"-M"}, data, "qdevice-net-node.p12");
    }
    if (step != "start") {
        return std::unexpected{"unknown step '" + step + '\''};
    }
    const auto started = context.daemons.start(Daemon::kQdevice);
    return reply_of(started ? context.daemons.set_enabled(Daemon::kQdevice, true) : started);
}

}  // namespace pvecm
