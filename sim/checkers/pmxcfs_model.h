// L20: with files_follow_quorum, cfsd does no worse than a model of pmxcfs, which can write
// whenever its ring is quorate and carries messages.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class PmxcfsModel : public Checker {
  public:
    PmxcfsModel(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
                Duration token_retransmit)
        : Checker("pmxcfs-model", findings),
          ledger_(&ledger),
          rotation_max_(std::max<Duration>(token_retransmit, std::chrono::seconds{1})),
          nodes_(nodes) {}

    using Checker::on;
    void on(const QuorumView& event) override {
        nodes_[event.where.node].view = event;
        follow(event.where);
    }
    void on(const FilesWoke& event) override {
        nodes_[event.where.node].counted_until.reset();
        follow(event.where);
    }
    void on(const FilesFailed& event) override {
        nodes_[event.where.node].status = {};
        follow(event.where);
    }
    void on(const FileStatus& event) override {
        nodes_[event.where.node].status = *event.status;
        follow(event.where);
    }
    // The token can go round where messages do not.
    void on(const TokenSent& event) override {
        Node& node = nodes_[event.where.node];
        const totem::OrfToken& token = *event.token;
        if (!node.counted_until || (token.ring == node.ring && token.token_seq == node.token_seq)) {
            return;
        }
        const bool same_ring = std::exchange(node.ring, token.ring) == token.ring;
        const bool moves =
            std::exchange(node.aru, token.aru) != token.aru || token.aru == token.seq;
        const Duration rotation =
            event.where.at - *std::exchange(node.counted_until, event.where.at);
        node.token_seq = token.token_seq;
        if (same_ring && moves && !node.view.synchronising) {
            node.worse_for += std::min(rotation, rotation_max_);
        }
    }
    void on(const FileRead& event) override {
        follow(event.where);
        if (const Node& node = nodes_[event.where.node]; node.worse_for > kLongest) {
            violate(event.where, "L20",
                    "quorate in a working ring, and read-only for " + text(node.worse_for) + ": " +
                        cfs::to_string(node.status.obstacle));
        }
    }

  private:
    static constexpr std::chrono::seconds kLongest{15};
    struct Node {
        QuorumView view;
        cfs::Status status;
        Duration worse_for{};                  // the model has been writable, and cfsd has not
        std::optional<Instant> counted_until;  // absent while cfsd is no worse
        RingId ring;                           // of the last token that it has passed on since
        std::uint32_t token_seq = 0;
        Seq aru;
    };

    // pmxcfs too needs its disk, and waits for every member and for a transfer. The other reasons
    // are deliberate differences (docs/admin/cfsd.md, "Writing without a majority").
    [[nodiscard]] bool is_worse(std::uint32_t node) const {
        using cfs::Obstacle;
        const cfs::Status& status = nodes_[node].status;
        switch (status.obstacle) {
            case Obstacle::kExchange:
            case Obstacle::kStalled:
                return status.waiting_for.empty();
            case Obstacle::kInsufficient:
            case Obstacle::kEmptyReplica:
            case Obstacle::kDeviceHalf:
            case Obstacle::kEarlierVotes:
            case Obstacle::kFounding:
            case Obstacle::kDamaged:
                return status.foreign.empty() &&
                       ledger_->replica(node).durable != FileLedger::kRoot;
            default:
                return false;
        }
    }
    void follow(const Where& where) {
        Node& node = nodes_[where.node];
        const bool worse = node.view.quorate && is_worse(where.node);
        node.worse_for = worse && node.counted_until ? node.worse_for : Duration{};
        node.counted_until =
            worse ? std::optional(node.counted_until.value_or(where.at)) : std::nullopt;
    }

    const FileLedger* ledger_;
    Duration rotation_max_;  // a longer one was a stall
    std::vector<Node> nodes_;
};

}  // namespace sim
