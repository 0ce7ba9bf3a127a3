#include "totem/link/holds.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

// Of a peer that answers only other members, this node sees neither a restart nor the round trip,
// and it alone would hold it. After a break, their news may come a little before the direct answer.
bool known_only_by_gossip(Instant now, const Contact& contact, Duration timeout) {
    return contact.confirmed_at && contact.echoed_at < *contact.confirmed_at - timeout / 2 &&
           !contact.steadiness.broke_lately(now, timeout / 9);
}

}  // namespace

std::vector<NodeId> Holds::steady_quorum(Instant now, const Contact& contact) const {
    std::vector<NodeId> steady;
    for (const NodeId node : candidates_) {
        const Contact* other = table_->find(node);
        if (node == settings_->config.self ||
            (other != nullptr && other->judged() &&
             other->steadiness.much_nearer_than(contact.steadiness) &&
             other->steadiness.outlasted(contact.steadiness, now,
                                         Steadiness::timeout_of(*settings_)))) {
            steady.push_back(node);
        }
    }
    return votes_->quorum_of(steady) == SideQuorum::kExclusive ? steady : std::vector<NodeId>{};
}

bool Holds::holds(Instant now, const Contact& contact) const {
    const Duration timeout = Steadiness::timeout_of(*settings_);
    return contact.judged() && !contact.left && contact.steadiness.keeps_breaking(now, timeout) &&
           !known_only_by_gossip(now, contact, timeout) && !steady_quorum(now, contact).empty();
}

bool Holds::accuses_steady_node(Instant now, const Contact& sender, Bytes frame) const {
    if (!sender.steadiness.broke_lately(now, Steadiness::timeout_of(*settings_))) {
        return false;
    }
    const auto join = decode_join(frame);
    // The ring answers an accusation of this node by excluding its sender.
    return join && !join->failed.empty() && !join->failed.contains(settings_->config.self) &&
           join->failed.contains_any(NodeList(steady_quorum(now, sender)));
}

void Holds::report(Instant now, bool in_force, std::vector<Trace>& traces) {
    const std::vector<NodeId> before = std::exchange(reported_, {});
    for (const Contact& contact : table_->contacts()) {
        const bool held = in_force && holds(now, contact);
        if (held) {
            reported_.push_back(contact.node);
        }
        if (held != std::ranges::binary_search(before, contact.node)) {
            const Withdrawal reason = held ? Withdrawal::kHeld : Withdrawal::kNone;
            traces.push_back(
                {TraceKind::kWithdrawn, contact.node, {}, static_cast<std::uint64_t>(reason)});
        }
    }
}

std::vector<ContactStatus> Holds::marked(std::vector<ContactStatus> peers) const {
    for (ContactStatus& status : peers) {
        if (std::ranges::binary_search(reported_, status.peer)) {
            status.withdrawal = Withdrawal::kHeld;
        }
    }
    return peers;
}

}  // namespace totem::link
