#include "reconfig/change/rules.h"

#include <algorithm>
#include <utility>

namespace reconfig::change {

namespace {

using Kind = Obstacle::Kind;

template <typename Predicate>
Nodes members_where(const Nodes& nodes, const Observation& seen, Predicate predicate) {
    Nodes found = seen.online(nodes);
    std::erase_if(found, [&](NodeId id) { return !predicate(id, seen.members.at(id)); });
    return found;
}

Nodes replicas_among(const Nodes& nodes, const Observation& seen) {
    return members_where(nodes, seen, [](NodeId, const Member& one) { return one.replica; });
}

Check check_members_follow(const Nodes& nodes, std::uint64_t version, const Observation& seen) {
    const auto stuck = [&](NodeId id, const Member&) { return !seen.follows(id); };
    if (Check check = blocked_by(Kind::kCannotFollow, members_where(nodes, seen, stuck))) {
        return check;
    }
    return blocked_by(Kind::kNotRunning, not_running(nodes, version, seen));
}

Check check_all_can_return(const Layout& from, std::uint64_t version, const Layout& to,
                           const Observation& seen) {
    const Nodes nodes = staying(from, to);
    if (Check check = blocked_by(Kind::kOffline, without(nodes, seen.online(nodes)))) {
        return check;
    }
    if (Check check = blocked_by(Kind::kNotStored, not_stored(nodes, version, seen))) {
        return check;
    }
    const bool self_stays = std::ranges::count(nodes, seen.self) != 0;
    const auto unreached = [&](NodeId id, const Member& member) {
        return self_stays && id != seen.self &&
               std::ranges::none_of(kept_links(from, to, seen.self, id),
                                    [&](LinkId link) { return member.links.contains(link); });
    };
    return blocked_by(Kind::kNoOtherLink, members_where(nodes, seen, unreached));
}

}  // namespace

Nodes Observation::online(Nodes nodes) const {
    std::erase_if(nodes, [this](NodeId id) { return !members.contains(id); });
    return nodes;
}

bool Observation::follows(NodeId member) const {
    const Member& one = members.at(member);
    // A file written under an override is not confirmed, so a member may decline to fetch it.
    return one.replica || (sealed && one.stored.has_value() && lowered_to == 0);
}

Check blocked_by(Kind kind, Nodes nodes) {
    return nodes.empty() ? Check{} : Obstacle{kind, std::move(nodes)};
}

std::uint64_t votes_present(const Layout& layout, const Observation& seen, NodeId joining) {
    return layout.votes_of(without(seen.online(layout.ids()), {joining})) +
           layout.votes_of({joining}) + (seen.device_voting ? layout.device_votes : 0);
}

Check check_old_majority(const Layout& from, const Layout& to, const Observation& seen) {
    const Nodes stay = staying(from, to);
    const Nodes removed = without(from.ids(), stay);
    // Started again with their old file, they would be a second cluster. So no cfsd installs the
    // new one, even if this node only removes itself.
    const bool removes_majority = from.share_of(removed).is_majority(totem::Tie::kLoses);
    if (seen.online(removed).empty() || (to.nodes.size() == 1 && !removes_majority) ||
        from.share_of(replicas_among(stay, seen)).is_majority(totem::Tie::kLoses)) {
        return std::nullopt;
    }
    const Nodes online = seen.online(stay);
    if (from.share_of(online).is_majority(totem::Tie::kLoses)) {
        return Obstacle{Kind::kTooFewReplicas, without(online, replicas_among(stay, seen))};
    }
    return Obstacle{Kind::kRemovesTooMany, without(stay, online), from.votes_of(online),
                    from.node_votes()};
}

Check check_old_replicas(const Layout& from, const Layout& to, const Observation& seen) {
    const Nodes online = seen.online(from.ids());
    if (seen.lowered_to != 0 || to.nodes.size() == 1 ||
        from.share_of(online).is_majority(from.tie_of(online))) {
        return std::nullopt;
    }
    return Obstacle{Kind::kNoOldMajority, without(from.ids(), online), from.votes_of(online),
                    from.node_votes()};
}

Check check_replicas(const Layout& to, const Observation& seen, NodeId joining) {
    const Nodes replicas = replicas_among(without(to.ids(), {joining}), seen);
    const bool spares_device =
        totem::Votes{to.votes_of(seen.online(to.ids())), to.expected()}.is_majority(
            totem::Tie::kLoses);
    const Nodes catching_up = members_where(
        without(to.ids(), {joining}), seen,
        [&](NodeId, const Member& one) { return spares_device && one.lacks_device_vote; });
    // These and the joining node add their votes, but break no tie before they have the files.
    const totem::Votes votes{to.votes_of(replicas) + to.votes_of(without(catching_up, replicas)) +
                                 to.votes_of({joining}),
                             to.node_votes()};
    if (votes.is_majority(to.tie_of(replicas))) {
        return std::nullopt;
    }
    // If all members are synced, the ring's quorum decides.
    return blocked_by(Kind::kTooFewReplicas, without(seen.online(to.ids()), replicas));
}

Nodes not_running(const Nodes& nodes, std::uint64_t version, const Observation& seen) {
    return members_where(nodes, seen,
                         [&](NodeId, const Member& one) { return one.running < version; });
}

Nodes not_stored(const Nodes& nodes, std::uint64_t version, const Observation& seen) {
    return members_where(nodes, seen, [&](NodeId, const Member& one) {
        return one.stored.value_or(one.running) < version;
    });
}

Check check_stored(const Layout& layout, std::uint64_t version, const Observation& seen) {
    const Nodes behind = not_stored(layout.ids(), version, seen);
    const Nodes stored = without(seen.online(layout.ids()), behind);
    return layout.share_of(stored).is_majority(totem::Tie::kLoses)
               ? std::nullopt
               : blocked_by(Kind::kNotStored, behind);
}

Check check_ready(const Layout& from, std::uint64_t version, const Layout& to,
                  const Observation& seen) {
    const Nodes stay = staying(from, to);
    if (needs_all_members(from, to)) {
        if (Check check = check_members_follow(stay, version, seen)) {
            return check;
        }
    }
    if (takes_address(from, to)) {
        return check_all_can_return(from, version, to, seen);
    }
    // A member that is being removed counts too: it could start again with the older votes.
    return same_votes(from, to) ? std::nullopt : check_stored(from, version, seen);
}

}  // namespace reconfig::change
