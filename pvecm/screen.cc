#include "pvecm/screen.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <sys/ioctl.h>
#include <unistd.h>

#include "totem/core/check.h"

namespace pvecm {

ScreenLines aligned(const std::vector<TableRow>& rows) {
    std::vector<std::size_t> widths;
    for (const TableRow& row : rows) {
        widths.resize(std::max(widths.size(), row.cells.size()));
        for (std::size_t i = 0; i < row.cells.size(); ++i) {
            widths[i] = std::max(widths[i], row.cells[i].size() + 2);
        }
    }
    ScreenLines lines;
    for (const auto& [cells, tone] : rows) {
        std::string text;
        for (std::size_t i = 0; i < cells.size(); ++i) {
            text.append(cells[i]).append(i + 1 < cells.size() ? widths[i] - cells[i].size() : 0,
                                         ' ');
        }
        lines.push_back({text, tone});
    }
    return lines;
}

std::vector<std::string> wrapped(std::string text, std::size_t width, std::size_t indent) {
    TOTEM_CHECK(indent < width);
    std::vector<std::string> lines;
    while (text.size() > width) {
        const std::size_t space = text.rfind(' ', width);
        std::size_t end = space != std::string::npos && space > indent ? space : width;
        while (end > indent + 1 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) {
            --end;  // inside a character of UTF-8
        }
        lines.push_back(text.substr(0, end));
        text.replace(0, text.find_first_not_of(' ', end), indent, ' ');
    }
    lines.push_back(text);
    return lines;
}

Screen Screen::of_stdout(bool terminal) {
    if (!terminal) {
        return {};
    }
    winsize size{};
    if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 3 || size.ws_col < 10) {
        size = {.ws_row = 1000, .ws_col = 80, .ws_xpixel = 0, .ws_ypixel = 0};
    }
    const char* off = std::getenv("NO_COLOR");  // NOLINT(concurrency-mt-unsafe): nothing sets it
    // Clearing the rest of a full line would erase its last character.
    return {size.ws_col - 1U, size.ws_row, off == nullptr || *off == '\0'};
}

std::string Screen::printed(const ScreenLines& lines) const {
    std::string text;
    for (const ScreenLine& line : lines) {
        const bool marked = colour && line.tone != Tone::kPlain;
        const char* mark = line.tone == Tone::kTrouble ? "\x1b[31m" : "\x1b[33m";
        for (const std::string& part : wrapped(line.text, width, 4)) {
            text += (marked ? mark + part + "\x1b[0m" : part) + '\n';
        }
    }
    return text;
}

std::string Screen::redrawn(const ScreenLines& lines) const {
    std::string text = "\x1b[H";
    std::istringstream parts(printed(lines));
    std::size_t used = 2;  // the note below, and the cursor
    for (std::string part; std::getline(parts, part);) {
        if (++used > height) {
            text += "(more below)\x1b[K\n";
            break;
        }
        text += part + "\x1b[K\n";
    }
    return text + "\x1b[J";
}

}  // namespace pvecm
