// S5, L8 and L9: every wish is answered in time, whatever happens to the ring; long after a heal
// files are writable, or a node says for whom it waits (properties.md sections 6 and 7).
//
// A replica answers within 10 s and four ring timeouts, and at most 55 s, by its own
// clock (internals/replication.md, "Not writable, and why"). What stands still does not answer.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileLiveness : public Checker {
  public:
    FileLiveness(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
                 Duration ring_timeout)
        : Checker("file-liveness", findings),
          ledger_(&ledger),
          ring_timeout_(ring_timeout),
          replicas_(nodes),
          promises_(nodes),
          nodes_(nodes) {}

    using Checker::on;
    void on(const FileAsked& event) override {
        discount_disks(event.where);
        replicas_[event.where.node].asked[event.ticket] = {event.where.at};
    }
    void on(const FileApplied& event) override;
    void on(const StoreStep& event) override;
    void on(const FileAnswered& event) override {
        check_waits(event.where);
        replicas_[event.where.node].asked.erase(event.ticket);
    }
    void on(const FileRead& event) override { check_waits(event.where); }
    void on(const FilesFailed& event) override;
    void on(const FileStored& event) override;
    void on(const FilesWoke& event) override {
        discount_disks(event.where);
        for (auto& [ticket, request] : replicas_[event.where.node].asked) {
            request.from = event.where.at;  // nobody has waited in vain for longer
        }
    }
    void on(const FileStatus& event) override;
    void on(const FilesDue& event) override;

  private:
    struct Request {
        Instant from;          // moves on while it waits for disks
        bool applied = false;  // on this node
    };
    struct Replica {
        std::map<std::uint64_t, Request> asked;  // wishes without an answer
        Instant discounted_to{};
        bool writable = false;
        std::optional<Instant> committing;  // since when its disk is busy
        std::uint64_t epoch = 0;            // the open one
        std::uint32_t commits = 0;          // while it was writable in that epoch
    };
    struct Promises {
        std::map<std::uint64_t, FileQuorum> votes;  // by epoch
        std::uint64_t opened = 0;  // the last epoch that its disk must know to have opened
    };
    // They are no majority by the votes of the last epoch that they know to have opened, or of a
    // later one that they promised (internals/replication.md, "Changing votes").
    [[nodiscard]] bool lack_earlier_votes(NodeMask members, const FileQuorum& now) const;
    void discount_disks(const Where& where);
    void end_commit(const Where& where);
    void check_waits(const Where& where);
    void check_writable(const FilesDue& event);

    const FileLedger* ledger_;
    Duration ring_timeout_;
    std::vector<Replica> replicas_;
    std::vector<Promises> promises_;
    std::uint32_t nodes_;
};

}  // namespace sim
