// `pvecm preflight PEER...`: tests whether the networks between machines can carry a cluster.
#include <algorithm>
#include <ostream>
#include <unistd.h>
#include <utility>

#include "pvecm/commands/all.h"
#include "pvecm/preflight/networks.h"
#include "pvecm/preflight/session.h"
#include "pvecm/preflight/verdict.h"
#include "totem/config/examine.h"
#include "totem/core/text.h"
#include "totem/host/history.h"
#include "totem/process/read_file.h"

namespace pvecm {

namespace preflight {
namespace {

constexpr std::size_t kPeersMax = 64;
constexpr unsigned kLongSeconds = 600;
constexpr std::uint32_t kMtuMin = 576;
constexpr std::uint32_t kMtuMax = 65000;

// Empty if this machine has no corosync.conf, or one that totemd would refuse.
totem::config::Verdict own_cluster(Context& context) {
    const std::string path = context.config.path();
    const auto text = totem::process::read_file(path);
    if (!text) {
        return {};
    }
    auto loaded = totem::host::parse_on_host(*text, path, {});
    const auto facts =
        loaded.config ? context.host.facts_for(*loaded.config) : totem::config::HostFacts{};
    auto verdict = totem::config::examine(std::move(loaded), facts, {});
    if (!verdict.resolved) {
        context.err << path << " is ignored, because 'totemd -t' finds problems in it\n";
    }
    return verdict;
}

// knet finds each link's MTU and fragments to it, unless knet_mtu fixes one.
std::uint32_t needed_mtu(const totem::config::TotemConfig& totem) {
    if (totem.transport != totem::config::Transport::kKnet) {
        return totem.netmtu;
    }
    return std::clamp(totem.knet.mtu, kMtuMin, kMtuMax);
}

Result<Survey> plan_survey(Context& context, const Values& values,
                           const std::vector<Machine>& machines) {
    const totem::config::Verdict cluster = own_cluster(context);
    Networks networks = shared_networks(machines);
    if (const std::string* subnets = values.find("network")) {
        networks = named_networks(machines, *subnets);
    } else if (cluster.resolved) {
        networks = cluster_networks(machines, *cluster.resolved);
        if (networks && networks->size() < cluster.resolved->links.size()) {
            context.err << "Only the links that the witness is on are tested. To test the others, "
                           "repeat this without it.\n";
        }
    }
    if (!networks) {
        return std::unexpected{networks.error()};
    }
    Survey survey;
    survey.networks = std::move(*networks);
    for (Network& network : survey.networks) {
        network.port = static_cast<std::uint16_t>(values.number("port", network.port));
    }
    for (const Machine& machine : machines) {
        survey.machines.push_back(machine.name);
    }
    if (cluster.config) {
        survey.needed_mtu = needed_mtu(cluster.config->totem);
        survey.needs_multicast = cluster.config->totem.transport == totem::config::Transport::kUdp;
    }
    survey.needed_mtu = values.number("mtu", static_cast<std::uint32_t>(survey.needed_mtu));
    // Where any MTU will do, the usual one is still tried, so that the report shows what arrives.
    survey.mtu = survey.needed_mtu == kMtuMin ? survey.mtu : survey.needed_mtu;
    if (const std::string* transport = values.find("transport")) {
        survey.needs_multicast = *transport == "udp";
    }
    return survey;
}

void draw_progress(std::ostream& err, double done) {
    constexpr std::size_t kWidth = 40;
    const auto filled = static_cast<std::size_t>(done * kWidth);
    err << "\rTesting [" << std::string(filled, '#') << std::string(kWidth - filled, '-') << "] "
        << static_cast<int>(done * 100) << " %" << std::flush;
}

Result<Survey> take_survey(Context& context, const Values& values) {
    if (values.rest().size() > kPeersMax) {
        return std::unexpected{totem::text("at most {} peers can be tested", kPeersMax)};
    }
    Session session;
    if (const auto done = session.connect(context, values.rest()); !done) {
        return std::unexpected{done.error()};
    }
    auto survey = plan_survey(context, values, session.machines());
    if (!survey) {
        return survey;
    }
    Session::Run run;
    if (!context.host.draw_random(std::as_writable_bytes(std::span(&run.token, 1)))) {
        return std::unexpected<std::string>{"the kernel gives no random numbers"};
    }
    run.long_seconds = values.number("seconds", values.flag("long") ? kLongSeconds : 0);
    survey->needs_multicast = survey->needs_multicast || run.long_seconds != 0;
    const bool terminal = ::isatty(STDERR_FILENO) == 1;
    run.progress = [&](double done) {
        if (terminal) {
            draw_progress(context.err, done);
        }
    };
    const auto done = session.measure(*survey, run);
    context.err << (terminal ? "\r\033[K" : "") << std::flush;
    return done ? std::move(survey) : std::unexpected{done.error()};
}

int run_preflight(Context& context, const Values& values) {
    const auto survey = take_survey(context, values);
    if (!survey) {
        context.err << survey.error() << '\n';
        return kFailed;
    }
    context.out << (values.flag("json") ? report_json(*survey) : report_text(*survey));
    return passed(problems_of(*survey)) ? kDone : kRefused;
}

}  // namespace
}  // namespace preflight

Command preflight_command() {
    return {
        "preflight",
        "Test the networks between this machine and its peers.",
        {.arguments = {{"peer", Format::kAddress, "A machine that ssh reaches as root."}},
         .options = {{"json", Format::kFlag, "Print the result as JSON."},
                     {"long", Format::kFlag, "Add a ten-minute multicast test, for IGMP snooping."},
                     {"mtu", Format::kInteger,
                      "The MTU that the network must carry. The default is netmtu, or else 1500.",
                      576, 65000},
                     {"network", Format::kText, "Subnets to test, separated by commas."},
                     {"port", Format::kInteger,
                      "The UDP port to test. The default is mcastport, or else 5405.", 2, 65000},
                     {"seconds", Format::kInteger, "Run the test of -long for this many seconds.",
                      2, 86400},
                     {.name = "transport",
                      .format = Format::kWord,
                      .description = "With udp, missing multicast fails the test.",
                      .words = "udpu|udp|knet"}},
         .last_repeats = true},
        preflight::run_preflight};
}

}  // namespace pvecm
