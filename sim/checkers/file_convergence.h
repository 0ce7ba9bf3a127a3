// S1, S2 and S13: one position, one operation (S2) and one state (S1), whoever is there; a replica
// applies what follows, one operation after the other (properties.md section 7).
#pragma once

#include <map>

#include "sim/checkers/lost_majority.h"
#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileConvergence : public Checker {
  public:
    FileConvergence(Findings& findings, const FileLedger& ledger)
        : Checker("file-convergence", findings), ledger_(&ledger) {}

    using Checker::on;
    void on(const FileApplied& event) override {
        const cfs::Record& record = *event.record;
        const cfs::Position& before = event.before.position;
        if (record.position.index != before.index + 1 || record.position.epoch < before.epoch) {
            violate(event.where, "S2",
                    "applied " + text(record.position) + " after " + text(before));
        }
        agree(event.where, {record.position, record.state}, record.id);
    }
    void on(const FilesStarted& event) override { agree(event.where, event.place, {}); }
    // Quiet and in reach of each other: all are where the first of them is.
    void on(const FilesSettled& event) override {
        if (!event.quiet || !ledger_->disks_trusted()) {
            return;
        }
        const auto& [first, added] = settled_.emplace(event.members, event.place);
        if (!added && !(first->second == event.place)) {
            violate(event.where, "S1",
                    "at " + text(event.place) + " long after the heal, others at " +
                        text(first->second));
        }
    }

  private:
    // What was there first. The operation is not known of what only a disk had.
    struct Step {
        cfs::Digest state;
        cfs::OperationId operation;
    };
    void agree(const Where& where, const FilePlace& place, const cfs::OperationId& operation) {
        if (!ledger_->trusted()) {
            applies("S1", lost_majority(*ledger_));
            steps_.clear();  // the history that remains may come to the positions of another
            return;
        }
        // An override's epoch may have the same number as one on another side.
        const auto ref = ledger_->find(place);
        const bool overridden = ref && ledger_->step(*ref).overridden;
        if (ledger_->strange(place) || !applies("S1", overridden ? "an override" : nullptr)) {
            return;
        }
        const auto& [there, added] = steps_.emplace(place.position, Step{place.digest, operation});
        const Step& first = there->second;
        if (added || first.state == place.digest) {
            return;
        }
        const auto rival = ledger_->find({place.position, first.state});
        if (ref && rival && ledger_->parted_by_override(*ref, *rival)) {
            return;
        }
        const bool known = operation != cfs::OperationId{} && first.operation != cfs::OperationId{};
        const bool other = known && operation != first.operation;
        violate(where, other ? "S2" : "S1",
                text(place) + " where another was at " +
                    text(FilePlace{place.position, first.state}) +
                    (other ? ", by another operation" : ""));
    }

    const FileLedger* ledger_;
    std::map<cfs::Position, Step> steps_;
    std::map<NodeMask, FilePlace> settled_;
};

}  // namespace sim
