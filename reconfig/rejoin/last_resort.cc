#include "reconfig/rejoin/last_resort.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "reconfig/rejoin/confirmation.h"
#include "reconfig/rejoin/relation.h"
#include "totem/core/votes.h"

namespace reconfig::rejoin {

namespace {

// ---- the rank of a file

// The first field that differs decides, and the greater rank wins.
struct Rank {
    std::uint64_t base = 0;  // the last version that a majority of the votes before it has stored
    bool serves = false;     // the file is that version, and gives the two rings a majority
    Quorum quorum = Quorum::kNone;
    std::uint64_t version = 0;
    bool was_in_force = false;  // it is confirmed, forced or committed
    std::uint64_t digest = 0;

    friend auto operator<=>(const Rank&, const Rank&) = default;
};

bool was_in_force(const Standing& side) { return !side.is_draft() || side.committed; }

// Whether votes that `rival` accepts have confirmed the file.
bool is_lawful(const Standing& side, const Standing& rival) {
    return side.is_confirmed() && !is_forked_from(side, rival);
}

// A node that lacks the record of those votes ranks the other file too low, so neither gives way.
bool gives_majority(const Encounter& e, const Standing& side, const Standing& rival) {
    std::vector<NodeId> both = side.members;
    both.insert(both.end(), rival.members.begin(), rival.members.end());
    const std::optional<Confirmed>& record = e.origin.confirmed;
    return side.quorum == Quorum::kMajority ||
           (record && record->file == side.file && lists_members(side, rival) &&
            share_of(both, *record).is_majority(totem::Tie::kLoses));
}

// A node without a record has missed none of the files that are older than its own.
std::uint64_t base_of(const Standing& side, const Standing& rival) {
    const auto fork = std::ranges::mismatch(side.forks, rival.forks).in1;
    if (fork != side.forks.end()) {
        return fork->base;
    }
    return side.confirmed.version != 0 ? side.confirmed.version
                                       : std::min(side.file.version, rival.confirmed.version);
}

Rank rank_of(const Encounter& e, const Standing& side, const Standing& rival) {
    return {.base = base_of(side, rival),
            .serves = is_lawful(side, rival) && gives_majority(e, side, rival),
            .quorum = side.quorum,
            .version = side.file.version,
            .was_in_force = was_in_force(side),
            .digest = side.file.digest};
}

bool outranks(const Encounter& e, const Standing& one, const Standing& other) {
    return one.file != other.file && rank_of(e, one, other) > rank_of(e, other, one);
}

// ---- when the lower rank keeps its file

bool is_exempt(const Standing& side) { return side.contest <= Contest::kExempt; }

bool has_exempt_ring(const Encounter& e) { return is_exempt(e.own) || is_exempt(e.theirs); }

// The member takes this node's file as an interrupted change.
bool is_committed_change(const Encounter& e) {
    return e.is_member() && is_committed_after(e.own, e.theirs);
}

// The other node is a majority alone, and may have written until it died. Its stale files could
// displace those of the nodes that have taken its votes away. It gives up its quorum instead, or
// has a committed file in its own tree.
bool has_replaced_them(const Encounter& e) {
    return e.theirs.contest == Contest::kSoleSinceStart && is_lawful(e.theirs, e.own) &&
           was_in_force(e.own) && e.own.file.version > e.theirs.file.version;
}

// That ring first settles its own difference.
bool is_their_ring_mixed(const Encounter& e) {
    return !e.is_member() && e.has_member_like(e.theirs, e.own);
}

// Nothing outside changes a lawful majority. Any other keeps its members, and needs a quorum in
// exchange for its own.
bool is_in_service(const Encounter& e) {
    return !e.is_member() && e.own.quorum == Quorum::kMajority &&
           (is_lawful(e.own, e.theirs) || !lists_members(e.theirs, e.own) ||
            (e.theirs.quorum == Quorum::kNone && !rank_of(e, e.theirs, e.own).serves));
}

// The nodes with which this one has gone on may return.
bool would_remove_majority(const Encounter& e) {
    return e.own.quorum == Quorum::kNone && e.own.outvotes(e.theirs.members) &&
           !std::ranges::includes(e.theirs.listed, e.own.listed) && is_lawful(e.own, e.theirs);
}

// This node would have to give way twice.
bool hears_better_file(const Encounter& e) {
    return std::ranges::any_of(e.peers, [&e](const Peers::value_type& entry) {
        const Peer& third = entry.second;
        return (third.fresh(e.now) || third.current()) && third.standing &&
               third.listing == Listing::kListed && outranks(e, *third.standing, e.theirs);
    });
}

struct Exception {
    std::string_view name;  // as in docs/internals/config-sync.md
    bool (*applies)(const Encounter&) = nullptr;
};

constexpr auto kExceptions = std::to_array<Exception>({
    {.name = "exempt ring", .applies = has_exempt_ring},
    {.name = "committed change", .applies = is_committed_change},
    {.name = "replaced node", .applies = has_replaced_them},
    {.name = "mixed ring", .applies = is_their_ring_mixed},
    {.name = "majority in service", .applies = is_in_service},
    {.name = "absent majority", .applies = would_remove_majority},
    {.name = "better file", .applies = hears_better_file},
});

}  // namespace

Duration time_for_last_resort(const Standing& own, const Peers& peers, NodeId node) {
    // The other node may notice the difference a moment later, and must then fetch and load a file.
    constexpr Duration kTakes = std::chrono::seconds(2);
    const auto peer = peers.find(node);
    if (peer == peers.end() || peer->second.listing != Listing::kListed) {
        return {};
    }
    const std::optional<Standing>& theirs = peer->second.standing;
    const bool may_end =
        theirs && other_votes(own, *theirs) && !is_exempt(own) && !is_exempt(*theirs);
    return may_end ? kTakes : Duration{};
}

bool gives_way_at_last(const Encounter& encounter) {
    const auto applies = [&encounter](const Exception& one) { return one.applies(encounter); };
    return encounter.lists_us() && encounter.has_offer() &&
           other_votes(encounter.own, encounter.theirs) &&
           outranks(encounter, encounter.theirs, encounter.own) &&
           std::ranges::none_of(kExceptions, applies);
}

}  // namespace reconfig::rejoin
