// An option of the command line whose value is a whole number, or a list of them.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

#include "totem/core/decimal.h"

namespace totem::process {

// As CLI::App::add_option(), which alone would read "010" as 8.
template <typename Target>
CLI::Option* add_number(CLI::App& app, const std::string& name, Target& target,
                        const std::string& help = "") {
    return app.add_option(name, target, help)->transform(without_leading_zeros);
}

}  // namespace totem::process
