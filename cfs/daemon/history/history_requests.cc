#include "cfs/daemon/history/history_requests.h"

#include <algorithm>
#include <ctime>
#include <map>
#include <span>
#include <utility>

#include "cfs/backup/tree_stream.h"
#include "cfs/control/history.h"
#include "cfs/core/tree/access.h"

namespace cfs {

namespace history_requests {
namespace {

using file_history::Database;
using file_history::kAfterAll;
using file_history::Source;
using file_history::StoredVersion;
using file_history::Version;
using Outcome = totem::Result<control::Reply, StoreError>;

constexpr std::size_t kVersionBytes = 256;  // of a FileVersion's encoding without its texts
// For one page, which bounds the time for which the database is taken.
constexpr std::uint64_t kRowsPerPage = 2048;

std::string_view action_of(const Version& version) {
    namespace action = control::action;
    if (!version.after.exists) {
        return version.other.empty() ? action::kRemoved : action::kMovedAway;
    }
    if (version.source == Source::kFound) {
        return action::kFound;
    }
    if (!version.before.exists) {
        return version.other.empty() ? action::kCreated : action::kMovedHere;
    }
    const bool mode = version.before.owner_only != version.after.owner_only &&
                      version.before.digest == version.after.digest;
    return mode ? action::kChmod : action::kChanged;
}

// Null unless the tree has the version's content at its path.
EntryRef live_content(const TreeView& tree, const Version& version) {
    EntryRef entry = tree.resolve(version.path);
    const file_history::FileState state = file_history::state_of(entry);
    return state.exists && state.digest == version.after.digest ? entry : nullptr;
}

control::Author author_of(const StoredVersion& stored) {
    return {stored.author.program, stored.author.login, stored.author.user, stored.author.task};
}

control::FileVersion listed(const TreeView& tree, const StoredVersion& stored,
                            const std::optional<StoredVersion>& previous) {
    const Version& version = stored.version;
    const bool follows = previous && version.before.exists && previous->has_content &&
                         previous->version.after == version.before;
    const bool has_digest = version.after.exists && !is_private(version.path);
    return {.path = version.path,
            .number = version.number,
            .time = version.time,
            .node = totem::raw(version.node),
            .action = std::string(action_of(version)),
            .other = version.other,
            .changes = version.changes,
            .exact = version.source == Source::kOperations,
            .exists = version.after.exists,
            .owner_only = version.after.owner_only,
            .size = version.after.size,
            .digest = has_digest ? hex_of(version.after.digest) : "",
            .readable = stored.has_content || live_content(tree, version),
            .previous = follows ? previous->version.number : 0,
            .author = author_of(stored)};
}

// The file as it is now, if no stored version describes that.
Database::Result<std::optional<StoredVersion>> unrecorded(Database& database, const TreeView& tree,
                                                          const std::string& path) {
    auto newest = database.before(path, kAfterAll);
    if (!newest) {
        return newest;
    }
    const Version found = file_history::found_version(path, tree.resolve(path), *newest);
    const bool recorded = *newest ? (*newest)->version.after == found.after : !found.after.exists;
    return recorded ? std::nullopt : std::optional(StoredVersion{found});
}

std::size_t bytes_of(const control::FileVersion& version) {
    const control::Author& author = version.author;
    return kVersionBytes + version.path.size() + version.other.size() + author.program.size() +
           author.login.size() + author.user.size() + author.task.size();
}

bool is_within(const std::string& path, const std::string& directory) {
    return path.starts_with(directory) &&
           (path.size() == directory.size() || path[directory.size()] == '/');
}

// A directory lists only changes. A file or a guest also lists what they began with.
bool is_wanted(const StoredVersion& stored, const control::Request& request) {
    const Version& version = stored.version;
    const bool named = version.path == request.path || request.filter.guest != 0;
    return is_within(version.path, request.path) && (named || version.source != Source::kFound) &&
           passes({.path = version.path, .time = version.time, .author = author_of(stored)},
                  request.filter);
}

Outcome list(Database& database, const TreeView& tree, const control::Request& request,
             control::HistoryPage page) {
    const control::HistoryFilter& filter = request.filter;
    const auto ids =
        database.search({.path = request.path,
                         .guest = filter.guest,
                         .since = std::min(filter.since, kAfterAll),
                         .until = filter.until == 0 ? kAfterAll : std::min(filter.until, kAfterAll),
                         .below = request.offset == 0 ? kAfterAll : request.offset,
                         .count = kRowsPerPage});
    const auto current = unrecorded(database, tree, request.path);
    if (!ids || !current) {
        return std::unexpected{ids ? current.error() : ids.error()};
    }
    control::Reply reply{.next = ids->size() == kRowsPerPage ? ids->back() : 0};
    if (request.offset == 0 && *current && is_wanted(**current, request)) {
        page.versions.push_back(listed(tree, **current, std::nullopt));
    }
    std::size_t bytes = 0;
    for (const std::uint64_t id : *ids) {
        const auto stored = database.at(id);
        if (stored && (!*stored || !is_wanted(**stored, request))) {
            continue;
        }
        const auto previous = stored ? database.before((*stored)->version.path, id) : stored;
        if (!previous) {
            return std::unexpected{previous.error()};
        }
        bytes += bytes_of(page.versions.emplace_back(listed(tree, **stored, *previous)));
        if (bytes >= control::kPageBytes) {
            reply.next = id;
            break;
        }
    }
    reply.data = control::encode(page);
    return reply;
}

using Gaps = std::map<std::string, StoredVersion>;  // by path

// A list by time lacks two kinds of row. One is the file as it was found after unrecorded changes.
// The other was fetched from another node, and has an mtime that a rename does not move.
totem::Result<void, StoreError> add_inexact(Database& database, const control::Request& request,
                                            Gaps& gaps) {
    const auto ids = database.inexact_ids(std::min(request.filter.since, kAfterAll));
    if (!ids) {
        return std::unexpected{ids.error()};
    }
    for (const std::uint64_t id : *ids) {
        const auto stored = database.at(id);
        const auto newest =
            stored && *stored ? database.before((*stored)->version.path, kAfterAll) : stored;
        if (!newest) {
            return std::unexpected{newest.error()};
        }
        if (!*newest || !is_within((*stored)->version.path, request.path)) {
            continue;
        }
        const Version& version = (*stored)->version;
        const bool in_time = version.time >= request.filter.since;
        if (version.source == Source::kFound ? in_time : !in_time && (*newest)->version.id == id) {
            gaps.emplace(version.path, **stored);
        }
    }
    return {};
}

// Files that were written while nothing was recorded.
totem::Result<void, StoreError> add_unrecorded(Database& database, const TreeView& tree,
                                               const control::Request& request, Gaps& gaps) {
    std::vector<std::string> paths;
    tree.visit_entries(kRootInode, [&](const EntryRef& entry) {
        if (entry->mtime >= request.filter.since && !entry->is_directory()) {
            paths.push_back(tree.path_of(entry->inode));
        }
        return true;
    });
    for (const std::string& path : paths) {
        if (file_history::is_ignored(path) || !is_within(path, request.path)) {
            continue;
        }
        const auto current = unrecorded(database, tree, path);
        if (!current) {
            return std::unexpected{current.error()};
        }
        if (*current) {
            gaps.emplace(path, **current);
        }
    }
    return {};
}

// The offset counts the versions of earlier pages.
Outcome list_gaps(Database& database, const TreeView& tree, const control::Request& request) {
    Gaps gaps;
    auto added = add_inexact(database, request, gaps);
    added = added ? add_unrecorded(database, tree, request, gaps) : added;
    const auto begins = database.begins(static_cast<std::uint64_t>(std::time(nullptr)));
    if (!added || !begins) {
        return std::unexpected{added ? begins.error() : added.error()};
    }
    control::Reply reply;
    control::HistoryPage page{.begins = *begins};
    std::uint64_t count = 0;
    std::size_t bytes = 0;
    for (const auto& each : gaps) {
        if (++count > request.offset) {
            bytes += bytes_of(page.versions.emplace_back(listed(tree, each.second, std::nullopt)));
        }
        if (bytes >= control::kPageBytes) {
            reply.next = count;
            break;
        }
    }
    reply.data = control::encode(page);
    return reply;
}

control::Reply page_of(std::uint64_t size, std::uint64_t offset) {
    const std::uint64_t left = size - std::min(size, offset);
    control::Reply reply;
    reply.data.resize(std::min<std::uint64_t>(left, control::kPageBytes));
    reply.next = left > control::kPageBytes ? offset + control::kPageBytes : 0;
    return reply;
}

Outcome read(Database& database, const TreeView& tree, const control::Request& request) {
    auto found = database.find(request.path, request.version);
    if (found && !*found) {
        found = unrecorded(database, tree, request.path);
    }
    if (!found) {
        return std::unexpected{found.error()};
    }
    if (!*found || (*found)->version.number != request.version) {
        return control::Reply{"that version is not in the history"};
    }
    const Version& version = (*found)->version;
    control::Reply reply = page_of(version.after.size, request.offset);
    const auto page = std::as_writable_bytes(std::span(reply.data));
    if (const EntryRef live = live_content(tree, version)) {
        live->content.read(request.offset, page);
        return reply;
    }
    if (!(*found)->has_content) {
        return control::Reply{"the content of that version is not kept"};
    }
    const auto content = database.content(version);
    if (!content) {
        return std::unexpected{content.error()};
    }
    content->read(request.offset, page);
    return reply;
}

}  // namespace
}  // namespace history_requests

totem::Result<control::Reply, StoreError> answer_from_history(file_history::Database& database,
                                                              const TreeView& tree,
                                                              const control::Request& request,
                                                              control::HistoryPage page) {
    if (request.command == control::kHistoryGaps) {
        return history_requests::list_gaps(database, tree, request);
    }
    return request.command == control::kHistoryList
               ? history_requests::list(database, tree, request, std::move(page))
               : history_requests::read(database, tree, request);
}

}  // namespace cfs
