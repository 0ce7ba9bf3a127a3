// What each operation checks and does. The order of the checks is part of the contract: every
// replica must give the same answer.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "cfs/core/tree/tree.h"

namespace cfs {

namespace {

bool lies_within(const TreeView& view, Inode inode, Inode directory) {
    while (inode != directory && inode != kRootInode) {
        inode = view.find(inode)->parent;
    }
    return inode == directory;
}

std::string path_in(const TreeView& view, Inode parent, std::string_view name) {
    return (parent == kRootInode ? "" : view.path_of(parent)) + '/' + std::string(name);
}

// Whether `directory` would hold locks if its path were `path`.
bool holds_locks(const TreeView& view, const Entry& directory, std::string_view path) {
    if (path == "/priv") {
        const EntryRef locks = view.child(directory.inode, "lock");
        return locks && view.has_children(locks->inode);
    }
    return path == "/priv/lock" && view.has_children(directory.inode);
}

// Whether a path is /nodes, /nodes/NAME or /nodes/NAME/TYPE: its depth, else 0.
std::size_t guest_depth(std::string_view path) {
    const auto first = split_first(path);
    const auto node = split_first(first.second);
    const auto type = split_first(node.second);
    if (first.first != "nodes" || !type.second.empty()) {
        return 0;
    }
    if (node.first.empty()) {
        return 1;
    }
    if (type.first.empty()) {
        return is_node_name(node.first) ? 2 : 0;
    }
    return is_node_name(node.first) && guest_type(type.first) ? 3 : 0;
}

using GuestFiles = std::multimap<std::uint32_t, Inode>;

// The guests that `directory` would hold if its path were `path`.
GuestFiles guests_within(const TreeView& view, const Entry& directory, const std::string& path) {
    constexpr std::size_t kTypeDepth = 3;
    GuestFiles found;
    const std::size_t depth = guest_depth(path);
    const auto add = [&](const EntryRef& entry) {
        const auto id = guest_id(entry->name);
        if (entry->is_directory()) {
            found.merge(guests_within(view, *entry, path + '/' + entry->name));
        } else if (id && depth == kTypeDepth) {
            found.emplace(*id, entry->inode);
        }
        return true;
    };
    if (depth != 0) {
        view.visit_children(directory.inode, {}, add);
    }
    return found;
}

}  // namespace

// ---- checks -------------------------------------------------------------------------------------

Errno Tree::check_directory(Inode inode) const {
    const EntryRef entry = view_.find(inode);
    if (!entry) {
        return Errno::kStale;
    }
    return entry->is_directory() ? Errno::kOk : Errno::kNotDirectory;
}

// Limits refuse growth only: when one was lowered, what is there may be kept and made smaller.
Errno Tree::check_growth(const EntryRef& file, std::uint64_t size) const {
    const std::uint64_t before = file->content.size();
    if (size <= before) {
        return Errno::kOk;
    }
    if (size > view_.limits().file_bytes_max) {
        return Errno::kFileTooBig;
    }
    const bool fits = view_.summary().bytes + (size - before) <= view_.limits().total_bytes_max;
    return fits ? Errno::kOk : Errno::kNoSpace;
}

bool Tree::is_lock_root(Inode inode) const {
    const EntryRef lock = view_.find(inode);
    if (!lock || lock->inode == kRootInode || lock->name != "lock") {
        return false;
    }
    const EntryRef priv = view_.find(lock->parent);
    return priv->inode != kRootInode && priv->name == "priv" && priv->parent == kRootInode;
}

bool Tree::is_lock(const Entry& entry) const {
    return entry.is_directory() && is_lock_root(entry.parent);
}

bool Tree::below_lock_root(const EntryRef& entry) const {
    for (EntryRef at = entry; at->inode != kRootInode; at = view_.find(at->parent)) {
        if (is_lock_root(at->parent)) {
            return true;
        }
    }
    return false;
}

// ---- names --------------------------------------------------------------------------------------

Errno Tree::check_new(Inode parent, std::string_view name, FileType type) const {
    if (const Errno error = check_directory(parent); error != Errno::kOk) {
        return error;
    }
    if (const Errno error = check_name(name, view_.limits().name_bytes_max); error != Errno::kOk) {
        return error;
    }
    if ((parent == kRootInode && is_view(name)) || view_.child(parent, name) ||
        (type == FileType::kRegular && guest_taken(parent, name, nullptr))) {
        return Errno::kExists;
    }
    return view_.summary().inodes < view_.limits().inodes_max ? Errno::kOk : Errno::kNoSpace;
}

Outcome Tree::make(Inode parent, std::string_view name, FileType type, Author author) {
    if (const Errno error = check_new(parent, name, type); error != Errno::kOk) {
        return refuse(error);
    }
    const Stamp stamp = advance(author);
    const Inode inode = unused_inode(author.new_inode);
    Entry entry{.inode = inode, .parent = parent, .type = type, .name = std::string(name)};
    put(nullptr, stamped(std::move(entry), stamp));
    touch(parent, stamp);
    return {Errno::kOk, inode, stamp.version};
}

Outcome Tree::apply(const Create& change, Author author) {
    if (!change.exclusive) {
        const EntryRef there = view_.child(change.parent, change.name);
        if (there && !there->is_directory()) {
            return {Errno::kOk, there->inode, view_.version()};
        }
    }
    return make(change.parent, change.name, FileType::kRegular, author);
}

Outcome Tree::apply(const MakeDirectory& change, Author author) {
    return make(change.parent, change.name, FileType::kDirectory, author);
}

Outcome Tree::remove(const EntryRef& entry, Author author) {
    const Stamp stamp = advance(author);
    put(entry, nullptr);
    touch(entry->parent, stamp);
    return {Errno::kOk, entry->inode, stamp.version};
}

// What stands under a name that is to go, or why it may not.
totem::Result<EntryRef, Errno> Tree::removable(Inode parent, std::string_view name) const {
    if (const Errno error = check_directory(parent); error != Errno::kOk) {
        return std::unexpected{error};
    }
    if (parent == kRootInode && is_view(name)) {
        return std::unexpected{Errno::kAccess};
    }
    EntryRef entry = view_.child(parent, name);
    if (!entry) {
        return std::unexpected{Errno::kNotFound};
    }
    return entry;
}

Outcome Tree::apply(const Unlink& change, Author author) {
    const auto found = removable(change.parent, change.name);
    if (!found) {
        return refuse(found.error());
    }
    const EntryRef& entry = *found;
    return entry->is_directory() ? refuse(Errno::kIsDirectory) : remove(entry, author);
}

Outcome Tree::apply(const RemoveDirectory& change, Author author) {
    const auto found = removable(change.parent, change.name);
    if (!found) {
        return refuse(found.error());
    }
    const EntryRef& entry = *found;
    if (!entry->is_directory()) {
        return refuse(Errno::kNotDirectory);
    }
    // A lock is released by who holds it; anybody else waits until it expires.
    if (is_lock(*entry) && entry->writer != author.node) {
        return refuse(Errno::kAccess);
    }
    if (view_.has_children(entry->inode)) {
        return refuse(Errno::kNotEmpty);
    }
    return remove(entry, author);
}

Errno Tree::check_move(const Move& change, const EntryRef& source, const EntryRef& target,
                       bool posix) const {
    if (below_lock_root(source) || is_lock_root(change.new_parent) ||
        below_lock_root(view_.find(change.new_parent))) {
        return Errno::kAccess;
    }
    if (posix ? lies_within(view_, change.new_parent, source->inode)
              : change.new_parent == source->inode) {
        return Errno::kInvalid;
    }
    if (target && source->is_directory() != target->is_directory()) {
        return target->is_directory() ? Errno::kIsDirectory : Errno::kNotDirectory;
    }
    if (!source->is_directory()) {
        return guest_taken(change.new_parent, change.new_name, source.get()) ? Errno::kExists
                                                                             : Errno::kOk;
    }
    if ((!posix && view_.has_children(source->inode)) ||
        (target && target != source && view_.has_children(target->inode))) {
        return Errno::kNotEmpty;
    }
    return target == source ? Errno::kOk : check_carried(change, *source);
}

// What a directory takes along must not make or end a lock, or give a guest two configurations.
Errno Tree::check_carried(const Move& change, const Entry& directory) const {
    const std::string from = path_in(view_, change.parent, change.name);
    const std::string to = path_in(view_, change.new_parent, change.new_name);
    if (holds_locks(view_, directory, from) || holds_locks(view_, directory, to)) {
        return Errno::kAccess;
    }
    const GuestFiles leaving = guests_within(view_, directory, from);
    const GuestFiles arriving = guests_within(view_, directory, to);
    const bool taken = std::ranges::any_of(arriving, [&](const auto& guest) {
        return arriving.count(guest.first) > 1 ||
               (guests_.contains(guest.first) && !leaving.contains(guest.first));
    });
    return taken ? Errno::kExists : Errno::kOk;
}

// Before the directory moves.
void Tree::move_guests(const Move& change, const Entry& directory) {
    const std::string from = path_in(view_, change.parent, change.name);
    const std::string to = path_in(view_, change.new_parent, change.new_name);
    for (const auto& guest : guests_within(view_, directory, from)) {
        guests_.erase(guest.first);
    }
    guests_.merge(guests_within(view_, directory, to));
}

Outcome Tree::apply(const Rename& change, Author author) {
    return move({change.parent, change.name, change.new_parent, change.new_name}, false, author);
}

Outcome Tree::apply(const RenameExclusive& change, Author author) {
    return move({change.parent, change.name, change.new_parent, change.new_name, true}, false,
                author);
}

Outcome Tree::apply(const Move& change, Author author) { return move(change, true, author); }

// `posix`: by the rules of Move, else by those of Rename.
Outcome Tree::move(const Move& change, bool posix, Author author) {
    for (const Inode directory : {change.parent, change.new_parent}) {
        if (const Errno error = check_directory(directory); error != Errno::kOk) {
            return refuse(error);
        }
    }
    if ((change.parent == kRootInode && is_view(change.name)) ||
        (change.new_parent == kRootInode && is_view(change.new_name))) {
        return refuse(Errno::kAccess);
    }
    const EntryRef source = view_.child(change.parent, change.name);
    if (!source) {
        return refuse(Errno::kNotFound);
    }
    const Errno name = check_name(change.new_name, view_.limits().name_bytes_max);
    if (name != Errno::kOk) {
        return refuse(name);
    }
    const EntryRef target = view_.child(change.new_parent, change.new_name);
    if (change.exclusive && target) {
        return refuse(Errno::kExists);
    }
    if (const Errno error = check_move(change, source, target, posix); error != Errno::kOk) {
        return refuse(error);
    }
    if (target == source) {
        return {Errno::kOk, source->inode, view_.version()};
    }
    const Stamp stamp = advance(author);
    if (target) {
        put(target, nullptr);
    }
    if (source->is_directory()) {
        move_guests(change, *source);
    }
    Entry moved = *source;
    moved.parent = change.new_parent;
    moved.name = change.new_name;
    const std::uint64_t mtime = posix ? source->mtime : author.time;
    put(source, stamped(std::move(moved), {stamp.version, {author.node, mtime}}));
    touch(change.parent, stamp);
    touch(change.new_parent, stamp);
    return {Errno::kOk, source->inode, stamp.version};
}

// ---- content ------------------------------------------------------------------------------------

Outcome Tree::change_content(const EntryRef& file, Content content, Author author) {
    const Stamp stamp = advance(author);
    Entry changed = *file;
    changed.content = std::move(content);
    put(file, stamped(std::move(changed), stamp));
    return {Errno::kOk, file->inode, stamp.version};
}

Outcome Tree::write_parts(Inode inode, const std::vector<Ranges>& parts, Author author) {
    const EntryRef file = view_.find(inode);
    if (!file) {
        return refuse(Errno::kStale);
    }
    if (file->is_directory()) {
        return refuse(Errno::kIsDirectory);
    }
    std::uint64_t size = file->content.size();
    for (const Ranges& ranges : parts) {
        size = std::max(size, ranges.back().offset + ranges.back().data.size());
    }
    if (const Errno error = check_growth(file, size); error != Errno::kOk) {
        return refuse(error);
    }
    Content content = file->content;
    for (const Ranges& ranges : parts) {
        content = content.written(ranges);
    }
    return change_content(file, std::move(content), author);
}

Outcome Tree::apply(const Write& change, Author author) {
    return write_parts(change.inode, {change.ranges}, author);
}

Outcome Tree::apply(const Append& change, Author author) {
    const EntryRef file = view_.find(change.inode);
    if (!file) {
        return refuse(Errno::kStale);
    }
    return apply(Write{change.inode, {{file->content.size(), change.data}}}, author);
}

Outcome Tree::apply(const Truncate& change, Author author) {
    const EntryRef file = view_.find(change.inode);
    if (!file) {
        return refuse(Errno::kStale);
    }
    if (file->is_directory()) {
        return refuse(Errno::kIsDirectory);
    }
    if (const Errno error = check_growth(file, change.size); error != Errno::kOk) {
        return refuse(error);
    }
    return change_content(file, file->content.resized(change.size), author);
}

// In the order of the three calls. The temporary file's name is not known here, and is not checked.
Errno Tree::check_put(const Put& change, const EntryRef& target) const {
    const Inode parent = change.parent;
    Errno error = change.replaces ? check_directory(parent)
                                  : check_new(parent, change.name, FileType::kRegular);
    if (error != Errno::kOk || view_.find(change.file)) {
        return error != Errno::kOk ? error : Errno::kStale;
    }
    const auto empty = std::make_shared<const Entry>(Entry{.inode = change.file, .parent = parent});
    const bool room = view_.summary().inodes < view_.limits().inodes_max;
    error = room ? check_growth(empty, change.data.size()) : Errno::kNoSpace;
    if (error != Errno::kOk || !change.replaces) {
        return error;
    }
    const bool view = parent == kRootInode && is_view(change.name);
    error = view ? Errno::kAccess : check_name(change.name, view_.limits().name_bytes_max);
    const Move rename{parent, {}, parent, change.name};
    return error != Errno::kOk ? error : check_move(rename, empty, target, false);
}

// Each call that it stands for takes a version, since versions decide between histories.
Outcome Tree::apply(const Put& change, Author author) {
    const EntryRef target = view_.child(change.parent, change.name);
    if (const Errno error = check_put(change, target); error != Errno::kOk) {
        return refuse(error);
    }
    Entry file{.inode = change.file, .parent = change.parent, .name = std::string(change.name)};
    Stamp stamp = advance(author);
    touch(change.parent, stamp);
    if (!change.data.empty()) {
        stamp = advance(author);
        file.content = file.content.written({{0, change.data}});
    }
    if (change.replaces) {
        stamp = advance(author);
        touch(change.parent, stamp);
    }
    if (target) {
        put(target, nullptr);
    }
    put(nullptr, stamped(std::move(file), stamp));
    return {Errno::kOk, change.file, stamp.version};
}

// ---- modes, times and locks ---------------------------------------------------------------------

// Not of a lock, whose version and writer say who holds it.
Outcome Tree::apply(const SetOwnerOnly& change, Author author) {
    const EntryRef entry = view_.find(change.inode);
    if (!entry) {
        return refuse(Errno::kStale);
    }
    if (entry->inode == kRootInode || is_lock(*entry)) {
        return refuse(Errno::kAccess);
    }
    const Stamp stamp = advance(author);
    Entry changed = *entry;
    changed.owner_only = change.owner_only;
    put(entry, stamped(std::move(changed), {stamp.version, {author.node, entry->mtime}}));
    return {Errno::kOk, entry->inode, stamp.version};
}

Outcome Tree::apply(const SetTime& change, Author author) {
    const EntryRef entry = view_.find(change.inode);
    if (!entry) {
        return refuse(Errno::kStale);
    }
    if (entry->inode == kRootInode) {
        return refuse(Errno::kAccess);
    }
    if (is_lock(*entry) && (entry->writer != author.node || change.mtime < entry->mtime)) {
        return refuse(Errno::kAccess);
    }
    const Stamp stamp = advance(author);
    put(entry, stamped(*entry, {stamp.version, {author.node, change.mtime}}));
    return {Errno::kOk, entry->inode, stamp.version};
}

Outcome Tree::apply(const RequestUnlock& /*change*/, Author /*author*/) {
    return refuse(Errno::kAccess);
}

Outcome Tree::apply(const Unlock& change, Author author) {
    const EntryRef entry = view_.find(change.inode);
    if (!entry || entry->version != change.version) {
        return refuse(Errno::kStale);
    }
    if (!is_lock(*entry)) {
        return refuse(Errno::kAccess);
    }
    return view_.has_children(entry->inode) ? refuse(Errno::kNotEmpty) : remove(entry, author);
}

Outcome Tree::apply(const RaiseVersion& change, Author author) {
    if (change.above >= kInodeCeiling / 2) {
        return refuse(Errno::kInvalid);  // later changes need room below the ceiling
    }
    if (const EntryRef root = view_.find(kRootInode); root->version <= change.above) {
        put(root, stamped(*root, {change.above + 1, author}));
    }
    return {Errno::kOk, {}, view_.version()};
}

Outcome Tree::apply(const SetLimits& change, Author author) {
    if (!valid(change.limits)) {
        return refuse(Errno::kInvalid);
    }
    const Stamp stamp = advance(author);
    view_.limits_ = change.limits;
    return {Errno::kOk, {}, stamp.version};
}

}  // namespace cfs
