// S22 and S27: tells the oracle what two sides have done, when a replica gives up an acknowledged
// write. A replica cannot tell which of its writes were acknowledged, so any write may justify what
// it does, while only an acknowledged one binds it.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "sim/oracle/files.h"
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
    void on(const FileSideChosen& event) override;
    void on(const FilesFailed& event) override;
    void on(const ConfigLoaded& event) override {
        nodes_[event.where.node].keepers = event.config.keepers;
    }
    void on(const FilesWoke& event) override { pause(nodes_[event.where.node]); }
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    using Ref = FileLedger::Ref;
    using Choices = std::set<std::pair<Ref, Ref>>;  // the history that is kept, and the other
    // The epochs without an override in which a cfsd was writable, since it last refused writes.
    struct Run {
        std::uint64_t first_epoch = 0;
        bool paused = false;        // or its clock has jumped, which may have ended its service
        NodeMask ever_members = 0;  // also of those that the other members had been in
        bool outlasted = false;     // one of these has been missing from a later epoch
        bool holds = false;         // it has been cut off in the last of them, and holds its writes
    };
    struct Node {
        Run run;
        Run met_with{};  // when `group` formed, since a loser refuses writes before it adopts
        NodeMask group = 0;
        // It was restarted, left the group or lost quorum since it last wrote with another node.
        bool interrupted = true;
        NodeMask keepers = 0;      // by its corosync.conf
        bool keeps_alone = false;  // as the only node that is awake
        bool returning = false;    // it lost power then, and has had no quorum and met nobody since
        NodeMask successors = 0;   // these were overridden while it was off
    };

    static void pause(Node& node) { node.run.paused = node.met_with.paused = true; }
    void follow_run(Run& run, const cfs::Status& status);
    [[nodiscard]] std::set<Ref> states_of(NodeMask group) const;
    [[nodiscard]] bool drops(const Choices& choices, Ref write) const;
    [[nodiscard]] bool is_on_side(std::uint32_t node, Ref own, Ref other) const;
    [[nodiscard]] bool has_third_side(NodeMask group, Ref a, Ref b) const;
    [[nodiscard]] oracle::Meeting meeting(NodeMask group, Ref kept, Ref lost) const;
    [[nodiscard]] bool stayed_in_service(const FileAdopted& event, Ref kept, Ref lost) const;
    [[nodiscard]] bool looks_unacknowledged(Ref write, NodeMask group) const;

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
    bool follows_quorum_;
    std::set<Ref> stale_;  // with these, a keeper has joined its successors
    Choices chosen_;       // by an administrator
    Choices allowed_;      // by the oracle, among histories that have met
};

}  // namespace sim
