#include "pvecm/lowered_votes.h"

#include <algorithm>
#include <iterator>

#include "totem/core/text.h"
#include "totem/core/votes.h"

namespace pvecm {

std::vector<ListedNode> missing_nodes(const View& view) {
    std::vector<ListedNode> missing;
    std::copy_if(view.listed.begin(), view.listed.end(), std::back_inserter(missing),
                 [&](const ListedNode& node) {
                     return std::none_of(
                         view.members.begin(), view.members.end(),
                         [&](const Member& member) { return member.id == node.id; });
                 });
    return missing;
}

std::string to_string(const std::vector<ListedNode>& nodes) {
    return totem::joined(nodes, ", ", [](const ListedNode& node) {
        return totem::text("{} (node {}, {})", node.name.empty() ? node.address : node.name,
                           totem::raw(node.id), votes_text(node.votes));
    });
}

std::string lowered_votes_text(const View& view) {
    const auto missing = missing_nodes(view);
    const std::uint32_t in_force = view.sums.highest_expected;
    if (!view.votequorum || missing.empty() || in_force >= view.configured_votes) {
        return {};
    }
    return totem::text(
        "\n"
        "Lowered expected votes\n"
        "----------------------\n"
        "Configured votes: {}\n"
        "In force:         {}\n"
        "Until return of:  {}\n",
        view.configured_votes, in_force, to_string(missing));
}

totem::Result<void> check_expected_votes(const View& view, std::uint32_t votes) {
    const totemctl::VoteSums& sums = view.sums;
    if (sums.total == 0) {
        return std::unexpected{
            "no node that is present has a vote, so no number gives quorum. Start a node with "
            "votes, or run pvecm explain for the way to go on without it"};
    }
    if (votes < sums.total) {
        const bool device = (sums.flags & totemctl::kDeviceCastsVote) != 0;
        return std::unexpected{totem::text(
            "expecting {} would be fewer than the {} that are present{}: expect {} or more",
            votes_text(votes), sums.total, device ? ", the quorum device's among them" : "",
            sums.total)};
    }
    // The votes of a device stay expected while it does not vote.
    const auto self = std::ranges::find(view.members, view.self, &Member::id);
    if (self != view.members.end() && (sums.flags & totemctl::kDeviceCastsVote) == 0 &&
        self->device_votes != 0 && sums.total <= self->device_votes) {
        return std::unexpected{
            "the quorum device does not vote, and no number gives quorum without it. pvecm "
            "explain says why. If the device is gone for good, and each removed node is "
            "switched off, run: pvecm qdevice remove"};
    }
    // Who has quorum may not raise them so far that it is lost, of two nodes neither.
    const bool either = (sums.flags & totemctl::kTwoNode) != 0 && !view.quorate;
    const std::uint64_t needed = either ? 1 : totem::Votes::majority_of(votes);
    if (needed <= sums.total || (!view.quorate && votes >= sums.highest_expected)) {
        return {};
    }
    const std::uint64_t most = totem::Votes::highest_total_for(sums.total);
    return std::unexpected{totem::text(
        "expecting {} would need {} present for quorum, and here there {}{}{}", votes_text(votes),
        needed, sums.total == 1 ? "is " : "are ", sums.total,
        most == 0 ? std::string{}
                  : totem::text(": expect {}{}", sums.total,
                                most == sums.total ? "" : totem::text(" to {}", most)))};
}

}  // namespace pvecm
