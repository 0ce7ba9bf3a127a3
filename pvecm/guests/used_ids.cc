#include "pvecm/guests/used_ids.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "pvecm/guests/text.h"

namespace pvecm::guests {

namespace {

using IdRange = std::pair<std::uint64_t, std::uint64_t>;  // the first id and the last

std::optional<std::uint32_t> whole_id(std::string_view text) {
    std::uint32_t id = 0;
    const char* end = text.data() + text.size();
    const auto result = std::from_chars(text.data(), end, id);
    return result.ec == std::errc{} && result.ptr == end ? std::optional{id} : std::nullopt;
}

void add_id_ranges(std::string_view text, std::vector<IdRange>& ranges) {
    for (const std::string_view whole : lines_of(text)) {
        const std::string_view line = trimmed(whole);
        const std::size_t dash = line.find('-');
        const auto first = whole_id(line.substr(0, dash));
        const auto last = dash == std::string_view::npos ? first : whole_id(line.substr(dash + 1));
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
        text += std::to_string(first) + (first == last ? "" : '-' + std::to_string(last)) + '\n';
    }
    return text;
}

}  // namespace pvecm::guests
