// Layout: the part of a corosync.conf that decides who has quorum and who can reach whom.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "totem/core/types.h"
#include "totem/core/votes.h"

namespace reconfig::change {

using totem::kNoNode;
using totem::LinkId;
using totem::NodeId;

using Nodes = std::vector<NodeId>;  // ascending

struct Node {
    std::uint32_t votes = 1;
    std::map<LinkId, std::string> addresses = {};  // only compared, never parsed
    bool asleep = false;                           // see sleep.h
    std::optional<std::uint32_t> own_votes = {};   // of a keeper: `votes` without the extra ones

    friend bool operator==(const Node&, const Node&) = default;
};

struct Layout {
    std::map<NodeId, Node> nodes = {};
    std::uint32_t device_votes = 0;    // 0 without a quorum device
    std::uint32_t expected_votes = 0;  // quorum.expected_votes; 0 if the file has none
    bool two_node = false;
    NodeId tie_break = kNoNode;  // whose half of the replicas may write; kNoNode: the lowest id
    // It has a device of totem::config::DeviceKind::kFfsplit, which is paused if it has no votes.
    bool ffsplit = false;

    [[nodiscard]] Nodes ids() const;
    [[nodiscard]] Nodes sleepers() const;
    [[nodiscard]] Nodes awake() const;
    // Whether a node is asleep or has extra votes.
    [[nodiscard]] bool uses_sleep() const;
    // Nodes that are not listed have no vote.
    [[nodiscard]] std::uint64_t votes_of(const Nodes& some) const;
    [[nodiscard]] std::uint64_t node_votes() const { return votes_of(ids()); }
    // Their part of the nodes' votes.
    [[nodiscard]] totem::Votes share_of(const Nodes& some) const {
        return {votes_of(some), node_votes()};
    }
    // For writing files: a half needs the tie-break node, and no quorum device.
    [[nodiscard]] totem::Tie tie_of(const Nodes& replicas) const;
    // The votes that are expected without an override, the device's included.
    [[nodiscard]] std::uint64_t expected() const;
    [[nodiscard]] std::set<LinkId> links() const;
    [[nodiscard]] NodeId tie_break_node() const;

    friend bool operator==(const Layout&, const Layout&) = default;
};

// The nodes of `from` that `to` lists too.
[[nodiscard]] Nodes staying(const Layout& from, const Layout& to);
[[nodiscard]] bool same_votes(const Layout& from, const Layout& to);
// The links on which two staying nodes both keep their addresses.
[[nodiscard]] std::set<LinkId> kept_links(const Layout& from, const Layout& to, NodeId one,
                                          NodeId other);
// Whether a staying node loses an address. A node with an older file may depend on that address.
[[nodiscard]] bool takes_address(const Layout& from, const Layout& to);
// Whether a node is added or an address changes. The ring then works only if all members know.
[[nodiscard]] bool needs_all_members(const Layout& from, const Layout& to);
// Staying nodes that keep no link with some other. Nodes reload at different moments, so one step
// must leave this empty.
[[nodiscard]] Nodes disconnected(const Layout& from, const Layout& to);

[[nodiscard]] Nodes without(Nodes nodes, const Nodes& others);

}  // namespace reconfig::change
