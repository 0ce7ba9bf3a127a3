// The files that a report carries inside it. sim/report/embed.cmake compiles them in.
#pragma once

#include <string_view>

namespace sim::report {

[[nodiscard]] std::string_view page_style();     // page.css
[[nodiscard]] std::string_view page_script();    // page.js
[[nodiscard]] std::string_view chart_library();  // Chart.js; empty if the build did not find it
[[nodiscard]] std::string_view chart_licence();  // its copyright and permission notice

}  // namespace sim::report
