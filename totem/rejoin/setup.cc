#include "totem/rejoin/setup.h"

#include <algorithm>

#include "totem/core/hash.h"

namespace totem::rejoin {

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
    Hasher hasher;
    for (const char c : text) {
        hasher.add(std::uint64_t{static_cast<unsigned char>(c)});
    }
    return hasher.value();
}

// With the configured votes in force, quorum may also come from two_node or a tie-breaker.
bool quorate_without_override(const Votes& votes) {
    return votes.quorate && !votes.raised &&
           (votes.expected >= votes.configured || 2 * votes.present > votes.configured);
}

}  // namespace totem::rejoin
