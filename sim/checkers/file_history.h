// What was acknowledged stays, whoever crashes and even when all lose their power (S3, S9, Q4), and
// is on a quorum of disks (S18). What was refused never happens, and nothing twice (S6). A replica
// takes only a real state, among enough others (S19, S7), and all end with the same one (S1).
// No disk says of an epoch that it has opened before it has (S8).
//
// Histories that an override has parted are judged when they meet (file_sides.h).
#pragma once

#include <map>
#include <set>

#include "sim/oracle/files.h"
#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileHistory : public Checker {
  public:
    FileHistory(Findings& findings, const FileLedger& ledger)
        : Checker("file-history", findings), ledger_(&ledger) {}

    using Checker::on;
    void on(const FileAnswered& event) override;
    void on(const FileApplied& event) override;
    void on(const FileAdopted& event) override;
    void on(const FilesSettled& event) override;
    void on(const FileNotice& event) override;
    void on(const StoreStep& event) override;

  private:
    using Ref = FileLedger::Ref;
    void check_effects(const Where& where, std::uint64_t ticket);
    [[nodiscard]] bool joins_open_epoch(const FileAdopted& event) const;
    // The node goes on from `state`, which lacks the last acknowledged operation.
    void check_loss(const Where& where, Ref state, bool stale);

    const FileLedger* ledger_;
    std::map<NodeMask, std::vector<oracle::Ending>> endings_;
    std::set<std::uint64_t> opened_{0};  // epochs
};

}  // namespace sim
