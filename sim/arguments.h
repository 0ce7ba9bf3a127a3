// The command line of totem-sim: its commands, their options, and the values that those set.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

#include "sim/ask/commands.h"
#include "sim/scenario/campaign.h"

namespace sim {

// All that the command line can set.
struct Arguments {
    Request request;
    std::string layer = "stack";
    std::string out;
    ask::Setup setup;
    ask::PartitionQuestion partition;
    bool all = false;
    ask::LatencyQuestion latency;
    ask::PlanQuestion plan;
    ask::TwinsQuestion twins;
    bool print = false;
    bool json = false;
    std::string report;
};

// Parsing then fills in `arguments`, which must outlive `app`.
void add_commands(CLI::App& app, Arguments& arguments);

}  // namespace sim
