// L21 to L24: a sound majority goes on writing whatever the other nodes do, a sound node is never
// quarantined, and quarantine ends after a repair. It judges only what users see: the results of
// writes, the log's lines on quarantine, and the members of the ring.
//
// A node is sick from a fault that hits it or its line, until the cluster has got over all faults.
// Load makes no node sick, nor does a disk that takes up to 2 s for a sync, or a line that is long
// from the start.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/conditional.h"
#include "sim/checkers/recovery.h"
#include "sim/checkers/sound_majorities.h"
#include "sim/model/options.h"
#include "sim/trace/promise_record.h"

namespace sim {

class Quarantine : public Conditional {
  public:
    Quarantine(Findings& findings, const Options& options);

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const Started& event) override { recovery_.on(event); }
    void on(const Failed& event) override { recovery_.on(event); }
    void on(const ContactChanged& event) override;
    void on(const StateChanged& event) override;
    void on(const Configured& event) override { recovery_.on(event); }
    void on(const QuorumView& event) override;
    void on(const QuorumInput& event) override { recovery_.on(event); }
    void on(const ConfigLoaded& event) override { recovery_.on(event); }
    void on(const FileStatus& event) override;
    void on(const FilesFailed& event) override { nodes_[event.where.node].in_step = 0; }
    void on(const FileAnswered& event) override;
    void on(const Woke& event) override;
    void on_file(const ClusterConfig& file) override;

  private:
    struct Node {
        Instant wrote_at{};
        Instant judged_from{};
        Instant may_last_until{};    // its last quarantine
        Instant may_resume_until{};  // the same, if that was suspended for want of quorum
        std::size_t in_step = 0;     // replicas, while it is writable without an override
    };

    void on_resume(Instant now) override;
    // The cluster has got over all faults, and each node has written since.
    [[nodiscard]] bool has_recovered(Instant now) const;
    void forget_faults(Instant now);
    // What long lines between these nodes add to the time of a new ring of theirs.
    [[nodiscard]] Duration ring_time(NodeMask nodes) const;
    // For how long the node has not written; no time if it never writes.
    [[nodiscard]] Duration gap(std::uint32_t node, Instant now) const;
    [[nodiscard]] bool all_write(NodeMask nodes, Instant now) const;
    void check_writes(const Where& where);
    void check_ended(const Where& where);
    void check_heavy_loss(const Where& where);

    Options options_;
    ClusterConfig file_;
    std::vector<Node> nodes_;
    Recovery recovery_;  // from the faults that make nodes sick
    SoundMajorities majorities_;
    NodeMask sound_;
    NodeMask writers_;
    bool founded_ = true;  // false from a fault before the first write until that write
    std::vector<fault::Latency> long_lines_;
    Instant changed_at_{};     // when such a fault last began or ended
    bool heavy_loss_ = false;  // since then, all sick nodes lose nine of ten frames
};

}  // namespace sim
