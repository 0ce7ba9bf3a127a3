#include "cfs/core/backlog/replay.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cfs/core/tree/stored_state.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// A directory that neither the database nor the backlog has is named by its inode.
std::string path_in(const StoredState& state, EntryRef entry) {
    std::string path;
    for (std::set<Inode> seen; entry->inode != kRootInode;) {
        path.insert(0, '/' + entry->name);
        const Inode parent = entry->parent;
        entry = state.find(parent);
        if (!entry || !entry->is_directory() || !seen.insert(parent).second) {
            return parent == kRootInode ? path : totem::text("/directory-{}{}", raw(parent), path);
        }
    }
    return path;
}

// The files that the segments have written, and the saved changes that they carried.
std::vector<Batch> save_files(const Store::Loaded& stored, std::vector<BacklogSegment>& segments,
                              std::uint64_t time) {
    std::vector<Batch> batches;
    StoredState state(stored);
    std::map<Inode, EntryRef> written;
    for (BacklogSegment& segment : segments) {
        state.apply(segment.batch);
        for (const TreeChange& change : segment.batch.changes) {
            written[change.inode] = change.after;
        }
        if (segment.batch.aside) {
            batches.emplace_back().aside = std::move(segment.batch.aside);
        }
    }
    Aside saved{time, std::string(kReasonBacklog), {}, {}};
    for (const auto& [inode, entry] : written) {
        if (entry && inode != kRootInode) {
            saved.entries.push_back({path_in(state, entry), entry});
        }
    }
    if (!saved.entries.empty()) {
        batches.emplace_back().aside = std::move(saved);
    }
    return batches;
}

}  // namespace

Replay replay_backlog(Store::Loaded stored, Bytes file, std::uint64_t time) {
    Replay replay{.follows = StoreFingerprint::of(stored)};
    replay.content = std::move(stored);
    auto segments = decode_backlog(file);
    if (!segments || segments->empty()) {
        replay.file = file.empty() ? Replay::File::kNone : Replay::File::kUnreadable;
        return replay;
    }
    // The database may have all of it, but not durably. A commit must come before the file goes.
    replay.batches.emplace_back();
    const auto first = std::ranges::find(*segments, replay.follows, &BacklogSegment::follows);
    const BacklogSegment& last = segments->back();
    if (first == segments->end() && last.follows.after(last.batch) != replay.follows) {
        replay.file = Replay::File::kMisfit;
        std::ranges::move(save_files(replay.content, *segments, time),
                          std::back_inserter(replay.batches));
        return replay;
    }
    StoredState state(replay.content);
    for (auto each = first; each < segments->end(); ++each) {
        for (TreeChange& change : each->batch.changes) {
            change.before = state.find(change.inode);
        }
        state.apply(each->batch);
        replay.batches.push_back(std::move(each->batch));
    }
    replay.file = Replay::File::kFits;
    replay.content = state.load();
    return replay;
}

}  // namespace cfs
