// S5, L8 and L9: every wish is answered in time, whatever happens to the ring; long after a heal
// files are writable, or a node says for whom it waits (properties.md sections 6 and 7).
//
// A replica answers 10 s after a wish came, or after the last epoch opened or ended, by its own
// clock (internals/replication.md, "Not writable, and why"). What stands still does not answer.
#pragma once

#include <map>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileLiveness : public Checker {
  public:
    FileLiveness(Findings& findings, const FileLedger& ledger, std::uint32_t nodes)
        : Checker("file-liveness", findings), ledger_(&ledger), replicas_(nodes), nodes_(nodes) {}

    using Checker::on;
    void on(const FileAsked& event) override {
        replicas_[event.where.node].asked[event.ticket] = event.where.at;
    }
    void on(const FileAnswered& event) override {
        check_waits(event.where);
        replicas_[event.where.node].asked.erase(event.ticket);
    }
    void on(const FileRead& event) override { check_waits(event.where); }
    void on(const FilesFailed& event) override { replicas_[event.where.node] = {}; }
    void on(const FilesWoke& event) override {
        replicas_[event.where.node].waits_from = event.where.at;
    }
    void on(const FileStatus& event) override;
    void on(const FilesDue& event) override;

  private:
    struct Replica {
        std::map<std::uint64_t, Instant> asked;  // wishes without an answer
        Instant waits_from{};                    // nobody has waited in vain for longer
        std::uint64_t epoch = 0;                 // the open one
    };
    void check_waits(const Where& where);
    void check_writable(const FilesDue& event);

    const FileLedger* ledger_;
    std::vector<Replica> replicas_;
    std::uint32_t nodes_;
};

}  // namespace sim
