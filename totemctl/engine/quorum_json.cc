#include "totemctl/engine/quorum_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "totemctl/engine/quorum_text.h"

namespace totemctl {

namespace {

using nlohmann::ordered_json;

ordered_json device_json(const Member& member) {
    const auto has = [&](VoteFlag flag) { return (member.flags & flag) != 0; };
    if (!has(kDeviceRegistered)) {
        return nullptr;
    }
    return {{"name", member.device_name},
            {"votes", member.device_votes},
            {"alive", has(kDeviceAlive)},
            {"casts_vote", has(kDeviceCastsVote)},
            {"master_wins", has(kDeviceMasterWins)}};
}

}  // namespace

ordered_json members_json(const View& view) {
    ordered_json members = ordered_json::array();
    for (const Member& member : view.members) {
        const auto listed = std::ranges::find(view.listed, member.id, &ListedNode::id);
        members.push_back({{"node_id", totem::raw(member.id)},
                           {"name", listed == view.listed.end() ? "" : listed->name},
                           {"addresses", member.addresses},
                           {"local", member.id == view.self},
                           {"votes", member.votes},
                           {"device", device_json(member)}});
    }
    return members;
}

ordered_json status_json(const View& view) {
    return {{"provider", view.provider},
            {"node_id", totem::raw(view.self)},
            {"ring_id", ring_text(view.ring)},
            {"quorate", view.quorate},
            {"expected_votes", view.sums.expected},
            {"highest_expected", view.sums.highest_expected},
            {"total_votes", view.sums.total},
            {"quorum", view.sums.threshold},
            {"flags", flag_words(view.sums.flags)},
            {"members", members_json(view)}};
}

}  // namespace totemctl
