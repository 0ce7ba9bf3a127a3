// L20: with files_follow_quorum, cfsd does no worse than a model of pmxcfs, which can write
// whenever its ring is quorate.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class PmxcfsModel : public Checker {
  public:
    PmxcfsModel(Findings& findings, const FileLedger& ledger, std::uint32_t nodes)
        : Checker("pmxcfs-model", findings), ledger_(&ledger), nodes_(nodes) {}

    using Checker::on;
    void on(const QuorumView& event) override {
        nodes_[event.where.node].quorate = event.quorate;
        check(event.where);
    }
    void on(const DaemonRuns& event) override { nodes_[event.where.node].worse_since.reset(); }
    void on(const FilesWoke& event) override { nodes_[event.where.node].worse_since.reset(); }
    void on(const FilesFailed& event) override { nodes_[event.where.node].status = {}; }
    void on(const FileStatus& event) override {
        nodes_[event.where.node].status = *event.status;
        check(event.where);
    }
    void on(const FileRead& event) override {
        if (const auto since = check(event.where); since && event.where.at - *since > kLongest) {
            violate(event.where, "L20",
                    "quorate, and read-only for " + text(event.where.at - *since) + ": " +
                        cfs::to_string(nodes_[event.where.node].status.obstacle));
        }
    }

  private:
    static constexpr std::chrono::seconds kLongest{15};
    struct Node {
        bool quorate = false;
        cfs::Status status;
        std::optional<Instant> worse_since;  // the model has been writable, and cfsd has not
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
    std::optional<Instant> check(const Where& where) {
        Node& node = nodes_[where.node];
        const bool worse = node.quorate && is_worse(where.node);
        node.worse_since =
            worse ? std::optional(node.worse_since.value_or(where.at)) : std::nullopt;
        return node.worse_since;
    }

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
};

}  // namespace sim
