// B1 and B2: when a backlog reports a batch as stored. The checker sees only what the
// replica, the disk and /run see. Its times are those of docs/admin/filesystem.md, "A slow disk".
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"
#include "sim/trace/store_record.h"

namespace sim {

class BacklogTiming : public Checker {
  public:
    BacklogTiming(Findings& findings, const Options& options);

    using Checker::on;
    void on(const StoreStep& event) override;
    void on(const FileStatus& event) override;
    void on(const FilesWoke& event) override { nodes_[event.where.node].free_at = event.where.at; }

  private:
    // Tells which batches a merged one ends with.
    struct Content {
        cfs::Digest state{};
        cfs::Promise promise;
        std::size_t saved = 0;  // sets of divergent changes
        void follow(const cfs::Batch& batch);
        friend bool operator==(const Content&, const Content&) = default;
    };
    struct Waiting {
        std::shared_ptr<const cfs::Batch> batch;
        Instant since;
    };
    struct Node {
        Content disk;
        std::deque<Waiting> reported;  // which the disk lacks
        std::optional<Waiting> open;   // the replica waits for it
        bool open_in_file = false;
        std::optional<bool> open_result;               // of a commit
        std::shared_ptr<const cfs::Batch> committing;  // null: the disk is idle
        std::size_t commit_covers = 0;                 // at most so many batches
        std::optional<Instant> refused_at;             // by /run
        bool failing = false;
        bool at_limit = false;
        bool writable = false;
        Instant free_at{};  // something may have kept the backlog from acting until then
    };

    static void open(Node& node, const StoreStep& event);
    static void end_commit(Node& node, const StoreStep& event);
    void write_file(Node& node, const StoreStep& event);
    void report(Node& node, const StoreStep& event);
    void rest(Node& node, const StoreStep& event);
    // When the open batch must be reported; absent: when the disk has it.
    [[nodiscard]] std::optional<Instant> report_due(const Node& node) const;
    [[nodiscard]] bool may_exceed_limit(const Node& node) const;

    std::optional<Duration> wait_;
    std::size_t bytes_max_;
    std::vector<Node> nodes_;
};

}  // namespace sim
