// N4, N5, N6 and N14: what nodes report about their paths, and which ones they use, agrees with
// what the networks really do. It judges while only networks fail, or nodes crash.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/conditional.h"
#include "sim/model/options.h"

namespace sim {

class PathHealth : public Conditional {
  public:
    PathHealth(Findings& findings, const Options& options);

    using Checker::on;
    void on(const Started& event) override;
    void on(const Failed& event) override;
    void on(const FaultChanged& event) override;
    void on(const NetworksChanged& event) override;
    void on(const PathReported& event) override;
    void on(const TokenSent& event) override;
    void on(const DatagramSent& event) override;
    void on(const LinkFrameArrived& event) override;

  private:
    // What one end says about one direction.
    struct Report {
        totem::link::Fault fault = totem::link::Fault::kNone;
        bool down = false;  // the whole path
        Instant since{};    // of `fault`
    };
    struct History {
        Instant since{};  // of the present condition, or of the last start or reload of an end
        std::optional<Instant> troubled_until;  // it last did not work
        std::optional<Instant> faulty_until;    // likewise, but a single short burst does not count
        std::optional<Instant> detached_until;
        bool bursts_only = false;  // the present outage is not close behind another
        bool lossy = false;        // it has been anything but clean or down
        std::uint32_t outages = 0;
        Report by_sender;
        Report by_receiver;
        Instant used_at{};
        std::uint32_t tokens_elsewhere = 0;  // since used_at
        Instant round{};                     // when the last round that arrived was sent
        bool round_late = false;
        std::uint32_t late_rounds = 0;      // in a row
        std::optional<Instant> doubted_at;  // two rounds in a row were late
    };

    void on_resume(Instant now) override;
    void change(Instant now, Direction path, PathCondition next);
    void restart(Instant now, std::uint32_t node, NetworkMask networks);
    void take_report(const Where& where, Direction path, Report& report, totem::link::Fault fault);
    // Something has happened to the path that justifies calling it faulty now.
    [[nodiscard]] bool may_be_faulty(Instant now, Direction path) const;
    // When both ends must have taken it back into use; nothing while it does not work.
    [[nodiscard]] std::optional<Instant> recovered_by(Direction path) const;
    [[nodiscard]] std::uint8_t priority(Instant now, Direction path) const;
    void follow_pairs(Instant now);
    void count_token(Instant now, Direction used);
    // The same two nodes have a path of higher priority, which the sender must know to work.
    [[nodiscard]] bool is_backup(Instant now, Direction path) const;
    [[nodiscard]] bool is_needless(const DatagramSent& event) const;
    void check_priority(const DatagramSent& event);
    void check_deadlines(Instant now);
    void check_noticed(Instant now, Direction path, std::uint32_t node, const Report& report);
    void check_recovered(Instant now, Direction path);
    [[nodiscard]] static std::string name_of(Direction path);

    Duration token_;
    Duration latency_;  // the least
    Duration detection_;
    Duration memory_;  // how long a node's loss statistics reach back
    decltype(Networks::priorities) priorities_;
    bool heeds_priorities_;  // knet does so only with link_mode passive
    Instant heal_at_;
    std::vector<std::optional<std::uint32_t>> preferred_;  // by each node, until the heal
    bool copies_;  // link_mode active: a token goes over all healthy networks at once
    std::vector<Direction> directions_;
    NetworkState state_;
    PerDirection<History> history_;
    NodeMask down_;
    std::optional<Instant> pairs_work_since_ = Instant{};
    NodeMask passing_token_ = 0;  // the next token datagram of these nodes is the first copy
    Where passed_{};              // the last token, for its copies
    std::vector<std::pair<totem::RingId, std::uint32_t>> last_token_;  // by the node that sent it
    // Sent over a backup. A late heartbeat that justifies it may still be on its way.
    std::vector<DatagramSent> on_backup_;
    Instant next_check_{};
};

}  // namespace sim
