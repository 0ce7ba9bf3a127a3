#include "cfs/daemon/control/file_pages.h"

#include <algorithm>
#include <map>
#include <span>

#include "cfs/backup/tree_stream.h"
#include "cfs/core/tree/cluster_id.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

bool is_lock_path(std::string_view path) { return path.starts_with("/priv/lock/"); }

control::File listed_file(std::string path, const EntryRef& entry) {
    if (!entry) {
        return {std::move(path), std::string(control::kRemoved)};
    }
    if (entry->is_directory()) {
        return {std::move(path),  std::string(control::kDirectory), 0, entry->mtime, {},
                entry->owner_only};
    }
    return {std::move(path), std::string(control::kRegular),  entry->content.size(),
            entry->mtime,    hex_of(entry->content.digest()), entry->owner_only};
}

// Fills one page of a list.
class ListPage {
  public:
    // False if the page is full; the next one then starts at `offset`.
    bool add(control::File file, std::uint64_t offset) {
        constexpr std::size_t kFieldBytes = 128;  // of a File's encoding without its path
        if (bytes_ >= control::kPageBytes) {
            reply_.next = offset;
            return false;
        }
        bytes_ += file.path.size() + kFieldBytes;
        reply_.files.push_back(std::move(file));
        return true;
    }
    control::Reply take() { return std::move(reply_); }

  private:
    control::Reply reply_;
    std::size_t bytes_ = 0;
};

}  // namespace

std::vector<AsideEntry> restorable(const std::vector<AsideEntry>& entries) {
    // cfsd 0.1.0 saved a file that a rename had replaced twice: as removed, and with its content.
    std::map<std::string, EntryRef> by_path;
    for (const AsideEntry& each : entries) {
        // The files that stay have an id of their own, which cannot be replaced.
        const bool id =
            each.path == kClusterIdPath && (!each.entry || holds_cluster_id(each.entry));
        if (!id && !is_lock_path(each.path) && (each.entry || !by_path.contains(each.path))) {
            by_path[each.path] = each.entry;
        }
    }
    std::vector<AsideEntry> sorted;
    sorted.reserve(by_path.size());
    for (const auto& [path, entry] : by_path) {
        sorted.push_back({path, entry});
    }
    return sorted;
}

std::string saved_set_id(const std::vector<AsideEntry>& entries) {
    Hasher hasher;
    for (const AsideEntry& each : entries) {
        const control::File file = listed_file(each.path, each.entry);
        hasher.text(file.path).text(file.type).number(file.size).text(file.digest);
    }
    return totem::text("{:010x}", hasher.finish().words[0] >> 24U);
}

control::Reply list_page(const TreeView& tree, std::uint64_t offset) {
    ListPage page;
    tree.visit_entries(Inode{offset}, [&](const EntryRef& entry) {
        std::string path = tree.path_of(entry->inode);
        return entry->inode == kRootInode || is_lock_path(path) ||
               page.add(listed_file(std::move(path), entry), raw(entry->inode));
    });
    return page.take();
}

control::Reply list_page(const std::vector<AsideEntry>& entries, std::uint64_t offset) {
    ListPage page;
    while (offset < entries.size() &&
           page.add(listed_file(entries[offset].path, entries[offset].entry), offset)) {
        ++offset;
    }
    return page.take();
}

control::Reply content_page(const Content& content, std::uint64_t offset) {
    control::Reply reply;
    if (offset < content.size()) {
        reply.data.resize(std::min<std::uint64_t>(control::kPageBytes, content.size() - offset));
        content.read(offset, std::as_writable_bytes(std::span(reply.data)));
        const std::uint64_t end = offset + reply.data.size();
        reply.next = end < content.size() ? end : 0;
    }
    return reply;
}

}  // namespace cfs
