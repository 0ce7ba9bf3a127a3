#include "reconfig/rejoin/setup.h"

#include <algorithm>

#include "totem/core/hash.h"
#include "totem/core/votes.h"

namespace reconfig::rejoin {

const ListedNode* Setup::find(NodeId id) const {
    const auto found = std::ranges::find(nodes, id, &ListedNode::id);
    return found == nodes.end() ? nullptr : &*found;
}

NodeId Setup::node_at(const Endpoint& endpoint) const {
    const auto found = std::ranges::find_if(nodes, [&endpoint](const ListedNode& node) {
        return std::ranges::count(node.endpoints, endpoint) != 0;
    });
    return found == nodes.end() ? kNoNode : found->id;
}

std::string Setup::own_name() const {
    const ListedNode* own = find(self);
    return own == nullptr ? std::string() : own->name;
}

std::uint64_t digest_of(std::string_view text) {
    totem::Hasher hasher;
    for (const char c : text) {
        hasher.add(std::uint64_t{static_cast<unsigned char>(c)});
    }
    return hasher.value();
}

// With the configured votes in force, quorum may also come from a tie-breaker.
Quorum quorum_of(const QuorumFacts& votes) {
    if (!votes.quorate) {
        return Quorum::kNone;
    }
    // During a reload, other members' votes look raised, or the expected ones lowered.
    if (totem::Votes{votes.by_file, votes.configured}.is_majority(totem::Tie::kLoses)) {
        return Quorum::kMajority;
    }
    const bool unaided =
        totem::Votes{votes.present, votes.configured}.is_majority(totem::Tie::kLoses) ||
        (votes.expected >= votes.configured && !votes.two_node);
    return unaided && !votes.raised ? Quorum::kMajority : Quorum::kOverride;
}

const RingMember* RingState::find(NodeId id) const {
    const auto found = std::ranges::lower_bound(members, id, {}, &RingMember::id);
    return found == members.end() || found->id != id ? nullptr : &*found;
}

}  // namespace reconfig::rejoin
