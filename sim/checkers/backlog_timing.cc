#include "sim/checkers/backlog_timing.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace sim {

namespace {

constexpr Duration kDocumentedDiskWait = std::chrono::milliseconds{50};
// Between tries of a full /run.
constexpr Duration kBacklogPace = std::chrono::seconds{1};
constexpr Duration kWakesWithin = std::chrono::milliseconds{1};
// With a shorter wait than this, the batches from a truncation on are reported at once.
constexpr Duration kTruncationIsKept = std::chrono::seconds{1};

bool has_truncation(const cfs::Batch& batch) {
    return std::ranges::any_of(batch.changes, [](const cfs::TreeChange& change) {
        return change.before && change.after && change.before->content.size() != 0 &&
               change.after->content.size() == 0;
    });
}

}  // namespace

BacklogTiming::BacklogTiming(Findings& findings, const Options& options)
    : Checker("backlog-timing", findings),
      bytes_max_(options.files.backlog_bytes_max.value_or(std::size_t{64} << 20U)),
      nodes_(options.nodes) {
    if (options.files.follows_quorum) {
        wait_ = options.files.disk_wait.value_or(kDocumentedDiskWait);
    }
}

void BacklogTiming::Content::follow(const cfs::Batch& batch) {
    if (batch.adoption || !batch.records.empty()) {
        state = batch.records.empty() ? cfs::Digest{} : batch.records.back().state;
    }
    if (batch.promise) {
        promise = *batch.promise;
    }
    saved += batch.aside ? 1 : 0;
}

// Before a node is writable, it may not know that all members can settle a lost backlog. Nor does
// it know that of a member which has not answered since this cfsd started.
void BacklogTiming::on(const FileStatus& event) {
    Node& node = nodes_[event.where.node];
    const cfs::Status& status = *event.status;
    const bool writable = status.obstacle == cfs::Obstacle::kNone &&
                          (status.current_format || status.synced.size() == status.members.size());
    if (std::exchange(node.writable, writable) != writable) {
        node.free_at = event.where.at;
    }
}

void BacklogTiming::on(const StoreStep& event) {
    Node& node = nodes_[event.where.node];
    switch (event.kind) {
        case StoreStep::Kind::kOpened:
            return open(node, event);
        case StoreStep::Kind::kAdded:
            node.open = Waiting{event.batch, event.where.at};
            return;
        case StoreStep::Kind::kCommitBegan:
            node.committing = event.batch;
            node.commit_covers = std::max<std::size_t>(node.reported.size(), 1);
            return;
        case StoreStep::Kind::kCommitEnded:
            return end_commit(node, event);
        case StoreStep::Kind::kFileWritten:
            return write_file(node, event);
        case StoreStep::Kind::kReported:
            return report(node, event);
        case StoreStep::Kind::kNothingToDo:
            return rest(node, event);
    }
}

void BacklogTiming::open(Node& node, const StoreStep& event) {
    node = {};
    node.free_at = event.where.at;
    const auto& records = event.stored->image.records;
    node.disk = {records.empty() ? cfs::Digest{} : records.back().state, event.stored->promise};
    for (const cfs::Batch& batch : event.replay->batches) {
        node.reported.push_back({std::make_shared<const cfs::Batch>(batch), event.where.at});
    }
}

void BacklogTiming::end_commit(Node& node, const StoreStep& event) {
    const auto committed = std::exchange(node.committing, nullptr);
    node.free_at = event.where.at;
    node.at_limit = false;
    if (!event.ok || node.reported.empty()) {
        node.failing = !event.ok;
        node.open_result = node.open ? std::optional(event.ok) : std::nullopt;
    }
    if (!event.ok) {
        return;
    }
    Content content = node.disk;
    node.disk.follow(*committed);
    std::size_t stored = 0;
    for (std::size_t i = 0; i < std::min(node.commit_covers, node.reported.size()); ++i) {
        content.follow(*node.reported[i].batch);
        stored = content == node.disk ? i + 1 : stored;
    }
    for (; stored != 0; --stored) {
        node.reported.pop_front();
    }
}

std::optional<Instant> BacklogTiming::report_due(const Node& node) const {
    if (!node.open || !wait_ || node.failing || !node.writable || node.at_limit) {
        return std::nullopt;
    }
    const Instant oldest = node.reported.empty() ? node.open->since : node.reported.front().since;
    return std::max({oldest + *wait_, node.open->since, node.free_at,
                     node.refused_at ? *node.refused_at + kBacklogPace : Instant{}});
}

// Merged batches are no larger than their sum.
bool BacklogTiming::may_exceed_limit(const Node& node) const {
    std::vector<std::byte> file = cfs::backlog_header();
    for (const Waiting& each : node.reported) {
        cfs::append_segment(file, {}, *each.batch);
    }
    cfs::append_segment(file, {}, *node.open->batch);
    return file.size() > bytes_max_;
}

void BacklogTiming::write_file(Node& node, const StoreStep& event) {
    const Instant now = event.where.at;
    if (const auto due = report_due(node); due && now > *due + kWakesWithin) {
        violate(event.where, "B2", "reports a batch " + text(now - *due) + " late");
    }
    applies("B2", event.ok ? nullptr : "a full /run");
    node.open_in_file = event.ok;
    node.refused_at = event.ok ? std::nullopt : std::optional(now);
}

void BacklogTiming::report(Node& node, const StoreStep& event) {
    const auto open = std::exchange(node.open, std::nullopt);
    const auto result = std::exchange(node.open_result, std::nullopt);
    const bool in_file = std::exchange(node.open_in_file, false);
    if (result == event.ok) {
        return;
    }
    if (!open || result || !event.ok || !in_file) {
        violate(event.where, "B1", "a report matches neither a commit nor the file in /run");
        return;
    }
    node.reported.push_back(*open);
    const Duration waited = event.where.at - node.reported.front().since;
    const bool awaits_refill = wait_ && *wait_ < kTruncationIsKept &&
                               std::ranges::any_of(node.reported, [](const auto& each) {
                                   return has_truncation(*each.batch);
                               });
    if (applies("B1") && !awaits_refill && (!wait_ || waited < *wait_)) {
        violate(event.where, "B1", "reports a batch that the disk lacks after " + text(waited));
    } else if (node.failing) {
        violate(event.where, "B1", "reports a batch from memory although a commit has failed");
    }
}

void BacklogTiming::rest(Node& node, const StoreStep& event) {
    const Instant now = event.where.at;
    if (report_due(node).value_or(Instant::max()) <= now) {
        node.at_limit = may_exceed_limit(node);
        if (applies("B2", node.at_limit ? "a full backlog" : nullptr)) {
            violate(event.where, "B2",
                    "a batch still waits for the disk after " + text(now - node.open->since));
        }
    }
}

}  // namespace sim
