// Answer: what a command of totem-sim found, in a form that can be printed or drawn.
//
// Every string is plain text, and may hold names from a user's files. The renderers escape it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace sim::report {

enum class Grade : std::uint8_t { kGood, kWarning, kBad };

struct Table {
    std::vector<std::string> header;
    std::vector<std::vector<std::string>> rows;
    std::size_t text_columns = 1;  // these come first and are left-aligned; the rest are numbers
};

// Shown in this order. Any part may be empty.
struct Section {
    std::string heading{};
    std::string code{};  // lines to copy into a file
    Table table{};
    std::vector<std::string> paragraphs{};
};

// A headline number of the page.
struct Figure {
    std::string value;
    std::string label;
};

// What a stretch of a lane shows. The page has a colour for each.
enum class State : std::uint8_t { kWhole, kPart, kYes, kWaiting, kNo, kDown, kQuarantine };

// Times are seconds from the start of the run.
struct Span {
    double from = 0;
    double until = 0;
    State state = State::kYes;
    std::string text;
};

struct Lane {
    std::string node;
    std::string site;  // empty if the cluster has no sites
    std::vector<Span> ring;
    std::vector<Span> quorum;
    std::vector<Span> files;
};

struct Band {
    double from = 0;
    double until = 0;
    std::string text;
};

struct Timeline {
    std::string title;
    double seconds = 0;
    std::vector<Lane> lanes;
    std::vector<Band> faults;
};

struct Point {
    double x = 0;
    double y = 0;
};

struct Series {
    std::string name;
    std::vector<Point> points;
    std::size_t colour = 0;  // series that belong together share one
    std::size_t dash = 0;    // 0 is a solid line; over time, it chooses dot, diamond or cross
};

// A labelled line across a plot.
struct Mark {
    double at = 0;
    std::string text;
};

struct Plot {
    enum class Kind : std::uint8_t {
        kOverTime,  // dots on the timeline's axis, with its faults; y is logarithmic
        kSweep,     // lines; x is logarithmic
        kBars,      // a horizontal bar for each series, as long as the x of its one point
    };
    Kind kind = Kind::kSweep;
    std::string title{};
    std::string x_title{};
    std::string y_title{};
    bool logarithmic = true;  // of y
    std::vector<Series> series{};
    std::vector<Mark> marks{};  // at values of x
};

struct Answer {
    std::string title;
    std::vector<std::string> setup;  // sentences that say what was simulated
    std::vector<Section> sections;
    Grade grade = Grade::kGood;
    std::vector<std::string> verdict;  // sentences; the first is the headline
    // Only the page has these.
    std::vector<Figure> figures;
    std::optional<Timeline> timeline;
    std::vector<Plot> plots;
};

// For a terminal: the setup, the sections, and last the verdict. Control characters become '?'.
[[nodiscard]] std::string to_text(const Answer& answer);
// One HTML page that loads nothing else. `command` is shown as the way to make it again.
[[nodiscard]] std::string to_html(const Answer& answer, const std::string& command);
// `text` without the characters that a terminal would obey.
[[nodiscard]] std::string printable(const std::string& text);

}  // namespace sim::report
