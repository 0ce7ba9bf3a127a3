// totem-sim: the cluster in a simulated world. See admin/what-if.md and internals/simulation.md.
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

#include <CLI/CLI.hpp>

#include "sim/arguments.h"
#include "sim/ask/command_line.h"
#include "sim/ask/commands.h"
#include "sim/experiment/scenario_file.h"
#include "sim/experiment/story.h"
#include "sim/scenario/campaign.h"
#include "sim/scenario/profile_list.h"
#include "sim/scenario/shrink.h"
#include "sim/scenario/workers.h"
#include "totem/net/seal_key.h"

namespace {

using sim::Arguments;

constexpr int kBadInput = 2;

int refuse(const std::string& error) {
    std::istringstream lines(error);
    for (std::string line; std::getline(lines, line);) {
        std::fprintf(stderr, "%s\n", sim::report::printable(line).c_str());
    }
    return kBadInput;
}

// Found before the runs, which may be long.
totem::Result<void> check_report(const Arguments& arguments) {
    namespace fs = std::filesystem;
    const fs::path report = arguments.report;
    std::error_code ignored;
    for (const std::string& input :
         {arguments.setup.config, arguments.setup.preflight, arguments.request.scenario}) {
        if (fs::equivalent(report, input, ignored)) {
            return std::unexpected{"that is an input; name another file"};
        }
    }
    if (report.has_parent_path() && !fs::is_directory(report.parent_path(), ignored)) {
        return std::unexpected{"there is no directory " + report.parent_path().string()};
    }
    return fs::is_directory(report, ignored) ? std::unexpected{"that is a directory; name a file"}
                                             : totem::Result<void>{};
}

int print(const std::string& text) {
    if (std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0) {
        return refuse("standard output: " + std::generic_category().message(errno));
    }
    return 0;
}

int deliver(const sim::ask::ReplyOrError& reply, const Arguments& arguments,
            const std::string& command) {
    if (!reply) {
        return refuse(reply.error());
    }
    if (print(arguments.json ? reply->json : sim::report::to_text(reply->answer)) != 0) {
        return kBadInput;
    }
    if (!arguments.report.empty()) {
        std::ofstream page(arguments.report, std::ios::binary);
        page << sim::report::to_html(reply->answer, command);
        page.close();
        if (!page) {
            return refuse("--report " + arguments.report + ": " +
                          std::generic_category().message(errno));
        }
    }
    return reply->answer.grade == sim::report::Grade::kBad ? 1 : 0;
}

sim::ask::ReplyOrError run_written_scenario(const CLI::App& run, const Arguments& arguments) {
    const sim::Request& request = arguments.request;
    for (const std::string name :
         {"--nodes", "--networks", "--seconds", "--faults", "--layer", "--enforce", "--hashes",
          "--trace", "--timers", "--floor", "--counters"}) {
        if (run.count(name) > 0) {
            return std::unexpected{name + " is for random faults; " + request.scenario +
                                   " describes its own run"};
        }
    }
    sim::ask::ScenarioQuestion question{.path = request.scenario,
                                        .seeds = request.seeds,
                                        .watchdog = arguments.setup.watchdog,
                                        .compare = arguments.setup.compare,
                                        .files_follow_quorum = arguments.setup.files_follow_quorum};
    if (request.seed_given) {
        question.seed = request.first_seed;
    }
    if (request.log) {
        question.log = [](const std::string& line) {
            std::printf("%s\n", sim::report::printable(line).c_str());
        };
    }
    return sim::ask::ask_scenario(question, request.jobs);
}

int run_shrink(const sim::Request& request, const std::string& out) {
    if (request.scenario.empty()) {
        return sim::shrink(sim::draw_scenario(request, request.first_seed), out);
    }
    if (sim::is_scenario_file(request.scenario)) {
        return refuse(request.scenario +
                      ": shrink takes random faults or a seed file, and this is " +
                      "a written scenario");
    }
    const auto scenario = sim::load_scenario(
        request.scenario, request.seed_given ? std::optional(request.first_seed) : std::nullopt);
    if (!scenario) {
        std::printf("%s\n", scenario.error().c_str());
        return 2;
    }
    return sim::shrink(*scenario, out);
}

// `run` and `shrink` with random faults or a seed file.
int run_seeds(const CLI::App& command, Arguments& arguments, const std::string& line) {
    const std::string& name = command.get_name();
    sim::Request& request = arguments.request;
    // With --scenario, a file that cannot be read keeps its released exit status.
    if (command.count("file") > 0 && !sim::is_scenario_file(request.scenario)) {
        if (const auto seed_file = sim::load_scenario(request.scenario); !seed_file) {
            return refuse(seed_file.error());
        }
    }
    for (const std::string option :
         {"--report", "--compare", "--watchdog", "--files-follow-quorum"}) {
        if (name == "run" && command.count(option) > 0) {
            return refuse(option + " needs a written scenario, not random faults or a seed file");
        }
    }
    request.layer = arguments.layer == "ring" ? sim::Layer::kRing : sim::Layer::kStack;
    if (const auto checked = sim::check_request(request); !checked) {
        return refuse(checked.error());
    }
    if (arguments.json) {
        return deliver(sim::ask::ask_campaign(request), arguments, line);
    }
    return name == "run" ? sim::run_campaign(request) : run_shrink(request, arguments.out);
}

int execute(const CLI::App& command, Arguments& arguments, const std::string& line) {
    const std::string& name = command.get_name();
    sim::Request& request = arguments.request;
    if (const auto checked = check_report(arguments); !checked) {
        return refuse("--report " + arguments.report + ": " + checked.error());
    }
    const auto answer = [&](const auto& ask) {
        sim::name_run_for_checks(line);
        return deliver(ask(), arguments, line);
    };
    const sim::ask::Setup& setup = arguments.setup;
    if (name == "partition") {
        return answer([&] {
            return arguments.all ? ask_all_failures(setup, request.jobs)
                                 : ask_partition(setup, arguments.partition, request.jobs);
        });
    }
    if (name == "latency") {
        return answer([&] { return ask_latency(setup, arguments.latency, request.jobs); });
    }
    if (name == "plan") {
        return answer([&] { return ask_plan(setup, arguments.plan, request.jobs); });
    }
    arguments.twins.files_follow_quorum = setup.files_follow_quorum.value_or(true);
    if (arguments.print) {
        sim::Experiment story = sim::draw_story(arguments.twins.seed, arguments.twins.nodes);
        story.cluster.files_follow_quorum = arguments.twins.files_follow_quorum;
        return print(sim::story_text(story));
    }
    if (name == "twins") {
        return answer([&] { return ask_twins(arguments.twins, request.jobs); });
    }
    if (request.profile == "list") {
        return print(sim::profile_list());
    }
    if (const auto checked = sim::check_not_empty(request.scenario); !checked) {
        return refuse(checked.error());
    }
    request.seed_given = command.count("--seed") > 0;
    if (name == "run" && sim::is_scenario_file(request.scenario)) {
        return answer([&] { return run_written_scenario(command, arguments); });
    }
    return run_seeds(command, arguments, line);
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): it ends the run
int main(int argc, char** argv) {
    totem::net::start_sodium();
    CLI::App app{
        "Runs Quorate's own protocol code on simulated machines and networks. Needs no root."};
    app.set_version_flag("--version", QUORATE_VERSION);
    app.require_subcommand(1);
    Arguments arguments;
    arguments.request.jobs = sim::processors();
    sim::add_commands(app, arguments);
    app.footer("Example:\n  totem-sim partition --nodes 5 --sites 2 --latency 8ms --loss 0.5%");
    try {
        app.parse(argc, argv);
    } catch (const CLI::ParseError& error) {
        if (error.get_exit_code() != 0 && app.get_subcommands().empty()) {
            const std::string word = argc > 1 ? argv[1] : "";
            return refuse((word.empty() ? "a command is missing" : "unknown command " + word) +
                          "; the commands are partition, latency, plan, twins, run and shrink");
        }
        const int status = app.exit(error);  // run and shrink have CLI11's own statuses
        const bool asked = !app.got_subcommand("run") && !app.got_subcommand("shrink");
        return status != 0 && asked ? kBadInput : status;
    }
    return execute(*app.get_subcommands().front(), arguments,
                   sim::ask::command_line({argv, static_cast<std::size_t>(argc)}));
}
