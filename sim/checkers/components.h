// L7, L10, L11 and L25: the rings follow the connected components of the two-way links, in time,
// and for no other reason. It judges while nothing but cuts, pauses and crashes happen.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "sim/checkers/conditional.h"
#include "sim/model/graph.h"
#include "sim/model/options.h"

namespace sim {

class Components : public Conditional {
  public:
    Components(Findings& findings, const Options& options);

    using Checker::on;
    void on(const ReachChanged& event) override;
    void on(const Started& event) override;
    void on(const Failed& event) override;
    void on(const StateChanged& event) override;
    void on(const Configured& event) override;
    void on(const ContactChanged& event) override;
    void on(const QuorumView& event) override;
    void on(const Woke& event) override { advance(event.where.at); }
    void on_file(const ClusterConfig& file) override { file_ = file; }

  private:
    // What has happened since the rings were last found to be right.
    enum class Since : std::uint8_t {
        kNothing,   // or only cuts that left the components as they were
        kSplit,     // components fell apart, once
        kStall,     // and were whole again before anybody may be excluded
        kAnything,  // more than that
    };
    struct Node {
        RingId ring;
        NodeMask members = 0;
        NodeMask flapping = 0;  // as it reports them
        bool operational = false;
        bool quorate = false;
    };

    void on_resume(Instant now) override;
    // Takes in the changes before `now`, and checks the deadline.
    void advance(Instant now);
    void follow_change(Instant at);
    void check_settled(Instant now);
    void check_quick_exclusion(const Where& where);
    // Before the last change, it reached a member only through others.
    [[nodiscard]] bool needed_relay(std::uint32_t node) const;
    // They need neither a quorum device nor a tie-breaker.
    [[nodiscard]] bool majority(NodeMask nodes) const;
    [[nodiscard]] bool may_have_quorum(NodeMask nodes) const;
    [[nodiscard]] bool running(std::uint32_t node) const { return components_[node] != 0; }
    // Nobody may be excluded, or lose quorum, yet.
    [[nodiscard]] bool too_early(Instant now) const;

    Options options_;
    ClusterConfig file_;
    std::vector<Node> nodes_;
    Graph graph_;
    Graph graph_before_;                             // until the last change is processed
    std::vector<std::pair<Instant, Graph>> recent_;  // earlier graphs, each with its end
    NodeMask alive_ = 0;
    NodeMask paused_ = 0;
    NodeMask unmet_ = 0;                 // they have been in no ring of all nodes since their start
    std::optional<Instant> changed_at_;  // several changes at one instant count as one
    std::vector<NodeMask> components_;
    std::vector<NodeMask> settled_;  // the components when the rings were last right
    Duration formation_bound_;       // for `graph_`
    Since since_ = Since::kAnything;
    Instant disturbed_at_{};
    Instant settled_until_{};  // the last change that found the rings right
    bool deaf_ = false;        // a node has failed to receive since then
    Instant stalled_at_{};     // when the last split began, or a cut just before it
};

}  // namespace sim
