// An option of the command line whose value is a whole number, or a list of them.
#pragma once

#include <string>

#include "totem/core/decimal.h"

namespace totem {

// As add_option() of `app`, a CLI::App, which alone would read "010" as 8.
template <typename App, typename Target>
auto* add_number(App& app, const std::string& name, Target& target, const std::string& help = "") {
    return app.add_option(name, target, help)->transform(without_leading_zeros);
}

}  // namespace totem
