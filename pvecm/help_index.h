// The commands as `pvecm help` lists them: by task, each with a summary and an example.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace pvecm {

struct HelpEntry {
    std::string_view name;
    std::string_view summary;    // at most 59 characters
    std::string_view example{};  // what follows the name
};

struct HelpGroup {
    std::string_view title;
    std::vector<HelpEntry> entries;
};

// Has every command that is not hidden.
[[nodiscard]] std::span<const HelpGroup> help_groups();
// Null for a hidden command.
[[nodiscard]] const HelpEntry* help_entry(std::string_view name);
// Up to five commands that an unknown word may mean, by spelling or by their summaries.
[[nodiscard]] std::vector<std::string_view> nearest_commands(std::string_view word);

}  // namespace pvecm
