#include "cfs/core/backlog/backlog_invariants.h"

#include <algorithm>
#include <utility>

namespace cfs {

using totem::first_broken;

BacklogInvariants::Content BacklogInvariants::Content::after(const Batch& batch) const {
    Content next = *this;
    if (!batch.records.empty()) {
        next.state = batch.records.back().state;
        next.index = batch.records.back().position.index;
    } else if (batch.adoption) {
        next.state = {};
        next.index = 0;
    }
    next.promise = batch.promise ? batch.promise->epoch : promise;
    next.saves += batch.aside ? 1 : 0;
    return next;
}

BacklogInvariants::BacklogInvariants(const Replay& replay, bool disk_full, std::size_t bytes_max)
    : bytes_max_(bytes_max),
      reported_{replay.follows.state},
      disk_(reported_),
      failed_(disk_full),
      has_file_(!replay.batches.empty()),
      file_is_needed_(has_file_) {
    for (const Batch& batch : replay.batches) {
        reported_ = reported_.after(batch);
    }
}

// A merged batch leaves out the records that the history has already forgotten.
void BacklogInvariants::commit(const Batch& batch, bool open) {
    const bool follows =
        batch.adoption || batch.records.empty() || disk_.index == 0 ||
        batch.records.front().position.index == std::max(disk_.index + 1, batch.oldest_index);
    note(first_broken({
        {!committing_, "the store got a second batch while it had one"},
        {!open || disk_.equals(reported_), "a batch overtook the backlog on its way to the disk"},
        {!open || !has_file_, "the database moves past the end of the backlog's file"},
        {follows, "a batch does not follow the last record on the disk"},
        {!batch.promise || batch.promise->epoch >= disk_.promise,
         "the promise on the disk goes back"},
    }));
    committing_ = disk_.after(batch);
}

void BacklogInvariants::committed(bool done) {
    if (done) {
        disk_ = committing_.value_or(disk_);
        file_is_needed_ = false;
    }
    failed_ = !done;
    committing_.reset();
}

void BacklogInvariants::write_file(std::size_t bytes, bool append, bool allowed) {
    file_bytes_ = (append ? file_bytes_ : 0) + bytes;
    note(first_broken({
        {allowed, "a batch is reported early, although that is switched off"},
        {!failed_, "a batch is reported early, although the disk refuses batches"},
        {!append || file_is_whole_, "a batch is appended to a file whose end is not known"},
        {file_bytes_ <= bytes_max_, "the backlog's file exceeds what a start reads"},
    }));
}

void BacklogInvariants::file_written(bool done) {
    file_is_whole_ = open_in_file_ = done;
    has_file_ = has_file_ || done;
    file_is_needed_ = file_is_needed_ || done;
}

void BacklogInvariants::remove_file() {
    note(first_broken({{!file_is_needed_ && disk_.equals(reported_),
                        "the backlog's file is removed before the disk has its batches"}}));
    has_file_ = file_is_whole_ = false;
}

void BacklogInvariants::report(const Batch& batch, bool stored) {
    const bool in_file = std::exchange(open_in_file_, false);
    if (stored) {
        reported_ = reported_.after(batch);
    }
    note(first_broken({
        {!stored || in_file || (!failed_ && !committing_ && disk_.equals(reported_)),
         "a batch is reported as stored that neither the disk nor the backlog's file has"},
        {stored || (failed_ && !in_file), "a batch is reported as failed that may be stored"},
    }));
}

void BacklogInvariants::rest(bool open, bool behind, bool paced) {
    note(first_broken({
        {committing_ || (!open && (!behind || paced)), "the disk is idle, and lacks a batch"},
        {behind || !has_file_, "the backlog's file stays, although the disk has caught up"},
    }));
}

void BacklogInvariants::check(const StoreFingerprint* oldest, const StoreFingerprint& end) {
    note(first_broken({
        {oldest != nullptr || disk_.equals(reported_),
         "the backlog has dropped a reported batch that the disk lacks"},
        {oldest == nullptr || has_file_, "the backlog has batches, and no file"},
        {oldest == nullptr || oldest->state == disk_.state,
         "the backlog does not begin where the disk ends"},
        {end.state == reported_.state, "the backlog does not end with the last reported batch"},
    }));
}

void BacklogInvariants::note(const std::optional<std::string_view>& wrong) {
    if (wrong) {
        broken_.record(*wrong, {{"reported_index", reported_.index},
                                {"reported_promise", reported_.promise},
                                {"reported_saves", reported_.saves},
                                {"disk_index", disk_.index},
                                {"disk_promise", disk_.promise},
                                {"disk_saves", disk_.saves},
                                {"committing", committing_ ? 1U : 0U},
                                {"failed", failed_ ? 1U : 0U},
                                {"has_file", has_file_ ? 1U : 0U},
                                {"file_bytes", file_bytes_}});
    }
}

}  // namespace cfs
