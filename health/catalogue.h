// The catalogue of problems. Each is one row in health/catalogue:
//
//     PROBLEM(kIdentifier, "name", severity, fields of Problem...)
//     VARIANT(kIdentifier, "variant", severity, fields of Problem...)
//
// The names are stable, since JSON and metrics have them. A variant has the traits of its problem,
// and also its text unless it has one of its own.
//
// The sentences are patterns. %n stands for the nodes of the finding, %o for its other nodes, %e
// for each of those, %d for its detail, %p for the path of corosync.conf and %t for the name of the
// tool. [present|past] depends on the tense; in a command it means [with|without pvecm].
// %N starts a sentence whose verb is singular: it stands for each of the nodes.
// In `reading`, %n is its node, %v its value, %l its limit and %x its text; %V and %L are those
// milliseconds in seconds.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace health {

enum class Cause : std::uint8_t {
    kUnlisted,  // reported by a daemon of a newer release
// NOLINTBEGIN(cppcoreguidelines-macro-usage)
#define PROBLEM(id, ...) id,
#define VARIANT(...)
// NOLINTEND(cppcoreguidelines-macro-usage)
#include "health/catalogue/all.def"
};

enum class Severity : std::uint8_t {
    kWarning,   // lost redundancy, or trouble to come
    kMinor,     // this node works
    kCritical,  // this node has no quorum, cannot write, or must not be trusted with either
};

// Traits. Without any, a critical problem is critical only on the nodes that it names, and no
// service may start there.
inline constexpr unsigned kBlocksNoStart = 1U;
inline constexpr unsigned kEverywhere = 2U;  // critical on every node; it blocks no start
inline constexpr unsigned kOwnFault = 4U;    // a node that it names offers no override
inline constexpr unsigned kBetween = 8U;     // the fault may lie at either end

struct Problem {
    Cause cause{};
    std::string_view name{};
    std::string_view variant{};
    Severity severity{};
    unsigned traits = 0;
    std::string_view text{};
    std::string_view reading{};    // one line of evidence
    std::string_view advice{};     // what to look at
    std::string_view condition{};  // of the remedy, if that is not always right
    std::string_view command{};    // the end of the remedy, on each node that the finding names
    std::string_view otherwise{};  // the condition of a second choice, which follows the remedy
    std::string_view when{};       // for docs/reference/findings.md

    [[nodiscard]] bool is(unsigned trait) const { return (traits & trait) != 0; }
};

[[nodiscard]] std::span<const Problem> catalogue();
// A variant without a row of its own has that of its problem.
[[nodiscard]] Problem problem_of(Cause cause, std::string_view variant = {});
[[nodiscard]] Cause cause_called(std::string_view name);

[[nodiscard]] inline std::string_view to_string(Cause cause) { return problem_of(cause).name; }
[[nodiscard]] std::string_view to_string(Severity severity);

// Takes the first or the second of each [first|second], and replaces each %x by field('x').
// %% and %[ stand for those characters.
template <typename Field>
[[nodiscard]] std::string fill(std::string_view pattern, bool first, const Field& field) {
    std::string text;
    for (std::size_t at = 0; at < pattern.size(); ++at) {
        if (pattern[at] == '[') {
            const std::size_t bar = pattern.find('|', at);
            const std::size_t end = pattern.find(']', at);
            text += first ? pattern.substr(at + 1, bar - at - 1)
                          : pattern.substr(bar + 1, end - bar - 1);
            at = end;
        } else if (pattern[at] == '%') {
            const char name = pattern[++at];
            text += name == '%' || name == '[' ? std::string(1, name) : std::string(field(name));
        } else {
            text += pattern[at];
        }
    }
    return text;
}

}  // namespace health
