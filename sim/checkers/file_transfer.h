// S7 and S19: a replica gives its state up only for one that some replica was in, whole, in a view
// whose members may decide, and never for an older one (properties.md section 7).
#pragma once

#include <string>

#include "sim/checkers/lost_majority.h"
#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileTransfer : public Checker {
  public:
    FileTransfer(Findings& findings, const FileLedger& ledger)
        : Checker("file-transfer", findings), ledger_(&ledger) {}

    using Checker::on;
    // Who did not say in time what it had could not be chosen; what it has more is a tail.
    void on(const FileNotice& event) override {
        if (event.kind == cfs::Notice::Kind::kMemberSilent) {
            silent_ |= mask_of_ids({&event.node, 1});
        }
    }
    void on(const FileAdopted& event) override {
        const auto after = ledger_->find(event.after);
        const auto before = ledger_->find(event.before);
        // Who has no files yet takes those of a stranger.
        const bool reached =
            after && (ledger_->step(*after).ticket != 0 || ledger_->step(*after).kind != 0 ||
                      *after == FileLedger::kRoot || ledger_->strange(event.after));
        if (!reached) {
            violate(event.where, "S19", text(event.after) + " adopted, where no replica ever was");
            return;
        }
        if (!applies("S7", lost_majority(*ledger_))) {
            return;
        }
        if (!ledger_->may_suffice(event.where.node, event.members)) {
            violate(event.where, "S7",
                    text(event.after) + " adopted in a view of " + members_text(event.members));
        }
        const NodeMask self = mask_of(event.where.node);
        const bool silent = (silent_ & self) != 0;
        silent_ &= ~self;
        // Between the sides of an override, writes decide (file_sides.h).
        const bool parted = before && ledger_->parted_by_override(*before, *after);
        const bool chosen = before && ledger_->rejected(*before);
        if (event.after.position < event.before.position && !silent && !parted && !chosen) {
            violate(event.where, "S7", text(event.before) + " given up for " + text(event.after));
        }
        // Who was cut off may still end what it began in its own epoch, as far as that came;
        // nothing follows from it, and it will be put aside.
        const auto acknowledged = ledger_->acknowledged_by(event.epoch);
        if (before && !ledger_->related(*after, acknowledged) &&
            !ledger_->may_go_on_without(event.where.node, *after, acknowledged)) {
            violate(event.where, "S7",
                    text(event.after) + " adopted in epoch " + std::to_string(event.epoch) +
                        " beside the acknowledged " + text(ledger_->step(acknowledged).place));
        }
    }

  private:
    const FileLedger* ledger_;
    NodeMask silent_ = 0;  // since they last adopted a state
};

}  // namespace sim
