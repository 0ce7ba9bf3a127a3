#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <sstream>

#include "sim/report/answer.h"
#include "sim/report/assets.h"
#include "totem/core/text.h"

namespace sim::report {

namespace {

using Json = nlohmann::ordered_json;

std::string escaped(const std::string& text) {
    std::string html;
    for (const char c : printable(text)) {
        if (c == '<' || c == '>' || c == '&' || c == '"' || c == '\'') {
            html += totem::text("&#{};", static_cast<unsigned char>(c));
        } else {
            html += c;
        }
    }
    return html;
}

// `tag` may carry attributes, and `html` is not escaped.
std::string element(const std::string& tag, const std::string& html) {
    return '<' + tag + '>' + html + "</" + tag.substr(0, tag.find(' ')) + ">\n";
}

std::string paragraphs_html(const std::vector<std::string>& paragraphs, std::size_t first = 0) {
    std::string html;
    for (std::size_t i = first; i < paragraphs.size(); ++i) {
        html += element("p", escaped(paragraphs[i]));
    }
    return html;
}

std::string row_html(const Table& table, const std::vector<std::string>& cells,
                     const std::string& tag) {
    std::string html;
    for (std::size_t column = 0; column < cells.size(); ++column) {
        html += element(column < table.text_columns ? tag : tag + " class=number",
                        escaped(cells[column]));
    }
    return element("tr", html);
}

std::string section_html(const Section& section) {
    std::string html = section.heading.empty() ? "" : element("h2", escaped(section.heading));
    std::string code;
    std::istringstream lines(section.code);
    for (std::string line; std::getline(lines, line);) {
        code += escaped(line) + '\n';
    }
    html += code.empty() ? "" : element("pre", code);
    std::string rows;
    for (const auto& row : section.table.rows) {
        rows += row_html(section.table, row, "td");
    }
    if (!rows.empty()) {
        const std::string head = row_html(section.table, section.table.header, "th");
        html += element("div class=scrolls",
                        element("table", element("thead", head) + element("tbody", rows)));
    }
    return element("section", html + paragraphs_html(section.paragraphs));
}

std::string verdict_html(const Answer& answer) {
    constexpr std::array<const char*, 3> kClasses{"good", "warning", "bad"};
    const std::string grade = kClasses.at(static_cast<std::size_t>(answer.grade));
    const std::string html =
        element("div id=verdict class=" + grade,
                element("h2", escaped(answer.verdict.at(0))) + paragraphs_html(answer.verdict, 1));
    std::string figures;
    for (const Figure& figure : answer.figures) {
        figures += element("div", element("b", escaped(figure.value)) + escaped(figure.label));
    }
    return figures.empty() ? html : html + element("div id=figures", figures);
}

// Four decimals are 0.1 ms of a time in seconds. More would only make the page larger.
double rounded(double value) { return std::round(value * 1e4) / 1e4; }

Json spans_json(const std::vector<Span>& spans) {
    constexpr std::array kStates{"whole", "part", "yes", "waiting", "no", "down", "quarantine"};
    Json list = Json::array();
    for (const Span& span : spans) {
        list.push_back({{"from", rounded(span.from)},
                        {"until", rounded(span.until)},
                        {"state", kStates.at(static_cast<std::size_t>(span.state))},
                        {"text", span.text}});
    }
    return list;
}

Json timeline_json(const Timeline& timeline) {
    Json lanes = Json::array();
    for (const Lane& lane : timeline.lanes) {
        lanes.push_back({{"node", lane.node},
                         {"site", lane.site},
                         {"ring", spans_json(lane.ring)},
                         {"quorum", spans_json(lane.quorum)},
                         {"files", spans_json(lane.files)}});
    }
    Json faults = Json::array();
    for (const Band& band : timeline.faults) {
        faults.push_back({{"from", band.from}, {"until", band.until}, {"text", band.text}});
    }
    return {{"title", timeline.title},
            {"seconds", timeline.seconds},
            {"lanes", std::move(lanes)},
            {"faults", std::move(faults)}};
}

Json plot_json(const Plot& plot) {
    constexpr std::array<const char*, 3> kKinds{"time", "sweep", "bars"};
    Json all_series = Json::array();
    for (const Series& series : plot.series) {
        Json points = Json::array();
        for (const Point& point : series.points) {
            points.push_back({rounded(point.x), rounded(point.y)});
        }
        all_series.push_back({{"name", series.name},
                              {"colour", series.colour},
                              {"dash", series.dash},
                              {"points", std::move(points)}});
    }
    Json marks = Json::array();
    for (const Mark& mark : plot.marks) {
        marks.push_back({{"at", mark.at}, {"text", mark.text}});
    }
    return {{"kind", kKinds.at(static_cast<std::size_t>(plot.kind))},
            {"title", plot.title},
            {"x", plot.x_title},
            {"y", plot.y_title},
            {"logarithmic", plot.logarithmic},
            {"series", std::move(all_series)},
            {"marks", std::move(marks)}};
}

// What page.js draws. Without a '<', no name can end the script element that holds it.
std::string drawing_data(const Answer& answer) {
    Json data{{"timeline", answer.timeline ? timeline_json(*answer.timeline) : Json()},
              {"plots", Json::array()}};
    for (const Plot& plot : answer.plots) {
        data["plots"].push_back(plot_json(plot));
    }
    std::string text;
    for (const char c : data.dump(-1, ' ', true, Json::error_handler_t::replace)) {
        text += c == '<' ? "\\u003c" : std::string{c};
    }
    return text;
}

}  // namespace

std::string to_html(const Answer& answer, const std::string& command) {
    std::string page =
        "<!DOCTYPE html>\n<html lang=en>\n<meta charset=utf-8>\n"
        "<meta name=viewport content=\"width=device-width, initial-scale=1\">\n"
        "<meta http-equiv=Content-Security-Policy content=\"default-src 'none'; "
        "script-src 'unsafe-inline'; style-src 'unsafe-inline'\">\n";
    page += element("title", escaped(answer.title)) + element("style", std::string(page_style()));
    std::string main =
        element("header", element("h1", escaped(answer.title)) + paragraphs_html(answer.setup));
    main += verdict_html(answer);
    // Lines to copy come before the charts, and the details after them.
    std::string details;
    for (const Section& section : answer.sections) {
        (section.code.empty() ? details : main) += section_html(section);
    }
    const bool charts = !chart_library().empty();
    main += charts ? element("div id=charts", element("noscript", "The charts need JavaScript."))
                   : element("p", "The charts are left out: totem-sim was built without Chart.js.");
    main += details;
    main += element("footer", "Simulated by Quorate " QUORATE_VERSION +
                                  std::string(charts ? ", and drawn with Chart.js" : "") +
                                  ". To repeat it: " + element("code", escaped(command)));
    page += element("main", main);
    if (!charts) {
        return page + "</html>\n";
    }
    page += element("script id=data type=application/json", drawing_data(answer));
    page += "<!--\n" + std::string(chart_licence()) + "-->\n";
    page += element("script", std::string(chart_library()));
    page += element("script", std::string(page_script()));
    return page + "</html>\n";
}

}  // namespace sim::report
