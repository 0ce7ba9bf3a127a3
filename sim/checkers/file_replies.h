// S5, S25 and S26: what a reply tells its caller is true, whatever the faults are. A refusal comes
// promptly and for the reason that it names, and an acknowledged write shows on the other nodes.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"
#include "sim/trace/promise_record.h"

namespace sim {

class FileReplies : public Checker {
  public:
    // `ring_timeout`: for so long after a loss of quorum, writes may be held.
    FileReplies(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
                Duration ring_timeout = {})
        : Checker("file-replies", findings),
          ledger_(&ledger),
          ring_timeout_(ring_timeout),
          daemons_(nodes),
          replicas_(nodes) {}

    using Checker::on;
    void on(const Started& event) override {
        daemons_[event.where.node].runs = true;
        daemons_[event.where.node].without_quorum.reset();
    }
    void on(const Failed& event) override;
    void on(const QuorumView& event) override;
    void on(const QuorumInput& event) override;
    void on(const FilesStarted& event) override;
    void on(const FilesFailed& event) override;
    void on(const FileVotes& event) override;
    void on(const FileStored& event) override;
    void on(const FilesWoke& event) override;
    void on(const FilesShown& event) override { replicas_[event.where.node].shown = event.place; }
    void on(const FileStatus& event) override;
    void on(const FileStoreFailed& event) override { replicas_[event.where.node].full = true; }
    void on(const FileAsked& event) override;
    void on(const FileAnswered& event) override;
    void on(const FileRead& event) override;

  private:
    struct Daemon {
        bool runs = true;
        std::optional<Instant> without_quorum;  // since then, in its present ring
        Instant jumped_at{};                    // its host's clock
    };
    struct Request {
        Instant asked{};
        bool read_only = false;  // the status said so then
    };
    struct Replica {
        cfs::Status status;
        Instant obstacle_since{};
        Instant view_since{};
        std::optional<Instant> left_writable;  // it has only compared states since
        std::uint64_t regular_epoch = 0;       // the last one that it promised, if it wrote in it
        bool lost_quorum = false;              // since then
        // `regular_epoch` of an earlier life, if it has since promised only in a device half.
        std::uint64_t regular_before_restart = 0;
        Instant woke_at{};
        bool full = false;  // its disk has been, since it was last writable
        FilePlace shown;
        std::map<std::uint64_t, Request> requests;  // without a reply
    };

    [[nodiscard]] bool is_needed_in_half(std::uint32_t node) const;
    // All replicas are writable in one regular epoch.
    [[nodiscard]] bool all_have_met() const;
    void check_status(const FileStatus& event);
    void check_deadlines(const Where& where);
    void check_refusal(const FileAnswered& event, const Request& request);
    void check_shown(const FileAnswered& event);

    const FileLedger* ledger_;
    Duration ring_timeout_;
    std::vector<Daemon> daemons_;
    std::vector<Replica> replicas_;
    bool may_diverge_ = false;  // by an override or a disk that has forgotten, until all have met
};

}  // namespace sim
