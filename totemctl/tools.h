// The tools by their names, each with the options, output and exit status that Debian's has.
//
// Source: samples/usage.txt and the samples of each tool.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "totemctl/arguments.h"

namespace totemctl {

inline constexpr int kDone = 0;
inline constexpr int kFailed = 1;

// Of the tools that ours are like.
inline constexpr std::string_view kVersion = "3.1.7";

struct Tool {
    std::string_view word;  // totemctl WORD
    std::string_view name;  // a link to totemctl with this name is the tool; may be empty
    std::string_view description;
    int (*run)(Arguments&) = nullptr;  // null: our pvecm has the tool
};

// Exit status: 0 done, or quorate; 1 failed; 2 not quorate (status only).
[[nodiscard]] int run_quorumtool(Arguments& arguments);

[[nodiscard]] int run_cmapctl(Arguments& arguments);
// 0 or 1; -R and -L: the engine's error, ipc.md 5.
[[nodiscard]] int run_cfgtool(Arguments& arguments);
[[nodiscard]] int run_cpgtool(Arguments& arguments);
// 0; 1 option or random source; 2 to 5 the key file could not be made, set, written, closed.
[[nodiscard]] int run_keygen(Arguments& arguments);

// As the commands of pvecm with these names.
[[nodiscard]] int run_explain(Arguments& arguments);
[[nodiscard]] int run_health(Arguments& arguments);
[[nodiscard]] int run_metrics(Arguments& arguments);
[[nodiscard]] int run_notify(Arguments& arguments);

// A line on stderr; gives kFailed.
int complain(std::string_view text);
// What is no UTF-8 is replaced. `indent` -1: in one line.
[[nodiscard]] std::string json_text(const nlohmann::ordered_json& json, int indent = 2);

// `words` with the name of the program in front; gives the exit status.
[[nodiscard]] int run_program(const std::vector<std::string>& words);

}  // namespace totemctl
