#include "sim/checkers/backlog_content.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "sim/model/random.h"

namespace sim {

namespace {

bool same_entry(const cfs::EntryRef& one, const cfs::EntryRef& other) {
    return one && other ? one->digest == other->digest : one == other;
}

bool same_part(const cfs::Part& one, const cfs::Part& other) {
    return one.id == other.id && one.sequence == other.sequence && *one.ranges == *other.ranges;
}

bool same_saved_changes(const cfs::Aside& one, const cfs::Aside& other) {
    const auto same_file = [](const cfs::AsideEntry& a, const cfs::AsideEntry& b) {
        return a.path == b.path && same_entry(a.entry, b.entry);
    };
    return one.time == other.time && one.reason == other.reason && one.tail == other.tail &&
           std::ranges::equal(one.entries, other.entries, same_file);
}

// Null if there is none.
const char* first_difference(const cfs::Store::Loaded& one, const cfs::Store::Loaded& other) {
    if (!std::ranges::equal(one.image.entries, other.image.entries, same_entry)) {
        return "files";
    }
    if (one.image.records != other.image.records || one.image.floors != other.image.floors) {
        return "history";
    }
    if (!std::ranges::equal(one.image.parts, other.image.parts, same_part)) {
        return "parts of writes";
    }
    if (one.image.limits != other.image.limits) {
        return "limits";
    }
    return one.promise == other.promise ? nullptr : "promise";
}

}  // namespace

void BacklogContent::Stored::apply(const cfs::Batch& batch) {
    state.apply(batch);
    if (batch.aside) {
        saved.push_back(*batch.aside);
    }
}

void BacklogContent::on(const StoreStep& event) {
    Node& node = nodes_[event.where.node];
    const bool has_file = !event.file.empty();
    if (event.kind == StoreStep::Kind::kOpened) {
        open(node, event);
    } else if (event.kind == StoreStep::Kind::kAdded) {
        node.open = event.batch;
    } else if (event.kind == StoreStep::Kind::kCommitBegan) {
        node.committing = event.batch;
        check_commit(node, event);
    } else if (event.kind == StoreStep::Kind::kCommitEnded && event.ok) {
        node.disk.apply(*node.committing);
        if (has_file) {
            sample(node, event);
        }
    } else if (event.kind == StoreStep::Kind::kReported && event.ok) {
        node.reported.apply(*node.open);
        node.skip = has_file && (node.open->adoption || node.open->aside) ? 0 : node.skip;
        node.changed = has_file;
    } else if (event.kind == StoreStep::Kind::kNothingToDo) {
        const bool removed = std::exchange(node.had_file, has_file) && !has_file;
        if (std::exchange(node.changed, false) || removed) {
            sample(node, event);
        }
    }
}

void BacklogContent::open(Node& node, const StoreStep& event) {
    const std::uint32_t compared = node.compared;
    node = {};
    node.compared = compared;
    node.disk.state = cfs::StoredState(*event.stored);
    node.reported.state = cfs::StoredState(event.replay->content);
    for (const cfs::Batch& batch : event.replay->batches) {
        if (batch.aside) {
            node.reported.saved.push_back(*batch.aside);
        }
    }
}

// The real store writes only the blocks that differ from `before`.
void BacklogContent::check_commit(const Node& node, const StoreStep& event) {
    const auto follows_disk = [&node](const cfs::TreeChange& change) {
        const cfs::EntryRef stored = node.disk.state.find(change.inode);
        // A new replica has a root, without blocks, before anything is on its disk.
        return same_entry(change.before, stored) || (change.inode == cfs::kRootInode && !stored);
    };
    if (!event.file.empty() && !std::ranges::all_of(event.batch->changes, follows_disk)) {
        violate(event.where, "B3", "a merged batch changes a file that the disk does not have so");
    }
}

void BacklogContent::sample(Node& node, const StoreStep& event) {
    if (node.skip != 0) {
        --node.skip;
        return;
    }
    node.skip = 3 * node.compared++;
    applies("B3");
    check_restart(node, event.where, event.file);
    if (event.file.empty()) {
        return;
    }
    if (node.compared % 2 == 0) {
        check_damage(node, event);
    } else {
        check_misfit(node, event);
    }
}

void BacklogContent::check_restart(const Node& node, const Where& where, cfs::Bytes file) {
    const cfs::Replay replay = cfs::replay_backlog(node.disk.state.load(), file, 0);
    std::vector<cfs::Aside> saved = node.disk.saved;
    for (const cfs::Batch& batch : replay.batches) {
        if (batch.aside) {
            saved.push_back(*batch.aside);
        }
    }
    const char* differs = first_difference(replay.content, node.reported.state.load());
    if (differs == nullptr && !std::ranges::equal(saved, node.reported.saved, same_saved_changes)) {
        differs = "saved changes";
    }
    if (differs != nullptr) {
        violate(where, "B3", std::string("a restart would not find the reported ") + differs);
    }
}

// A crash tears the next segment, or a bit flips.
void BacklogContent::check_damage(const Node& node, const StoreStep& event) {
    const std::uint64_t h =
        mix(static_cast<std::uint64_t>(event.where.at.time_since_epoch().count()));
    std::vector<std::byte> file(event.file.begin(), event.file.end());
    cfs::append_segment(file, {}, {});
    const auto added = static_cast<std::uint32_t>(file.size() - event.file.size());
    file.resize(event.file.size() + below(h, added));
    check_restart(node, event.where, file);

    file.resize(event.file.size());
    file[below(mix(h), static_cast<std::uint32_t>(file.size()))] ^= std::byte{4};
    if (cfs::replay_backlog({}, file, 0).file != cfs::Replay::File::kUnreadable) {
        violate(event.where, "B3", "a start would take a damaged file for a backlog");
    }
}

// The database is replaced while cfsd is down.
void BacklogContent::check_misfit(const Node& node, const StoreStep& event) {
    cfs::Store::Loaded other;
    other.promise.epoch = std::numeric_limits<std::uint64_t>::max();
    const cfs::Replay replay = cfs::replay_backlog(other, event.file, 0);
    const auto is_saved = [&](const cfs::EntryRef& entry) {
        const auto same = [&entry](const cfs::AsideEntry& each) {
            return same_entry(each.entry, entry);
        };
        return entry->inode == cfs::kRootInode ||
               same_entry(entry, node.disk.state.find(entry->inode)) ||
               std::ranges::any_of(replay.batches, [&same](const cfs::Batch& batch) {
                   return batch.aside && std::ranges::any_of(batch.aside->entries, same);
               });
    };
    if (first_difference(replay.content, other) != nullptr) {
        violate(event.where, "B3", "a start would apply the backlog to another database");
    } else if (!std::ranges::all_of(node.reported.state.load().image.entries, is_saved)) {
        violate(event.where, "B3", "beside another database, a file of the backlog is not saved");
    }
}

}  // namespace sim
