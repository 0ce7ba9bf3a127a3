#include "health/catalogue.h"

#include <algorithm>
#include <array>

namespace health {

namespace {

// What several rows share. A unit that has failed several times starts only after reset-failed.
constexpr std::string_view kStartRing =
    "systemctl reset-failed [totemd|corosync]; systemctl start [totemd|corosync]";
constexpr std::string_view kRestartRing = "systemctl restart [totemd|corosync]";
constexpr std::string_view kStartCfsd = "systemctl reset-failed cfsd; systemctl start cfsd";
constexpr std::string_view kRestartCfsd = "systemctl restart cfsd";
constexpr std::string_view kEndLocalMode =
    "p=$(cat /run/cfsd.pid) && kill $p && tail --pid=$p -f /dev/null && systemctl start cfsd";
constexpr std::string_view kLeave = "[pvecm leave|systemctl disable --now corosync]";
constexpr std::string_view kIfOff = "Only if you are sure that each missing node is off";
constexpr std::string_view kIfSameChange =
    "If the other nodes have the same change, and the new addresses work";
constexpr std::string_view kIfAllRestarted =
    "If every node was restarted with the change, stop HA. Then, to go back";
constexpr std::string_view kIfNoPmxcfs =
    "A node that still runs pmxcfs and missed the move to cfsd is locked out on purpose. If there "
    "is one, copy no key, and run 'quorate-move install PACKAGE.deb --cfsd --local' there.";
constexpr std::string_view kMoveNode =
    "Unless you are moving the cluster back to pmxcfs, install the package quorate on %n.";
constexpr std::string_view kEndCycle =
    "Remove the line After= or Before= that closes the cycle, and run 'systemctl daemon-reload'. "
    "cfsd starts before the ring daemon, as pmxcfs does.";
constexpr std::string_view kFreeFiles =
    "Delete what does not belong there: 'du -a --apparent-size /etc/pve' shows the sizes.";

constexpr auto kRows = std::to_array<Problem>({
    {.cause = Cause::kUnlisted},
// NOLINTBEGIN(cppcoreguidelines-macro-usage)
#define PROBLEM(id, word, level, ...) \
    {.cause = Cause::id, .name = (word), .severity = Severity::level, __VA_ARGS__},
#define VARIANT(id, word, level, ...) \
    {.cause = Cause::id, .variant = (word), .severity = Severity::level, __VA_ARGS__},
// NOLINTEND(cppcoreguidelines-macro-usage)
#include "health/catalogue/all.def"
});

const Problem* find_row(Cause cause, std::string_view variant) {
    const auto* found = std::ranges::find_if(
        kRows, [&](const Problem& row) { return row.cause == cause && row.variant == variant; });
    return found == kRows.end() ? nullptr : found;
}

}  // namespace

std::span<const Problem> catalogue() { return std::span(kRows).subspan(1); }

Problem problem_of(Cause cause, std::string_view variant) {
    const Problem& general = *find_row(cause, "");
    const Problem* special = find_row(cause, variant);
    Problem row = special == nullptr ? general : *special;
    row.name = general.name;
    row.traits |= general.traits;
    row.text = row.text.empty() ? general.text : row.text;
    return row;
}

Cause cause_called(std::string_view name) {
    const auto* found = std::ranges::find(kRows, name, &Problem::name);
    return found == kRows.end() ? Cause::kUnlisted : found->cause;
}

std::string_view to_string(Severity severity) {
    if (severity == Severity::kWarning) {
        return "warning";
    }
    return severity == Severity::kMinor ? "minor" : "critical";
}

}  // namespace health
