#include "sim/arguments.h"

#include <limits>

#include "sim/ask/quantity_options.h"
#include "sim/experiment/story.h"
#include "sim/model/timers.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/units.h"
#include "totem/core/number_option.h"

namespace sim {

namespace {

using ask::add_quantities;
using ask::add_quantity;
using ask::kRunsMax;
using ask::parse_loss;
using ask::parse_positive_time;
using ask::parse_round_trip;
using ask::parse_yes_or_no;
using totem::add_number;

void add_output_options(CLI::App& command, Arguments& arguments) {
    command.add_flag("--json", arguments.json, "print JSON instead of the summary");
    command.add_option("--report", arguments.report, "also write a page with charts")
        ->type_name("FILE.html");
    add_number(command, "--jobs", arguments.request.jobs, "runs at a time; default: all processors")
        ->check(CLI::Range(1U, 1024U).description(""))
        ->type_name("N");
}

void add_follow_option(CLI::App& command, ask::Setup& setup, const std::string& otherwise) {
    add_quantity(command, "--files-follow-quorum yes|no", setup.files_follow_quorum,
                 parse_yes_or_no,
                 "yes as under Proxmox VE; it affects writes and HA; " + otherwise);
}

void add_ha_options(CLI::App& command, ask::Setup& setup) {
    add_follow_option(command, setup, "the answer names the default");
    add_quantity(command, "--watchdog 60s", setup.watchdog, parse_positive_time,
                 "HA resets a node that cannot write for so long; default 60s");
    command.add_flag("--compare", setup.compare, "also play it on a model of corosync and pmxcfs");
}

// What partition, latency and plan share. `nodes` is the command's own --nodes.
void add_cluster_options(CLI::App& command, Arguments& arguments, CLI::Option* nodes) {
    ask::Setup& setup = arguments.setup;
    nodes->check(CLI::Range(2U, kExperimentNodesMax).description(""));
    command.add_option("--config", setup.config, "the cluster's corosync.conf, instead of --nodes")
        ->type_name("FILE")
        ->excludes(nodes);
    add_number(command, "--networks", setup.networks, "networks between the nodes; default 1")
        ->check(CLI::Range(1U, kNetworksMax).description(""))
        ->type_name("N")
        ->excludes("--config");
    command.add_flag("--device", setup.device, "add a quorum device, as pvecm qdevice setup does");
    command
        .add_option("--sites", setup.sites,
                    "a number, or east=1,2,3/west=4,5; the link options then apply between sites")
        ->type_name("SITES");
    add_quantity(command, "--bandwidth 100Mbit", setup.link.bandwidth, parse_bandwidth,
                 "shared by the links, each way; interfaces have 1Gbit");
    add_quantity(command, "--token-coefficient 650ms", setup.token_coefficient, parse_duration,
                 "try this totem.token_coefficient");
    add_quantity(command, "--consensus 5s", setup.consensus, parse_positive_time,
                 "try this totem.consensus");
    add_quantity(command, "--fast-exclusion yes|no", setup.fast_exclusion, parse_yes_or_no,
                 "try this totem.fast_exclusion; the last two options make no the default");
    add_quantity(command, "--disk 1ms", setup.hardware.disk, parse_duration,
                 "time of one disk sync; default 1ms");
    add_quantity(command, "--messages 10/s", setup.workload.messages_per_second, parse_rate,
                 "messages of the whole cluster; default 10/s");
    add_quantity(command, "--writes 2/s", setup.workload.writes_per_second, parse_rate,
                 "file writes of the whole cluster; default 2/s");
    add_number(command, "--seed", setup.seed, "decides losses, jitter and moments; default 1")
        ->check(
            CLI::Range(std::int64_t{0}, std::numeric_limits<std::int64_t>::max()).description(""))
        ->type_name("N");
    add_ha_options(command, setup);
    add_output_options(command, arguments);
}

// For the commands that have one cluster on one set of links.
void add_one_cluster_options(CLI::App& command, Arguments& arguments) {
    ask::Setup& setup = arguments.setup;
    CLI::Option* nodes = add_number(command, "--nodes", setup.nodes,
                                    "2 to 128 nodes with corosync's default timeouts")
                             ->type_name("N");
    CLI::Option* latency = add_quantity(command, "--latency 8ms", setup.link.latency,
                                        parse_positive_time, "of a link, one way; default 100us");
    add_quantity(command, "--round-trip 16ms", setup.link.latency, parse_round_trip,
                 "the same as ping shows it")
        ->excludes(latency);
    add_quantity(command, "--loss 0.5%", setup.link.loss_ppm, parse_loss,
                 "of a link, in each direction");
    add_quantity(command, "--jitter 1ms", setup.link.jitter, parse_duration,
                 "mean of a random delay on top of the latency");
    add_quantity(command, "--token 3s", setup.token, parse_positive_time, "try this totem.token");
    CLI::Option* preflight =
        command
            .add_option("--preflight", setup.preflight,
                        "links as pvecm preflight --json measured them; - is standard input")
            ->type_name("FILE");
    add_cluster_options(command, arguments, nodes);
    preflight->excludes(nodes, "--networks", "--latency", "--round-trip", "--loss");
}

// The help would otherwise list each option's type, its range and all others that it excludes.
void finish_help(CLI::App& command, const std::string& example) {
    for (CLI::Option* option : command.get_options()) {
        const std::string type = option->get_type_name();
        const std::string form = type.substr(0, type.find(':'));
        option->option_text(option->get_expected() == 0 ? " " : form.ends_with("INT") ? "N" : form);
    }
    command.footer("Example:\n  totem-sim " + command.get_name() + ' ' + example);
}

void add_partition(CLI::App& app, Arguments& arguments) {
    CLI::App& command = *app.add_subcommand(
        "partition", "Split the network: who keeps quorum, and how long files cannot be written");
    ask::PartitionQuestion& question = arguments.partition;
    command
        .add_option("--split", question.split,
                    "the sides, by id, name, site or device; default: the sites")
        ->type_name("1,2/3,4,5");
    add_quantity(command, "--for 30s", question.lasts, parse_positive_time,
                 "length of the cut; default 30s, or what the timeouts need");
    add_quantity(command, "--after 30s", question.after, parse_positive_time,
                 "time before the cut; default 30s");
    add_number(command, "--seeds", question.seeds,
               "runs for the range of the heal; default 7, or 1 above 16 nodes")
        ->check(CLI::Range(1U, 1000U).description(""))
        ->type_name("N");
    command.add_flag("--all", arguments.all, "try every split and every single failure")
        ->excludes("--split", "--for", "--after", "--seeds");
    add_one_cluster_options(command, arguments);
    command.get_option("--all")->excludes("--compare", "--watchdog");
    finish_help(command, "--config corosync.conf --split 1,2/3,4,5 --for 30s");
}

void add_latency(CLI::App& app, Arguments& arguments) {
    CLI::App& command = *app.add_subcommand(
        "latency", "Sweep latency, loss and cluster size: speed, false failures and failover");
    ask::LatencyQuestion& question = arguments.latency;
    CLI::Option* nodes = add_number(command, "--nodes", question.sizes,
                                    "cluster sizes; default 3,5,8, or 2,4,8 with --device")
                             ->delimiter(',')
                             ->type_name("3,5,8");
    CLI::Option* latency =
        add_quantities(command, "--latency 1ms,8ms", question.latencies, parse_positive_time,
                       "one way; default 100us,2.5ms,10ms,50ms. 1ms is always added");
    add_quantities(command, "--round-trip 2ms,16ms", question.latencies, parse_round_trip,
                   "the same as ping shows it")
        ->excludes(latency);
    add_quantities(command, "--loss 0%,1%", question.losses_ppm, parse_loss,
                   "in each direction; default 0%,1%");
    add_quantities(command, "--jitter 0ms,2ms", question.jitters, parse_duration,
                   "means of a random delay on top of the latency");
    add_quantities(command, "--token 1s,3s", question.tokens, parse_positive_time,
                   "try these values of totem.token");
    add_quantity(command, "--for 30s", question.steady, parse_positive_time,
                 "time under load for each row; default 30s");
    add_cluster_options(command, arguments, nodes);
    finish_help(command, "--nodes 3,5 --round-trip 10ms,40ms --loss 0%,0.5%");
}

void add_plan(CLI::App& app, Arguments& arguments) {
    CLI::App& command = *app.add_subcommand(
        "plan", "Recommend timeouts for measured links, and check failover against a watchdog");
    add_quantity(command, "--pause 2s", arguments.plan.pause, parse_positive_time,
                 "stall of a host that must not break the ring; default 2s");
    add_one_cluster_options(command, arguments);
    finish_help(command, "--config corosync.conf --preflight links.json");
}

void add_twins(CLI::App& app, Arguments& arguments) {
    CLI::App& command = *app.add_subcommand(
        "twins", "Play generated troubles on Quorate and on a model of corosync and pmxcfs");
    ask::TwinsQuestion& question = arguments.twins;
    const auto number = [&](const char* name, auto& target, const char* help, CLI::Range range) {
        add_number(command, name, target, help)->check(range.description(""))->type_name("N");
    };
    number("--seed", question.seed, "of the first story; default 1",
           {std::int64_t{0}, std::int64_t{1} << 62U});
    number("--seeds", question.seeds, "how many stories; default 20", {std::size_t{1}, kRunsMax});
    number("--nodes", question.nodes, "2 to 8; by default each seed draws it",
           {2U, kStoryNodesMax});
    command.add_option("--out", question.out, "shrink each failed story to a scenario file there")
        ->type_name("DIRECTORY");
    add_follow_option(command, arguments.setup, "default yes");
    add_output_options(command, arguments);
    command.add_flag("--print", arguments.print, "only print the first story, as a scenario file")
        ->excludes("--seeds", "--out", "--json", "--report");
    finish_help(command, "--seeds 100 --out .");
}

constexpr const char* kForDevelopers = "For developers";

void add_run_options(CLI::App& command, Request& request, std::string& layer) {
    add_number(command, "--nodes", request.nodes, "nodes of the cluster, 1 to 128")
        ->check(CLI::Range(1U, kNodesMax));
    add_number(command, "--networks", request.networks, "networks between the nodes, 1 to 8")
        ->check(CLI::Range(1U, kNetworksMax));
    command
        .add_option_function<std::string>(
            "--transport",
            [&request](const std::string& name) { request.transport = transport_named(name); },
            "by default each seed draws one")
        ->check(CLI::IsMember({"udp", "udpu", "knet"}))
        ->type_name("udp|udpu|knet");
    add_number(command, "--seed", request.first_seed, "the (first) seed");
    add_number(command, "--seconds", request.seconds,
               "simulated seconds of a run, 10 to 172800 (48 hours)")
        ->check(CLI::Range(kSecondsLeast, seconds_max(1)));
    command
        .add_option("--faults", request.profile,
                    "a profile, such as files; default full. --faults list explains each")
        ->check([](const std::string& name) {
            return profile_exists(name) || name == "list" ? std::string()
                                                          : "list, or one of: " + profile_names();
        })
        ->type_name("PROFILE");
    command
        .add_option("--layer", layer, "ring: the ring alone; stack: everything that totemd runs")
        ->check(CLI::IsMember({"ring", "stack"}))
        ->type_name("ring|stack")
        ->group(kForDevelopers);
    command
        .add_option_function<std::string>(
            "--timers",
            [&request](const std::string& name) { request.timers = timers_named(name); },
            "shipped: totemd's defaults (odd seeds); short: a token of mostly 300 ms or 1 s (even "
            "seeds); legacy: short, and no phase ends early")
        ->check(CLI::IsMember({"shipped", "short", "legacy"}))
        ->type_name("NAME")
        ->group(kForDevelopers);
    command.add_option("--scenario", request.scenario, "the same as the argument file")
        ->check(CLI::ExistingFile)
        ->type_name("FILE");
    command.add_option("file", request.scenario, "run this scenario file")
        ->excludes("--scenario")
        ->type_name("FILE");
}

void add_run(CLI::App& app, Arguments& arguments) {
    Request& request = arguments.request;
    CLI::App& run = *app.add_subcommand(
        "run", "Run a scenario file, or random faults, and check every property");
    add_run_options(run, request, arguments.layer);
    add_number(run, "--seeds", request.seeds, "how many seeds")
        ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 32U));
    run.add_flag("--enforce", request.enforce, "fail unless --seeds seeds did enough to count");
    add_quantity(run, "--floor Q17=60,S3=85", request.floors, parse_floors,
                 "fail unless these properties are checked, or these commands carried out, at so "
                 "many percent of their occasions");
    run.add_flag("--keep-going", request.keep_going, "go on after a violation");
    run.add_flag("--log", request.log, "print faults, rings, quorum and the state of the files");
    run.add_flag("--trace", request.trace, "print every event");
    run.add_flag("--hashes", request.hashes, "print the trace hash of every seed");
    run.add_flag("--counters", request.counters,
                 "print how often each property was checked, and each command carried out; with "
                 "random faults, also rates, histograms and coverage");
    add_ha_options(run, arguments.setup);
    add_output_options(run, arguments);
    run.get_option("--json")->excludes("--log", "--trace", "--counters");
    for (const char* name :
         {"--enforce", "--floor", "--keep-going", "--trace", "--hashes", "--counters"}) {
        run.get_option(name)->group(kForDevelopers);
    }
    finish_help(run, "--nodes 3 --faults files --seeds 10");
}

}  // namespace

void add_commands(CLI::App& app, Arguments& arguments) {
    add_partition(app, arguments);
    add_latency(app, arguments);
    add_plan(app, arguments);
    add_twins(app, arguments);
    add_run(app, arguments);
    CLI::App& shrink = *app.add_subcommand("shrink", "Find the fewest faults that fail alike");
    add_run_options(shrink, arguments.request, arguments.layer);
    shrink.add_option("--out", arguments.out, "write the scenario here")->type_name("FILE");
    finish_help(shrink, "--nodes 3 --faults files --seed 7 --out failing.toml");
}

}  // namespace sim
