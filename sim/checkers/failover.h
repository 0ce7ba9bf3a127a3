// N1, N2, N3 and N8: while each pair of nodes has a working path, the ring does not notice what
// happens to the other paths. It judges while only networks fail, or nodes crash.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "sim/checkers/conditional.h"
#include "sim/model/options.h"

namespace sim {

class Failover : public Conditional {
  public:
    Failover(Findings& findings, const Options& options);

    using Checker::on;
    void on(const Failed& /*event*/) override { in_whole_ring_ = 0; }
    void on(const Started& event) override;
    void on(const NetworksChanged& event) override;
    void on(const Configured& event) override;
    void on(const StateChanged& event) override;
    void on(const TokenArrived& event) override;
    void on(const TokenSent& event) override;
    void on(const TokenTaken& event) override;
    void on_file(const ClusterConfig& file) override { listed_ = file.listed; }

  private:
    struct Node {
        Seq sent_seq;  // on the last token that it sent
        std::uint32_t arrived_token = 0;
        Instant arrived_at{};  // of the first copy of `arrived_token`
        Duration hop{};        // what the last token took to get here
    };

    void on_resume(Instant now) override;
    // The ring of all nodes has stood for a while, and each pair has had a working path since.
    [[nodiscard]] bool is_steady(Instant now) const;
    void check_request(const TokenSent& event, Seq seq);
    [[nodiscard]] Instant each_pair_clean_since() const;
    [[nodiscard]] Duration stall_limit(Instant now) const;
    void measure_rotation(const TokenTaken& event, Duration hop);

    Duration loss_memory_;
    Duration hop_max_;
    Duration rotation_least_;
    Duration rotation_{};  // of the token over the paths, at its slowest of late
    Seq measured_seq_;
    Duration stall_max_;
    Duration formation_;
    bool steady_latency_;
    NetworkState state_;
    std::vector<Node> nodes_;
    NodeMask listed_;
    NodeMask in_whole_ring_ = 0;
    Instant formed_at_{};
    std::optional<Instant> pairs_work_from_ = Instant{};
    std::optional<Instant> all_clean_since_ = Instant{};
    PerDirection<std::optional<Instant>> unclean_until_;  // of each pair; absent: it is so now
    PerDirection<Instant> clean_since_;  // Instant::max() while the path is not clean
    Instant pairs_clean_since_{};
    totem::OrfToken last_token_;
    // By the parity of the token's number: a node's TokenSent comes before its TokenTaken.
    std::array<Where, 2> sent_{};
};

}  // namespace sim
