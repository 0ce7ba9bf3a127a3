// Q17: once a quorate ring has synchronised without a node, that node is not quorate in an older
// ring while its totemd runs, and its cfsd does not show files as writable while totemd is paused.
//
// It assumes nothing about the network. docs/reference/properties.md lists the exceptions.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/checkers/known_votes.h"
#include "sim/checkers/overridden.h"
#include "sim/trace/checker.h"

namespace sim {

class Lease : public Checker {
  public:
    Lease(Findings& findings, const Options& options);

    using Checker::on;
    void on(const Started& event) override;
    void on(const Failed& event) override { nodes_[event.where.node].view = {}; }
    void on(const FilesFailed& event) override { nodes_[event.where.node].writable_until = {}; }
    void on(const FaultChanged& event) override { known_.on(event); }
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;
    void on(const DaemonRuns& event) override;
    void on(const FilesWritable& event) override;
    void on(const FileStatus& event) override;

  private:
    struct Exclusion {
        QuorumView ring;
        const char* cause = nullptr;  // why its quorum need not overlap that of the node
    };
    struct Node {
        QuorumView view;
        // The newest quorate ring without it: of those without a cause, and of those with one.
        std::array<std::optional<Exclusion>, 2> left_out_by;
        std::uint64_t counted_ring = 0;
        bool runs = true;
        bool had_device_vote = false;  // since its start
        Instant started_at{};
        Instant writable_until{};
        std::optional<RingId> files_ring;  // that of totemd when cfsd last changed its status
        Instant jump_matters_until{};  // grants from before its clock jumped may last until then
    };

    // Null if the lease promises that `node` has lost quorum when `ring` is quorate.
    [[nodiscard]] const char* excuse(const QuorumView& ring, std::uint32_t node) const;
    // Null unless the view may be quorate with less than a majority, for a documented reason.
    [[nodiscard]] const char* cause_of_two_sides(const QuorumView& view, std::uint32_t other) const;
    // Such a cause excuses a node only while it needs no grant that the newer ring has waited out.
    [[nodiscard]] const char* excuse_by_votes(const Exclusion& by, std::uint32_t index,
                                              Instant now) const;
    // The holder's clock may be a tenth slow.
    [[nodiscard]] Duration longest_grant() const {
        return Duration{options_.networks.detection} * 10 / 9;
    }
    void leave_out(const QuorumView& ring, std::uint32_t index);
    // In a run that changes the votes, no member of its ring still has such a quorum.
    [[nodiscard]] bool has_ended(const Exclusion& by, std::uint32_t node) const;
    void check(std::uint32_t index, Instant now);

    Options options_;
    ConfiguredVotes votes_;
    KnownVotes known_;
    Overridden overridden_;
    NodeMask totemds_;    // the other nodes run corosync, or did so last
    bool needs_fencing_;  // under some version of the file
    std::vector<Node> nodes_;
};

}  // namespace sim
