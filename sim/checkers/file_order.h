// S4: what a node shows includes its acknowledged writes, and goes back only when it takes another
// history.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"
#include "totem/core/text.h"

namespace sim {

class FileOrder : public Checker {
  public:
    FileOrder(Findings& findings, const FileLedger& ledger, std::uint32_t nodes)
        : Checker("file-order", findings), ledger_(&ledger), shown_(nodes) {}

    using Checker::on;
    // In the same life it only read its disk again, which is behind what readers have seen.
    void on(const FilesStarted& event) override {
        Shown& shown = shown_[event.where.node];
        const bool again = shown.life == event.where.life;
        shown = {event.where.life, again ? shown.place : FileLedger::kRoot, again};
    }
    void on(const FileStatus& event) override {
        Shown& shown = shown_[event.where.node];
        shown.in_epoch = shown.in_epoch || event.status->epoch != 0;
        shown.back = shown.back || event.status->obstacle == cfs::Obstacle::kNone;
    }
    // What follows a tail that was put aside is another history.
    void on(const FileAdopted& event) override {
        FileLedger::Ref& shown = shown_[event.where.node].place;
        const auto after = ledger_->find(event.after);
        if (after && ledger_->follows(shown, *after)) {
            shown = *after;
        } else if (!after || !ledger_->related(*after, shown)) {
            shown = FileLedger::kRoot;
        }
    }
    // Who is told that something is done sees it from then on.
    void on(const FileAnswered& event) override {
        const auto turn = ledger_->turn(event.ticket, event.where.node);
        FileLedger::Ref& shown = shown_[event.where.node].place;
        if (event.refusal == cfs::Refusal::kNone && turn && ledger_->follows(*turn, shown)) {
            shown = *turn;
        }
    }
    void on(const FileRead& event) override {
        Shown& shown = shown_[event.where.node];
        const auto place = ledger_->find(event.place);
        applies("S4");
        // What the disk had no room for, and nobody else had stored, the others go on without.
        const bool other = shown.reloaded && shown.in_epoch && place &&
                           (!drops_committed(shown.place, *place) ||
                            ledger_->may_go_on_without(event.where.node, *place, shown.place));
        if (!place || !(other || ledger_->follows(*place, shown.place))) {
            violate(event.where, "S4",
                    totem::text("caller {} sees {} after {}", event.caller, text(event.place),
                                text(ledger_->step(shown.place).place)));
        }
        shown.reloaded = shown.reloaded && !shown.back;
        shown.place = place.value_or(shown.place);
    }

  private:
    struct Shown {  // to readers of a node, in this life
        std::uint64_t life = 0;
        FileLedger::Ref place = FileLedger::kRoot;
        bool reloaded = false;
        bool in_epoch = false;  // since then
        bool back = false;      // writable since then
    };
    [[nodiscard]] bool drops_committed(FileLedger::Ref before, FileLedger::Ref after) const {
        return ledger_->trusted() &&
               std::ranges::any_of(ledger_->side(before, after), [this](FileLedger::Ref ref) {
                   return ledger_->step(ref).write && ledger_->step(ref).committed;
               });
    }

    const FileLedger* ledger_;
    std::vector<Shown> shown_;
};

}  // namespace sim
