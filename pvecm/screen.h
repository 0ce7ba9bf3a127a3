// Lays out text for a terminal: tables, wrapping, colour and redrawing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace pvecm {

// In the order of health's levels.
enum class Tone : std::uint8_t { kPlain, kWarning, kTrouble };

struct ScreenLine {
    std::string text;
    Tone tone = Tone::kPlain;
};
using ScreenLines = std::vector<ScreenLine>;

struct TableRow {
    std::vector<std::string> cells;
    Tone tone = Tone::kPlain;
};
[[nodiscard]] ScreenLines aligned(const std::vector<TableRow>& rows);

// Breaks a line at spaces where it can. Each further line begins with `indent` spaces.
[[nodiscard]] std::vector<std::string> wrapped(std::string text, std::size_t width,
                                               std::size_t indent);

// The default stands for a pipe or a file, which gets the lines as they are.
struct Screen {
    std::size_t width = std::string::npos;
    std::size_t height = std::string::npos;
    bool colour = false;

    // `terminal`: stdout is one. It has colour unless NO_COLOR is set.
    [[nodiscard]] static Screen of_stdout(bool terminal);

    [[nodiscard]] std::string printed(const ScreenLines& lines) const;
    // Overwrites the screen in place, which does not flicker. What does not fit is left out.
    [[nodiscard]] std::string redrawn(const ScreenLines& lines) const;
};

}  // namespace pvecm
