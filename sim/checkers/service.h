// L13 to L16 and L19: while a fault lasts for which the manual promises something
// (sim/model/promise.h), writers get what was promised. It judges only what users see: the result
// and the time of each write, the modes of the files, the members of the ring, and
// /etc/pve/.status.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/conditional.h"
#include "sim/model/promise.h"
#include "sim/trace/promise_record.h"

namespace sim {

class Service : public Conditional {
  public:
    Service(Findings& findings, const Options& options);

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const ContactChanged& event) override;
    void on(const Configured& event) override;
    void on(const FileAsked& event) override;
    void on(const FileAnswered& event) override;
    void on(const FileStatus& event) override;
    void on(const FilesWritable& event) override;
    void on(const FilesFailed& event) override { nodes_[event.where.node].asked.clear(); }

  private:
    struct Node {
        std::optional<Instant> served_from;
        std::map<std::uint64_t, Instant> asked;  // the writes without a reply
        std::uint64_t fetched = 0;               // bytes, while it catches up
        NodeMask awaited = 0;  // the replicas that its writes wait for, by its status
        Instant writable_until{};
        int returns = 0;  // each soon after the one before
        Instant returned_at{};
    };

    void on_resume(Instant now) override;
    // Takes in the faults that changed before `now`, and checks the deadlines.
    void advance(Instant now);
    void follow_change(Instant at);
    void expect_service(NodeMask served);
    [[nodiscard]] bool may_flap(NodeMask nodes, Instant at) const;
    void note_returns(Instant at);
    [[nodiscard]] NodeMask served_at(Instant at) const;
    // Under random loss, a small excess is only noted, for the campaign to judge.
    [[nodiscard]] bool exceeds(Duration took, Duration limit);
    void check_waits(const Where& where);
    void check_median(const Where& where, Duration took);
    [[nodiscard]] std::string circumstances() const;

    Options options_;
    Duration usual_;
    std::vector<Node> nodes_;
    Schedule faults_;                    // that last now
    std::optional<Instant> changed_at_;  // several changes at one instant count as one
    bool began_ = false;                 // a fault did then
    bool ended_ = false;
    std::string last_change_ = "the start";
    Promise promise_;
    bool lossy_ = false;   // the promise is for a time of random loss
    bool late_ = false;    // a write has exceeded a limit in that time
    bool masked_ = false;  // the last fault hit a steady cluster, and keeps its ring
    Instant since_{};      // of promise_
    Transition transition_;
    Instant steady_at_{};         // when the transition is over
    std::deque<Duration> times_;  // of the last writes since then
};

}  // namespace sim
