// `totem-sim run --json` for random faults and seed files.
#include "sim/scenario/campaign.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/reply.h"
#include "sim/ask/words.h"
#include "sim/checkers/property_names.h"

namespace sim::ask {

namespace {

Json tally_json(const Tally& tally) {
    Json properties = Json::object();
    for (const auto& [property, occasions] : tally) {
        Json excused = Json::object();
        for (const auto& [cause, count] : occasions.excused) {
            excused[std::string(cause)] = count;
        }
        properties[std::string(property)] = {{"checked", occasions.checked},
                                             {"excused", excused},
                                             {"missed_seeds", occasions.missed}};
    }
    return properties;
}

Json commands_json(const CommandCounts& counts) {
    Json commands = Json::object();
    for (const auto& [name, count] : counts) {
        commands[std::string(name)] = {{"drawn", count.drawn}, {"carried_out", count.carried_out}};
    }
    return commands;
}

}  // namespace

ReplyOrError ask_campaign(const Request& request) {
    if (!request.scenario.empty()) {
        if (const auto scenario = load_scenario(request.scenario); !scenario) {
            return std::unexpected{scenario.error()};
        }
    }
    std::uint64_t seeds = 0;
    Outcome sum;
    CommandCounts commands;
    Json violations = Json::array();
    Request replayed = request;
    replayed.seed_given = true;
    Request quiet = request;
    quiet.on_seed = [&](std::uint64_t seed, const Outcome& outcome, const CommandCounts& counts) {
        ++seeds;
        sum.rings_installed += outcome.rings_installed;
        sum.deliveries += outcome.deliveries;
        sum.events += outcome.events;
        add_tally(sum.tally, outcome.tally);
        add_counts(commands, counts);
        if (const auto& violation = outcome.violation) {
            const auto words = property_words(violation->property);
            violations.push_back({{"seed", seed},
                                  {"property", violation->property},
                                  {"name", words ? Json(words->name) : Json()},
                                  {"evidence", violation->evidence},
                                  {"replay", replay_command(replayed, seed)}});
        }
    };
    const bool passed = run_campaign(quiet) == 0;
    report::Answer answer;
    answer.grade = passed ? report::Grade::kGood : report::Grade::kBad;
    answer.verdict = {counted(violations.size(), "violation") + " in " + counted(seeds, "seed") +
                      '.'};
    const std::vector<std::string> missed = shortfalls(sum.tally, request.floors, commands);
    answer.verdict.insert(answer.verdict.end(), missed.begin(), missed.end());
    if (!passed && violations.empty() && missed.empty()) {
        answer.verdict.emplace_back("The seeds did too little to count.");
    }
    return make_reply(std::move(answer), {{"command", "run"},
                                          {"passed", passed},
                                          {"seeds", seeds},
                                          {"rings", sum.rings_installed},
                                          {"deliveries", sum.deliveries},
                                          {"events", sum.events},
                                          {"properties", tally_json(sum.tally)},
                                          {"commands", commands_json(commands)},
                                          {"violations", std::move(violations)}});
}

}  // namespace sim::ask
