// S17: a replica whose store failed applies, stores and acknowledges nothing until it is restarted.
// One whose disk is full acknowledges no request that came after that. It may still follow the
// others to learn the results of earlier requests; S18 checks that a quorum has stored those.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileFailStop : public Checker {
  public:
    FileFailStop(Findings& findings, std::uint32_t nodes)
        : Checker("file-fail-stop", findings), failed_(nodes), asked_since_(nodes) {}

    using Checker::on;
    void on(const FilesStarted& event) override { failed_[event.where.node].reset(); }
    void on(const FileStoreFailed& event) override { failed_[event.where.node] = event.kind; }
    void on(const FileAsked& event) override {
        if (failed_[event.where.node]) {
            asked_since_[event.where.node].insert(event.ticket);
        } else {
            asked_since_[event.where.node].clear();
        }
    }
    // With room again it may go on; after a failure only a new life does.
    void on(const FileStored& event) override {
        auto& failed = failed_[event.where.node];
        if (failed == cfs::StoreErrorKind::kFailed) {
            violate(event.where, "S17", "stored " + text(event.durable) + " on a failed disk");
        }
        failed.reset();
    }
    void on(const FileAnswered& event) override {
        const auto& failed = failed_[event.where.node];
        const bool earlier = failed == cfs::StoreErrorKind::kNoSpace &&
                             !asked_since_[event.where.node].contains(event.ticket);
        if (event.refusal == cfs::Refusal::kNone && failed && !earlier) {
            violate(
                event.where, "S17",
                "wish " + std::to_string(event.ticket) + " acknowledged after the store failed");
        }
    }
    void on(const FileApplied& event) override {
        const auto& failed = failed_[event.where.node];
        if (failed && failed != cfs::StoreErrorKind::kNoSpace) {
            violate(event.where, "S17",
                    "applied " + text(event.record->position) + " after the store failed");
        }
    }

  private:
    std::vector<std::optional<cfs::StoreErrorKind>> failed_;
    std::vector<std::set<std::uint64_t>> asked_since_;  // each node's tickets since the failure
};

}  // namespace sim
