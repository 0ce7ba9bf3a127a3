#include <algorithm>
#include <sstream>

#include "sim/report/answer.h"

namespace sim::report {

namespace {

constexpr std::size_t kColumns = 100;

// In characters of UTF-8.
std::size_t width_of(const std::string& text) {
    return static_cast<std::size_t>(std::ranges::count_if(
        text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; }));
}

// A number and its unit stay on one line.
std::vector<std::string> unbreakable_words(const std::string& paragraph) {
    std::vector<std::string> words;
    std::istringstream in(printable(paragraph));
    for (std::string word; in >> word;) {
        const std::string bare = word.substr(0, word.find_first_of(".,:;)"));
        if (!words.empty() && (bare == "s" || bare == "ms" || bare == "%")) {
            words.back() += ' ' + word;
        } else {
            words.push_back(word);
        }
    }
    return words;
}

std::string wrapped(const std::string& paragraph) {
    std::string text;
    std::size_t column = 0;
    for (const std::string& word : unbreakable_words(paragraph)) {
        if (column > 0) {
            const bool fits = column + 1 + width_of(word) <= kColumns;
            text += fits ? ' ' : '\n';
            column = fits ? column + 1 : 0;
        }
        text += word;
        column += width_of(word);
    }
    return text + '\n';
}

std::string wrapped(const std::vector<std::string>& paragraphs) {
    std::string text;
    for (const std::string& paragraph : paragraphs) {
        text += wrapped(paragraph);
    }
    return text;
}

std::string table_text(const Table& table) {
    std::vector<std::vector<std::string>> rows{table.header};
    rows.insert(rows.end(), table.rows.begin(), table.rows.end());
    std::vector<std::size_t> widths(table.header.size());
    for (auto& row : rows) {
        for (std::size_t column = 0; column < widths.size(); ++column) {
            row.at(column) = printable(row.at(column));
            widths[column] = std::max(widths[column], width_of(row[column]));
        }
    }
    std::string text;
    for (const auto& row : rows) {
        std::string line;
        for (std::size_t column = 0; column < widths.size(); ++column) {
            const std::string padding(widths[column] - width_of(row[column]), ' ');
            line += "  ";
            line += column < table.text_columns ? row[column] + padding : padding + row[column];
        }
        text += line.substr(0, line.find_last_not_of(' ') + 1) + '\n';
    }
    return text;
}

std::string section_text(const Section& section) {
    std::string text = section.heading.empty() ? "" : wrapped(section.heading + ':');
    std::istringstream code(section.code);
    for (std::string line; std::getline(code, line);) {
        text += "    " + printable(line) + '\n';
    }
    if (!section.table.rows.empty()) {
        text += table_text(section.table);
    }
    return text + wrapped(section.paragraphs);
}

}  // namespace

std::string printable(const std::string& text) {
    std::string clean;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        // U+0080 to U+009F are control characters too.
        if (byte >= 0x80U && byte < 0xA0U && clean.ends_with('\xC2')) {
            clean.back() = '?';
        } else {
            clean += byte < 0x20U || byte == 0x7FU ? '?' : c;
        }
    }
    return clean;
}

std::string to_text(const Answer& answer) {
    std::string text = wrapped(answer.setup);
    for (const Section& section : answer.sections) {
        text += '\n' + section_text(section);
    }
    return text + '\n' + wrapped(answer.verdict);
}

}  // namespace sim::report
