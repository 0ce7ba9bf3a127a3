#include "pvecm/guests/used_ids.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "pvecm/guests/text.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace pvecm::guests {

namespace {

using IdRange = std::pair<std::uint64_t, std::uint64_t>;  // the first id and the last

void add_id_ranges(std::string_view text, std::vector<IdRange>& ranges) {
    for (const std::string_view whole : lines_of(text)) {
        const std::string_view line = trimmed(whole);
        const std::size_t dash = line.find('-');
        const auto first = totem::parse_number<std::uint32_t>(line.substr(0, dash));
        const auto last = dash == std::string_view::npos
                              ? first
                              : totem::parse_number<std::uint32_t>(line.substr(dash + 1));
        if (first && last && *first <= *last) {
            ranges.emplace_back(*first, *last);
        }
    }
}

}  // namespace

std::string merged_used_ids(std::string_view one, std::string_view other) {
    std::vector<IdRange> ranges;
    add_id_ranges(one, ranges);
    add_id_ranges(other, ranges);
    std::ranges::sort(ranges);
    std::string text;
    for (auto next = ranges.begin(); next != ranges.end();) {
        auto [first, last] = *next;
        for (; next != ranges.end() && next->first <= last + 1; ++next) {
            last = std::max(last, next->second);
        }
        text += totem::text("{}{}\n", first, first == last ? "" : totem::text("-{}", last));
    }
    return text;
}

}  // namespace pvecm::guests
