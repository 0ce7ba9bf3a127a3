#include "reconfig/change/device_upkeep.h"

#include <algorithm>

#include "totem/core/check.h"

namespace reconfig::change {

std::optional<ManualDevice> why_device_is_manual(const Layout& layout) {
    if (!layout.ffsplit) {
        return ManualDevice::kNotFfsplit;
    }
    if (layout.uses_sleep()) {
        return ManualDevice::kSleep;
    }
    const auto has_one_vote = [](const auto& entry) { return entry.second.votes == 1; };
    return std::ranges::all_of(layout.nodes, has_one_vote)
               ? std::nullopt
               : std::optional{ManualDevice::kUnequalVotes};
}

bool needs_device_by_hand(const Layout& layout) {
    const bool should_vote =
        layout.ffsplit && device_should_vote(layout.nodes.size(), layout.device_votes == 0);
    return (layout.device_votes != 0 || should_vote) && why_device_is_manual(layout).has_value();
}

DeviceAtJoin plan_device_at_join(const Layout& from, const Layout& to, const Observation& seen) {
    const bool votes = from.device_votes != 0;
    const bool will_vote = from.ffsplit && device_should_vote(to.nodes.size(), !votes);
    if (!votes && !will_vote) {
        return {};
    }
    if (const auto manual = why_device_is_manual(to)) {
        return {.manual = manual};
    }
    const totem::Votes members{to.votes_of(seen.online(from.ids())), to.expected()};
    const bool grows = to.nodes.size() > from.nodes.size();
    return {
        .missing = will_vote ? Nodes{} : without(from.ids(), seen.online(from.ids())),
        .silent = votes && grows && !seen.device_voting && !members.is_majority(totem::Tie::kLoses),
        .will_vote = will_vote};
}

Request plan_device_repair(const Layout& file, std::uint64_t version) {
    TOTEM_CHECK(!why_device_is_manual(file));
    Layout to = file;
    to.device_votes = device_should_vote(file.nodes.size(), file.device_votes == 0) ? 1 : 0;
    // An explicit number includes the device's vote.
    if (file.expected_votes > file.device_votes) {
        to.expected_votes = file.expected_votes - file.device_votes + to.device_votes;
    }
    const bool changes = to.device_votes != file.device_votes;
    return {
        .from = file, .version = version, .to = to, .written = !changes, .concerns_all = changes};
}

}  // namespace reconfig::change
