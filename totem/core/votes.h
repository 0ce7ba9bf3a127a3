// Votes: the votes that some nodes hold, out of a total. It answers whether they are a majority.
//
// Exactly half is a tie. Who wins it depends on the question, so each caller names its rule.
#pragma once

#include <cstdint>

namespace totem {

enum class Tie : std::uint8_t { kLoses, kWins };

// For a rule such as "the half with the tie-break node wins".
[[nodiscard]] constexpr Tie tie_wins_if(bool condition) noexcept {
    return condition ? Tie::kWins : Tie::kLoses;
}

struct Votes {
    std::uint64_t held = 0;
    std::uint64_t total = 0;  // an override may have lowered it below `held`

    // The fewest votes that are more than half of `total`.
    [[nodiscard]] static constexpr std::uint64_t majority_of(std::uint64_t total) noexcept {
        return total / 2 + 1;
    }
    // The highest total of which `held` votes are more than half; 0 without votes.
    [[nodiscard]] static constexpr std::uint64_t highest_total_for(std::uint64_t held) noexcept {
        return held == 0 ? 0 : 2 * held - 1;
    }

    [[nodiscard]] constexpr bool is_half() const noexcept { return held != 0 && 2 * held == total; }
    [[nodiscard]] constexpr bool is_majority(Tie tie) const noexcept {
        return held >= majority_of(total) || (tie == Tie::kWins && is_half());
    }
};

}  // namespace totem
