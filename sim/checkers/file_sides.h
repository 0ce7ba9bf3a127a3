// S22 and S23: where an override has parted histories, writes decide. An acknowledged write leaves
// the tree only for a side that wrote and had a majority, or by an administrator's choice; and the
// replicas ask for a choice only when two sides wrote and neither had a majority.
//
// It may also leave for a side that the rule prefers (side_rule.h), but a running majority stays.
// With two_node neither node is a majority. Of two clusters, a node that was interrupted loses.
//
// What a side did is read from the ledger: who acknowledged what, under which votes. A replica
// cannot tell which of its stored writes were acknowledged, so any stored write may justify what it
// does, while only an acknowledged one binds it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileSides : public Checker {
  public:
    FileSides(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
              bool follows_quorum)
        : Checker("file-sides", findings),
          ledger_(&ledger),
          nodes_(nodes),
          follows_quorum_(follows_quorum) {}

    using Checker::on;
    void on(const FileAdopted& event) override;
    void on(const FileStatus& event) override;
    void on(const FilesStarted& event) override { nodes_[event.where.node].interrupted = true; }
    void on(const QuorumView& event) override {
        nodes_[event.where.node].interrupted |= !event.quorate;
    }

  private:
    using Ref = FileLedger::Ref;
    // What one history has done since it parted from another.
    struct Side {
        bool wrote = false;
        bool majority = false;               // at some time
        std::optional<Instant> committed{};  // when a majority first acknowledged a write
    };
    // A state that a replica left for another history.
    struct Left {
        Ref place{};
        Instant at{};
    };
    struct Node {
        std::vector<Left> left;
        bool writable = false;
        bool conflict = false;
        // It was restarted, left the group or lost quorum since it last wrote with another node.
        bool interrupted = true;
        Instant read_only_since{};
    };

    [[nodiscard]] Side side(Ref own, Ref other) const;
    [[nodiscard]] bool other_cluster_wins(std::uint32_t node, Ref before, Ref after) const;
    [[nodiscard]] std::vector<Ref> histories(NodeMask members, Instant since) const;
    [[nodiscard]] bool needs_choice(Ref a, Ref b, Instant since) const;

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
    bool follows_quorum_;
};

}  // namespace sim
