// Shortens a file's list of problems or warnings for people: the first ones, and a count.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "totem/config/problem.h"
#include "totem/core/text.h"

namespace totem::config {

inline constexpr std::size_t kListedMax = 20;

// Stands in the place of `first` and those after it, which are `count` in all.
[[nodiscard]] inline Problem count_from(const Problem& first, std::size_t count) {
    return {first.stage, first.file, first.line,
            totem::text("{} more errors are not shown", count)};
}
[[nodiscard]] inline Warning count_from(const Warning& first, std::size_t count) {
    return {first.file, first.line, totem::text("{} more warnings are not shown", count)};
}

// A single further entry stays, since a count would be no shorter.
template <typename Entry>
[[nodiscard]] std::vector<Entry> abridged(const std::vector<Entry>& all) {
    if (all.size() <= kListedMax + 1) {
        return all;
    }
    std::vector<Entry> first(all.begin(), all.begin() + kListedMax);
    first.push_back(count_from(all[kListedMax], all.size() - kListedMax));
    return first;
}

}  // namespace totem::config
