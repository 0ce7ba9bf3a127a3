// totemctl explain, health, metrics and notify: pvecm's commands, for hosts that have only the ring
// daemon.
#include <array>
#include <filesystem>
#include <iostream>
#include <unistd.h>

#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totem/net/packet_seal.h"
#include "totemctl/engine/map_keys.h"
#include "totemctl/engine/quorum_doors.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/metrics.h"
#include "totemctl/health/verdicts.h"
#include "totemctl/notify/commands.h"
#include "totemctl/notify/service.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

// As in pvecm, so that a mistake is not taken for a state of the cluster.
constexpr int kMisused = 255;

totem::Result<View, health::RingError> look_at_ring() {
    QuorumDoors doors;
    if (const auto opened = doors.open(); !opened) {
        return std::unexpected{health::RingError{opened.error().text}};
    }
    auto view = doors.look();
    if (!view) {
        return std::unexpected{health::RingError{view.error().text}};
    }
    return std::move(*view);
}

health::Sources host_sources() {
    std::error_code error;
    const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
    return {.look = look_at_ring,
            .keys =
                [](const std::string& prefix) {
                    auto keys = read_keys(prefix);
                    return keys ? std::move(*keys) : MapKeys{};
                },
            .ring_runs = [] { return totem::host::lock_holder("/run/corosync.pid").has_value(); },
            .whole_stack = std::filesystem::exists(self.parent_path() / "cfsd", error),
            .seal_bytes = totem::net::kSealBytes};
}

health::Snapshot take_snapshot(bool ask_members = true) {
    return health::SnapshotSource(host_sources(), {.ask_members = ask_members}).take();
}

int misused(const std::string& text) {
    std::cerr << text << '\n';
    return kMisused;
}

struct HealthOptions {
    std::optional<std::string> last;
    std::optional<std::string> without;
    std::optional<std::string> output;
    bool start_check = false;
    std::optional<int> exit_status;  // set: there is nothing more to do
};

HealthOptions read_options(Arguments& arguments, std::vector<option> longs, const char* usage) {
    longs.push_back({"help", no_argument, nullptr, 'h'});
    longs.push_back({});
    HealthOptions options;
    const std::string help = "usage: " + arguments.name() + usage;
    for (int found = 0; (found = arguments.next("h", longs.data())) != -1;) {
        if (found == 'h') {
            std::cout << help << '\n';
            options.exit_status = kDone;
            return options;
        }
        if (found == '?') {
            options.exit_status = misused(help);
            return options;
        }
        if (found == 'w' && options.without) {
            options.exit_status = misused("--without may be given only once");
            return options;
        }
        options.start_check = options.start_check || found == 's';
        options.last = found == 'l' ? Arguments::value() : options.last;
        options.without = found == 'w' ? Arguments::value() : options.without;
        options.output = found == 'o' ? Arguments::value() : options.output;
    }
    if (!arguments.rest().empty()) {
        options.exit_status = misused(help);
    } else if (::geteuid() != 0) {
        options.exit_status = misused("please run as root");
    }
    return options;
}

}  // namespace

int run_explain(Arguments& arguments) {
    const HealthOptions options =
        read_options(arguments,
                     {{"json", no_argument, nullptr, kJson},
                      {"last", required_argument, nullptr, 'l'},
                      {"start-check", no_argument, nullptr, 's'},
                      {"without", required_argument, nullptr, 'w'}},
                     " [--json] [--last COUNT] [--without NODE] [--start-check]");
    if (options.exit_status) {
        return *options.exit_status;
    }
    const auto count = number(options.last.value_or("10"), 0, UINT32_MAX);
    if (!count) {
        return misused("--last '" + options.last.value_or("") + "': must be a number from 0 on");
    }
    const health::Snapshot snapshot = take_snapshot(!options.start_check);
    if (options.start_check) {
        const health::Verdict verdict = start_verdict(snapshot);
        std::cout << verdict.text;
        return verdict.exit_status;
    }
    if (options.without) {
        const auto verdict = reboot_verdict(snapshot, *options.without, arguments.json());
        if (!verdict) {
            return misused(verdict.error());
        }
        std::cout << verdict->text;
        std::cerr << verdict->note;
        return verdict->exit_status;
    }
    std::cout << (arguments.json() ? explanation_json(snapshot, *count)
                                   : explanation_text(snapshot, *count));
    return snapshot.exit_status();
}

int run_health(Arguments& arguments) {
    const HealthOptions options =
        read_options(arguments, {{"json", no_argument, nullptr, kJson}}, " [--json]");
    if (options.exit_status) {
        return *options.exit_status;
    }
    const health::Verdict verdict = health_verdict(take_snapshot(), arguments.json());
    std::cout << verdict.text;
    return verdict.exit_status;
}

int run_metrics(Arguments& arguments) {
    const HealthOptions options =
        read_options(arguments, {{"output", required_argument, nullptr, 'o'}}, " [--output FILE]");
    if (options.exit_status) {
        return *options.exit_status;
    }
    const std::string text = metrics_text(take_snapshot());
    if (!options.output) {
        std::cout << text;
    } else if (const auto written = health::replace_metrics_file(*options.output, text); !written) {
        return misused(written.error());
    }
    return kDone;
}

int run_notify(Arguments& arguments) {
    const std::string help = "usage: " + arguments.name() + " on|off|status|test|run";
    const std::array<option, 2> longs{{{"help", no_argument, nullptr, 'h'}}};
    const int found = arguments.next("h", longs.data());
    if (found == 'h') {
        std::cout << help << '\n';
        return kDone;
    }
    const std::string verb = found == -1 ? totem::joined(arguments.rest(), " ") : "";
    if (verb != "on" && verb != "off" && verb != "status" && verb != "test" && verb != "run") {
        return misused(help);
    }
    if (::geteuid() != 0) {
        return misused("please run as root");
    }
    if (verb == "run") {
        notify::run_service(host_sources());
    }
    if (verb == "status") {
        return notify::show_status() ? kDone : kMisused;
    }
    const auto switch_it = verb == "on" ? notify::turn_on : notify::turn_off;
    return (verb == "test" ? notify::send_test() : switch_it()) ? kDone : kMisused;
}

}  // namespace totemctl
