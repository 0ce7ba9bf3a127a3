#include "totem/link/quarantine.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

// Of a peer that answers only other members, this node sees neither a restart nor the round trip,
// and it alone would quarantine it. After a break, their news may come a little before the direct
// answer.
bool known_only_by_gossip(Instant now, const Contact& contact, Duration timeout) {
    return contact.confirmed_at && contact.echoed_at < *contact.confirmed_at - timeout / 2 &&
           now - contact.steadiness.returned_at() >= timeout / 3;
}

// The last report stands during this node's own breaks, until the others would take it for gone.
bool quarantined_by_others(Instant now, const Contact& self, Duration timeout) {
    return self.quarantined_by != kNoNode &&
           now - self.quarantined_by_at < Steadiness::kGoneAfter * timeout;
}

}  // namespace

std::vector<NodeId> Quarantine::steady_quorum(Instant now, const Contact& contact, Duration silence,
                                              Duration since_break) const {
    std::vector<NodeId> steady;
    for (const Contact& other : table_->contacts()) {
        if (other.node == settings_->config.self ||
            (other.node != contact.node && other.judged() && !other.left &&
             other.steadiness.can_blame(contact.steadiness) &&
             other.steadiness.silence(now) <= silence &&
             now - other.steadiness.returned_at() >= since_break)) {
            steady.push_back(other.node);
        }
    }
    return votes_->quorum_of(steady) == SideQuorum::kExclusive ? steady : std::vector<NodeId>{};
}

bool Quarantine::applies(Instant now, const Contact& contact) const {
    const Timing& timing = settings_->timing;
    const bool reported =
        contact.quarantined_by != kNoNode && now - contact.quarantined_by_at <= timing.recent;
    return finds_unsteady(now, contact) ||
           (reported && contact.judged() && !contact.left &&
            std::ranges::binary_search(steady_quorum(now, contact, timing.contact),
                                       contact.quarantined_by));
}

bool Quarantine::finds_unsteady(Instant now, const Contact& contact) const {
    const Duration timeout = settings_->timing.contact;
    return contact.steadiness.unsteady() && contact.judged() && !contact.left &&
           !known_only_by_gossip(now, contact, timeout) &&
           !steady_quorum(now, contact, timeout).empty();
}

bool Quarantine::accuses_steady_node(Instant now, const Contact& sender, Bytes frame) const {
    const Duration timeout = settings_->timing.contact;
    const auto half_full_at = sender.steadiness.half_full_at();
    if (!half_full_at || now - *half_full_at >= 3 * timeout) {
        return false;  // no member quarantines it
    }
    const auto join = decode_join(frame);
    // The ring answers an accusation of this node by excluding its sender.
    return join && !join->failed.empty() && !join->failed.contains(settings_->config.self) &&
           join->failed.contains_any(NodeList(steady_quorum(now, sender, timeout)));
}

void Quarantine::tick(Instant now, bool in_force, std::vector<Trace>& traces) {
    const Timing& timing = settings_->timing;
    const Duration limit = Steadiness::break_after(timing);
    const Duration passed = std::min(now - std::exchange(ticked_at_, now), timing.unit);
    const std::vector<NodeId> before = std::exchange(reported_, {});
    for (const Contact& contact : table_->contacts()) {
        // After a stall of the whole network, a distant peer answers a round trip after the others.
        if (contact.judged() && contact.steadiness.silence(now) > limit &&
            !known_only_by_gossip(now, contact, timing.contact) &&
            !steady_quorum(now, contact, limit, contact.steadiness.trip() + limit).empty()) {
            table_->charge(now, contact.node, passed);
        }
        if (const bool own = in_force && finds_unsteady(now, contact); own != contact.quarantined) {
            table_->set_quarantined(contact.node, own);
        }
        const bool quarantined = contact.node == settings_->config.self
                                     ? quarantined_by_others(now, contact, timing.contact)
                                     : in_force && applies(now, contact);
        if (quarantined) {
            reported_.push_back(contact.node);
        }
        if (quarantined != std::ranges::binary_search(before, contact.node)) {
            const Withdrawal reason = quarantined ? Withdrawal::kQuarantined : Withdrawal::kNone;
            traces.push_back(
                {TraceKind::kWithdrawn, contact.node, {}, static_cast<std::uint64_t>(reason)});
        }
    }
}

std::vector<ContactStatus> Quarantine::marked(std::vector<ContactStatus> peers) const {
    for (ContactStatus& status : peers) {
        if (std::ranges::binary_search(reported_, status.peer)) {
            status.withdrawal = Withdrawal::kQuarantined;
        }
    }
    return peers;
}

}  // namespace totem::link
