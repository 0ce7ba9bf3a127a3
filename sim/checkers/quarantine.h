// L21 to L24: a peer is quarantined when its outages call for that, and only then. The others' ring
// then stands without it, as it does beside a node that loses most frames. For runs in which
// nothing but cuts, pauses, crashes, long lines and heavy loss happen.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/quarantine_bounds.h"
#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"

namespace sim {

class Quarantine : public Checker {
  public:
    Quarantine(Findings& findings, const Options& options);

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const ReachChanged& event) override;
    void on(const Started& event) override;
    void on(const Failed& event) override;
    void on(const ContactChanged& event) override;
    void on(const StateChanged& event) override;
    void on(const Configured& event) override;
    void on(const Woke& event) override;

  private:
    // One node's dealings with one peer.
    struct Pair {
        std::optional<Instant> quarantined_at;
        Instant released_at{};
        std::optional<Instant> unsettled_at;  // the ring was, although the peer is kept out
        std::optional<Instant> alone_at;  // since then, the node has no majority without the peer
        Instant witness_at{};             // since then, the witnesses are the same
        NodeMask witnesses = 0;
        const char* counted = nullptr;  // the last property that this episode was counted for
    };
    struct Node {
        std::vector<Pair> peers;
        NodeMask members = 0;  // of its ring; none while it has left it
        Instant runs_from{};
    };

    // Takes in the changes before `now`. False: the run is past its faults.
    bool advance(Instant now);
    void follow_change(Instant at);
    void check_allowed(const Where& where, std::uint32_t peer);
    void check_due(const Where& where, std::uint32_t peer);
    void check_kept_out(const Where& where, std::uint32_t peer);
    void check_whole(const Where& where);
    // The latest or earliest time since which a witness quarantines the peer.
    [[nodiscard]] std::optional<Instant> since_all(std::uint32_t peer) const;
    [[nodiscard]] std::optional<Instant> since_any(std::uint32_t peer) const;
    [[nodiscard]] Duration ring_bound() const;
    void count(Pair& pair, const char* property);

    Options options_;
    QuarantineBounds bounds_;
    QuarantineBounds::Truth truth_;
    std::optional<Instant> changed_at_;  // several changes at one instant count as one
    NodeMask started_ = 0;               // at that instant
    Instant calm_from_{};
    Instant lossy_from_{};
    std::vector<Node> nodes_;
};

}  // namespace sim
