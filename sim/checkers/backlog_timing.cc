#include "sim/checkers/backlog_timing.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace sim {

namespace {

constexpr Duration kDocumentedDiskWait = std::chrono::milliseconds{50};
// Between tries after a failure, and between syncs with a wait of 0.
constexpr Duration kBacklogPace = std::chrono::seconds{1};
constexpr Duration kWakesWithin = std::chrono::milliseconds{1};

std::uint64_t changes_in(const cfs::Batch& batch) {
    return batch.adoption ? batch.changes.size() : batch.records.size();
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
            return begin_commit(node, event);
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

void BacklogTiming::keep(Node& node, Waiting waiting) {
    node.changes += changes_in(*waiting.batch);
    node.reported.push_back(std::move(waiting));
}

void BacklogTiming::open(Node& node, const StoreStep& event) {
    node = {};
    node.free_at = event.where.at;
    const auto& records = event.stored->image.records;
    node.disk = {records.empty() ? cfs::Digest{} : records.back().state, event.stored->promise};
    for (const cfs::Batch& batch : event.replay->batches) {
        keep(node, {std::make_shared<const cfs::Batch>(batch), event.where.at});
    }
}

Instant BacklogTiming::commit_due(const Node& node) const {
    if (node.open) {
        return std::max(node.free_at, node.open->since);
    }
    const bool paced = node.commit_ended_at && (node.failing || wait_ == Duration{});
    return std::max({node.free_at, node.reported.front().since,
                     paced ? *node.commit_ended_at + kBacklogPace : Instant{}});
}

void BacklogTiming::begin_commit(Node& node, const StoreStep& event) {
    const Instant now = event.where.at;
    node.committing = event.batch;
    node.commit_covers = std::max<std::size_t>(node.reported.size(), 1);
    if (node.reported.empty() || !applies("B4")) {
        return;
    }
    const bool paced = !node.open && (node.failing || (wait_ == Duration{} && node.writable));
    if (paced && node.commit_ended_at && now < *node.commit_ended_at + kBacklogPace) {
        violate(event.where, "B4",
                "syncs again after " + text(now - *node.commit_ended_at) +
                    ", although no write waits for that");
    } else if (now > commit_due(node) + kWakesWithin) {
        violate(event.where, "B4", "begins a sync " + text(now - commit_due(node)) + " late");
    }
}

void BacklogTiming::end_commit(Node& node, const StoreStep& event) {
    const auto committed = std::exchange(node.committing, nullptr);
    node.commit_ended_at = node.free_at = event.where.at;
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
        node.changes -= changes_in(*node.reported.front().batch);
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
    if (node.refused_at && now < *node.refused_at + kBacklogPace) {
        violate(event.where, "B4", "tries a full /run again after " + text(now - *node.refused_at));
    }
    if (event.file.size() > bytes_max_) {
        violate(event.where, "B4",
                "the backlog has " + std::to_string(event.file.size()) + " bytes; the limit is " +
                    std::to_string(bytes_max_));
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
    keep(node, *open);
    const Duration waited = event.where.at - node.reported.front().since;
    if (applies("B1") && (!wait_ || waited < *wait_)) {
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
    const bool behind = !node.reported.empty();
    if (!node.committing && (behind || node.open) && commit_due(node) <= now) {
        violate(event.where, "B4", "the disk is idle, although it lacks a batch");
    }
    if (behind == event.file.empty()) {
        violate(event.where, "B4",
                behind ? "there is no file in /run, although the disk is behind"
                       : "the file in /run stays, although the disk has caught up");
    }
    const Instant never = Instant::max();
    if (event.lag.reported_since.value_or(never) !=
            (behind ? node.reported.front().since : never) ||
        event.lag.open_since.value_or(never) != (node.open ? node.open->since : never) ||
        event.lag.changes != node.changes) {
        violate(event.where, "B4",
                "the status has a wrong age or size of the backlog: " +
                    std::to_string(event.lag.changes) + " changes of " +
                    std::to_string(node.changes));
    }
}

}  // namespace sim
