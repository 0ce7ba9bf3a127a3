// S5, S8, S18, Q6 and Q9: replicas store operations only in an epoch that a replica quorum has
// promised, and acknowledge only what a replica quorum has on stable storage. Under an override the
// quorum is that of the lowered votes.
#pragma once

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileAuthority : public Checker {
  public:
    FileAuthority(Findings& findings, const FileLedger& ledger)
        : Checker("file-authority", findings), ledger_(&ledger) {}

    using Checker::on;
    void on(const FileAnswered& event) override;
    void on(const FileApplied& event) override;
    void on(const FileStored& event) override;
    void on(const FileStatus& event) override;

  private:
    void check_epoch(const Where& where, const cfs::Position& position, const char* what);

    const FileLedger* ledger_;
};

}  // namespace sim
