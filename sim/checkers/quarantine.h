// L21 to L24: a sound majority goes on writing whatever the other nodes do, a sound node is never
// quarantined, and quarantine ends after a repair. It judges only what users see: the results of
// writes, the log's lines on quarantine, and the members of the ring.
//
// A node is sick from the first fault that hits it or its line, and sound until then. Load makes no
// node sick, nor does a disk that takes up to 2 s for a sync, or a line that is long from the
// start.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"

namespace sim {

class Quarantine : public Checker {
  public:
    Quarantine(Findings& findings, const Options& options);

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const Started& event) override { nodes_[event.where.node].quarantines = 0; }
    void on(const ContactChanged& event) override;
    void on(const StateChanged& event) override;
    void on(const Configured& event) override;
    void on(const FileAnswered& event) override;
    void on(const Woke& event) override;

  private:
    struct Node {
        Instant wrote_at{};
        NodeMask members = 0;      // of its ring; none while it has left it
        NodeMask quarantines = 0;  // the nodes that it says are in quarantine
    };

    [[nodiscard]] bool in_sound_majority(std::uint32_t node) const;
    // What long lines between the sound nodes add to the time of a new ring of theirs.
    [[nodiscard]] Duration ring_time() const;
    void check_writes(const Where& where);
    void check_ended(const Where& where);
    void check_heavy_loss(const Where& where);

    Options options_;
    std::vector<Node> nodes_;
    NodeMask sound_;
    NodeMask writers_;
    bool founded_ = true;  // false from a fault before the first write until that write
    std::vector<fault::Latency> long_lines_;
    int troubles_ = 0;         // the faults that make nodes sick, and last now
    Instant changed_at_{};     // when one of them last began or ended
    bool heavy_loss_ = false;  // since then, all sick nodes lose nine of ten frames
};

}  // namespace sim
