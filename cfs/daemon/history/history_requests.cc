#include "cfs/daemon/history/history_requests.h"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cfs/control/history.h"
#include "cfs/core/tree/access.h"

namespace cfs {

namespace history_requests {
namespace {

using file_history::Database;
using file_history::Source;
using file_history::StoredVersion;
using file_history::Version;
using totem::Unexpected;
using Outcome = totem::Result<control::Reply, StoreError>;

constexpr std::size_t kVersionBytes = 256;  // of a FileVersion's encoding without its paths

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
            .digest =
                has_digest ? fmt::format("{:016x}", fmt::join(version.after.digest.words, "")) : "",
            .readable = stored.has_content || live_content(tree, version),
            .previous = follows ? previous->version.number : 0};
}

// The file as it is now, if no stored version describes that.
Database::Result<std::optional<StoredVersion>> unrecorded(Database& database, const TreeView& tree,
                                                          const std::string& path) {
    auto newest = database.before(path, Database::kAfterAll);
    if (!newest) {
        return newest;
    }
    const Version found = file_history::found_version(path, tree.resolve(path), *newest);
    const bool recorded = *newest ? (*newest)->version.after == found.after : !found.after.exists;
    return recorded ? std::nullopt : std::optional(StoredVersion{found});
}

Outcome list(Database& database, const TreeView& tree, const control::Request& request,
             const std::string& problem) {
    const std::uint64_t count = control::kPageBytes / kVersionBytes + 1;  // more than a page holds
    const std::uint64_t below = request.offset == 0 ? Database::kAfterAll : request.offset;
    const auto stored = database.list(request.path, below, count);
    const auto current = unrecorded(database, tree, request.path);
    if (!stored || !current) {
        return Unexpected{stored ? current.error() : stored.error()};
    }
    control::Reply reply;
    control::HistoryPage page{.problem = problem};
    if (request.offset == 0 && *current) {
        page.versions.push_back(listed(tree, **current, std::nullopt));
    }
    std::size_t bytes = 0;
    for (const StoredVersion& each : *stored) {
        const auto previous = database.before(each.version.path, each.version.id);
        if (!previous) {
            return Unexpected{previous.error()};
        }
        page.versions.push_back(listed(tree, each, *previous));
        bytes += kVersionBytes + each.version.path.size() + each.version.other.size();
        if (bytes >= control::kPageBytes) {
            reply.next = each.version.id;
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
        return Unexpected{found.error()};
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
        return Unexpected{content.error()};
    }
    content->read(request.offset, page);
    return reply;
}

}  // namespace
}  // namespace history_requests

totem::Result<control::Reply, StoreError> answer_from_history(file_history::Database& database,
                                                              const TreeView& tree,
                                                              const control::Request& request,
                                                              const std::string& problem) {
    return request.command == control::kHistoryList
               ? history_requests::list(database, tree, request, problem)
               : history_requests::read(database, tree, request);
}

}  // namespace cfs
