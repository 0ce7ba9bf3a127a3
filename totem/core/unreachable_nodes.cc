#include "totem/core/unreachable_nodes.h"

#include <algorithm>
#include <cstddef>

namespace totem {

namespace {

// A node that causes no stall for this many consensus timeouts after its back-off starts afresh.
constexpr int kForgetAfter = 30;

}  // namespace

NodeList nodes_to_exclude(const CommitToken& commit, NodeId stuck, bool in_recovery) {
    const auto addresses = commit.addresses.view();
    const auto found = std::ranges::find(addresses, stuck);
    if (found == addresses.end()) {
        return {};
    }
    const CommitEntry& lowest = commit.entries[static_cast<std::size_t>(found - addresses.begin())];
    NodeList lacking;
    NodeList holding;
    bool resends = false;
    for (std::size_t i = 0; i < addresses.size(); ++i) {
        const CommitEntry& entry = commit.entries[i];
        resends = resends || !entry.received_flg;
        if (entry.ring == lowest.ring) {
            (lowest.aru < entry.aru ? holding : lacking).insert(addresses[i]);
        }
    }
    if (!holding.empty()) {
        return holding.size() < lacking.size() ? holding : lacking;
    }
    // It has caught up with its old ring. But if it missed what others resent in RECOVERY, and they
    // must resend again, the new ring would stall in the same way.
    NodeList alone;
    if (in_recovery && resends) {
        alone.insert(stuck);
    }
    return alone;
}

void UnreachableNodes::on_join(const Join& join) {
    const bool excludes_itself = join.from != kNoNode && join.failed.contains(join.from);
    if (excludes_itself && join.from == lagging_ && !suspects_.full()) {
        suspects_.insert(join.from);
    }
}

void UnreachableNodes::suspect(const NodeList& nodes) {
    for (const NodeId node : nodes) {
        if (!suspects_.full()) {
            suspects_.insert(node);
        }
    }
}

void UnreachableNodes::ring_installed(const NodeList& members, Instant now, Duration consensus) {
    back_off_.forget_expired(now, consensus * kForgetAfter);
    for (const NodeId node : suspects_.minus(members)) {
        back_off_.left_out(node, now, consensus);
    }
    suspects_.clear();
}

void UnreachableNodes::hash(Hasher& hasher) const {
    hasher.add(lagging_);
    hasher.add(suspects_);
    back_off_.hash(hasher);
}

}  // namespace totem
