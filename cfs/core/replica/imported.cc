#include "cfs/core/replica/imported.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "totem/core/hash.h"

namespace cfs {

namespace {

// The subject of every other record is empty or a path.
constexpr std::string_view kImportSubject = "imported from pmxcfs";
constexpr Position kImportPosition{0, 1};

// Leaves at least an eighth free.
std::uint64_t with_room(std::uint64_t limit, std::uint64_t used) {
    while (used > limit - limit / 8) {
        limit *= 2;
    }
    return limit;
}

Limits limits_for(const std::vector<EntryRef>& entries) {
    Limits limits;
    std::uint64_t bytes = 0;
    for (const EntryRef& entry : entries) {
        const auto name_bytes = static_cast<std::uint32_t>(entry->name.size());
        bytes += entry->content.size();
        limits.file_bytes_max = std::max(limits.file_bytes_max, entry->content.size());
        limits.name_bytes_max = std::max(limits.name_bytes_max, name_bytes);
    }
    limits.total_bytes_max = with_room(limits.total_bytes_max, bytes);
    limits.inodes_max = with_room(limits.inodes_max, entries.size());
    return limits;
}

}  // namespace

totem::Result<State, ImageError> imported_state(std::vector<EntryRef> entries) {
    Record record;
    Digest files;
    for (const EntryRef& entry : entries) {
        files += entry->digest;
        if (entry->inode == kRootInode) {
            record.time = entry->mtime;
            record.outcome.version = entry->version;
        }
    }
    record.position = kImportPosition;
    // The incarnation names the write in the lineage, so unequal imports do not cover each other.
    record.id = {NodeId{1}, Life{files.words.front()}, 1};
    record.kind = static_cast<std::uint8_t>(Change{Create{}}.index() + 1);
    record.subject = kImportSubject;
    History history;
    history.add(record);

    Image image;
    image.limits = limits_for(entries);
    image.entries = std::move(entries);
    record.state = files + history.digest() + digest_of(image.limits);
    image.records.push_back(std::move(record));
    return State{}.adopt(image);
}

std::optional<TreeAge> import_age(const History& history, const Lineage& lineage) {
    if (history.records().empty() || lineage.last_write().position != kImportPosition) {
        return std::nullopt;
    }
    const Record& first = history.records().front();
    return first.subject == kImportSubject
               ? std::optional(TreeAge{first.outcome.version, first.time})
               : std::nullopt;
}

std::vector<std::uint64_t> landmarks_of(const TreeView& tree) {
    constexpr std::size_t kCandidatesMax = 256;
    std::vector<EntryRef> entries;
    tree.visit_children(kRootInode, {}, [&](const EntryRef& entry) {
        entries.push_back(entry);
        return entries.size() < kCandidatesMax;
    });
    std::ranges::stable_sort(entries, {}, [](const EntryRef& entry) { return entry->version; });
    entries.resize(std::min(entries.size(), kLandmarksMax));
    std::vector<std::uint64_t> landmarks;
    for (const EntryRef& entry : entries) {
        totem::Hasher hash;
        for (const char each : entry->name) {
            hash.add(std::uint64_t{static_cast<unsigned char>(each)});
        }
        hash.add(entry->version);
        hash.add(entry->mtime);
        hash.add(entry->content.digest().words.front());
        landmarks.push_back(hash.value());
    }
    return landmarks;
}

}  // namespace cfs
