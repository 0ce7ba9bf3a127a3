// S28: while a quorate ring stays whole, no change fails because of a disk. A change that a
// writable node has applied only has to be stored, so it succeeds unless that epoch ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class DiskErrors : public Checker {
  public:
    DiskErrors(Findings& findings, const FileLedger& ledger, std::uint32_t nodes)
        : Checker("disk-errors", findings), ledger_(&ledger), nodes_(nodes) {}

    using Checker::on;
    void on(const FilesFailed& event) override { nodes_[event.where.node] = {}; }
    void on(const FileStatus& event) override {
        Node& node = nodes_[event.where.node];
        const bool writable = event.status->obstacle == cfs::Obstacle::kNone;
        if (!writable || event.status->epoch != node.epoch) {
            for (const auto& [ticket, asked] : node.asked) {
                judge(event.where, asked, cfs::Refusal::kNone);  // it has not failed so far
            }
            node = {writable ? event.status->epoch : 0, event.where.at};
        }
    }
    void on(const FileAsked& event) override {
        nodes_[event.where.node].asked[event.ticket] = event.where.at;
    }
    void on(const FileAnswered& event) override {
        const auto asked = nodes_[event.where.node].asked.extract(event.ticket);
        if (asked && ledger_->turn(event.ticket, event.where.node)) {
            judge(event.where, asked.mapped(), event.refusal);
        }
    }
    void on(const SaveClosed& event) override {
        judge(event.where, event.asked, event.answer.refusal);
    }

  private:
    // Only such a wait puts the property to the test.
    static constexpr std::chrono::seconds kLongerThanAnyLimit{55};

    struct Node {
        std::uint64_t epoch = 0;  // in which it is writable; 0: none
        Instant since{};
        std::map<std::uint64_t, Instant> asked{};  // in that epoch, by ticket
    };

    void judge(const Where& where, Instant asked, cfs::Refusal refusal) {
        const Node& node = nodes_[where.node];
        if (node.epoch == 0 || asked <= node.since) {
            return;
        }
        if (where.at - asked > kLongerThanAnyLimit) {
            applies("S28");
        }
        if (refusal != cfs::Refusal::kNone) {
            violate(where, "S28",
                    "a change that has taken effect fails after " + text(where.at - asked) +
                        ", although the node has stayed writable in one epoch");
        }
    }

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
};

}  // namespace sim
