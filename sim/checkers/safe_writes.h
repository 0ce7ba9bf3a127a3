// S3 and S18 for ordinary writes, which backlogs do not excuse: such a write is acknowledged only
// when a replica quorum or half of the votes has it on its disks, and it stays, whichever backlogs
// are lost.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class SafeWrites : public Checker {
  public:
    // `disk_wait` is files_disk_wait. With 0, the administrator has waived both properties.
    SafeWrites(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
               std::optional<Duration> disk_wait)
        : Checker("safe-writes", findings),
          ledger_(&ledger),
          waived_(disk_wait == Duration{}),
          disks_(nodes) {}

    using Checker::on;
    void on(const StoreStep& event) override;
    void on(const FileStored& event) override;
    void on(const FileAsked& event) override;
    void on(const FileApplied& event) override;
    void on(const FileAnswered& event) override;
    void on(const SaveClosed& event) override;
    void on(const FilesFailed& event) override;
    void on(const FilesSettled& event) override;

  private:
    using Ref = FileLedger::Ref;
    struct Disk {
        std::optional<FilePlace> committing;
        bool in_backlog = false;  // the replica's last batch
        std::vector<Ref> synced;  // the end of each history that it has ever held
    };

    void add_synced(std::uint32_t node, const FilePlace& place);
    [[nodiscard]] NodeMask disks_with(Ref write) const;
    [[nodiscard]] bool may_hold_up_ha(const Where& where) const;
    void note_ordinary(const FileAnswered& event, Ref write, NodeMask disks);
    // The node goes on from `state`, which lacks the last ordinary write.
    void check_loss(const Where& where, Ref state);

    const FileLedger* ledger_;
    bool waived_;
    std::vector<Disk> disks_;
    std::set<std::uint64_t> exempt_;  // tickets of HA, of truncations to nothing, and of open saves
    std::map<std::string, Where> renewals_;  // the last one of each lock of HA's services
    std::vector<bool> ordinary_;             // by step
    Ref last_ = FileLedger::kRoot;  // the furthest of them that a regular epoch has acknowledged
    std::uint64_t last_epoch_ = 0;
    bool disk_lost_ = false;  // or rolled back, or replaced
};

}  // namespace sim
