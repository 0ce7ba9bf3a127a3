// Nodes that are heard and do not hear: a firewall or a broken path of one direction.
//
// Every sign of such a node's ring makes this one gather, only to find again that it does not
// agree, and while nodes gather nothing is delivered. So from the second time in a row on, its
// messages and merge_detects are left alone for a while, each time longer, fifteen consensus
// timeouts at most. A join that names this node proves that it hears again and ends that at once:
// whoever hears a ring gathers with it (totem.md 6.1). Only two that took each other for deaf, one
// after the other, wait until the first of them forgets.
//
// Source: properties.md L7; docs/internals/protocol.md, "Nodes that do not hear".
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "totem/core/fixed_vector.h"
#include "totem/core/hash.h"
#include "totem/core/node_list.h"

namespace totem {

class DeafNodes {
  public:
    // With `at_once`, the back-off starts the first time instead of the second.
    explicit DeafNodes(bool at_once = false) : first_times_(at_once ? 1 : 0) {}

    // A ring was installed without `node`, which was not in the one before either.
    void left_out(NodeId node, Instant now, Duration consensus) {
        auto* found = find(node);
        if (found == entries_.end()) {
            if (entries_.full()) {
                return;
            }
            entries_.push_back({.node = node, .times = first_times_, .alone_until = now});
            found = find(node);
        }
        found->alone_until = now + consensus * ((1U << found->times) - 1);
        found->times = std::min(found->times + 1, kDoublings);
    }
    // It named this node among those that it hears.
    void hears(NodeId node) {
        const auto* found = find(node);
        if (found != entries_.end()) {
            entries_.erase(static_cast<std::size_t>(found - entries_.begin()));
        }
    }
    // Forgets the nodes whose back-off ended more than `period` ago.
    void forget_expired(Instant now, Duration period) {
        for (std::size_t i = entries_.size(); i > 0; --i) {
            if (now - entries_[i - 1].alone_until > period) {
                entries_.erase(i - 1);
            }
        }
    }
    [[nodiscard]] bool leave_alone(NodeId node, Instant now) const {
        return std::ranges::any_of(entries_.view(), [&](const Entry& entry) {
            return entry.node == node && now < entry.alone_until;
        });
    }
    void hash(Hasher& hasher) const {
        for (const Entry& entry : entries_) {
            hasher.add(entry.node);
            hasher.add(std::uint64_t{entry.times});
            hasher.add(std::optional<Instant>(entry.alone_until));
        }
    }

  private:
    static constexpr std::uint32_t kDoublings = 4;
    struct Entry {
        NodeId node = kNoNode;
        std::uint32_t times = 0;  // in a row
        Instant alone_until;
    };

    [[nodiscard]] Entry* find(NodeId node) {
        return std::ranges::find(entries_, node, &Entry::node);
    }

    std::uint32_t first_times_;
    FixedVector<Entry, kProcessorsMax> entries_;
};

}  // namespace totem
