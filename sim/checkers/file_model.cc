#include "sim/checkers/file_model.h"

#include <algorithm>
#include <array>
#include <regex>
#include <set>
#include <span>
#include <string_view>
#include <variant>

#include "totem/core/text.h"

namespace sim {

namespace {

using cfs::Errno;
using Path = FileModel::Path;

constexpr std::string_view kLocks = "/priv/lock";

Path directory_of(const Path& path) { return path.substr(0, path.rfind('/')); }
bool is_lock(const Path& path) { return path != kLocks && directory_of(path) == kLocks; }
bool is_within(const Path& path, const Path& top) { return (path + "/").starts_with(top + "/"); }
bool among_locks(const Path& path) { return path.starts_with(Path(kLocks) + "/"); }

// Shown in the root and never stored (cfs.md section 5; docs/admin/filesystem.md).
bool is_view(const Path& path) {
    static constexpr std::array<std::string_view, 12> kViews{
        "/.version", "/.members", "/.vmlist", "/.rrd",        "/.clusterlog", "/.debug",
        "/.status",  "/.limits",  "/local",   "/qemu-server", "/lxc",         "/openvz"};
    return std::ranges::find(kViews, path) != kViews.end();
}

// The number of the guest whose configuration this is; empty: of none (cfs.md section 4.1).
std::string guest_of(const Path& path) {
    static const std::regex guest(
        "/nodes/[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?/(qemu-server|lxc|openvz)/"
        "([1-9][0-9]*)\\.conf");
    std::smatch match;
    return path.starts_with("/nodes/") && std::regex_match(path, match, guest) ? match[3].str()
                                                                               : std::string();
}

// Null when there is none.
const char* difference_of(const FileModel::File& file, const cfs::Entry& entry) {
    if (entry.is_directory() != file.is_directory() || entry.owner_only != file.owner_only) {
        return "another type";
    }
    if (entry.version != file.version || entry.writer != file.writer || entry.mtime != file.mtime) {
        return "another version, writer or time";
    }
    return file.has_content_of(entry) ? nullptr : "other bytes";
}

}  // namespace

bool FileModel::File::has_content_of(const cfs::Entry& entry) const {
    std::string bytes(entry.content.size(), '\0');
    entry.content.read(0, std::as_writable_bytes(std::span(bytes)));
    return entry.is_directory() == is_directory() && bytes == (text ? *text : "");
}

FileModel::FileModel() { files_[""] = File{}; }

cfs::Outcome FileModel::apply(const cfs::Operation& operation, const Meant& meant,
                              cfs::Inode created) {
    meant_ = &meant;
    created_ = created;
    id_ = operation.id;
    time_ = operation.time;
    const Done done =
        std::visit([this](const auto& change) { return perform(change); }, operation.change);
    return {done.error, done.inode, files_[""].version};
}

// ---- what is where ------------------------------------------------------------------------------

const FileModel::File* FileModel::at(const Path& path) const {
    const auto found = files_.find(path);
    return found == files_.end() ? nullptr : &found->second;
}

std::optional<FileModel::Identity> FileModel::identity_at(const Path& path) const {
    const File* const file = at(path);
    return file == nullptr ? std::nullopt : std::optional(file->identity);
}

FileModel::Files::iterator FileModel::find(cfs::Inode inode) {
    const auto meant = std::ranges::find(*meant_, inode, &Meant::value_type::first);
    return std::ranges::find_if(files_, [&](const auto& each) {
        const File& file = each.second;
        return meant == meant_->end() ? file.inode == inode : file.identity == meant->second;
    });
}

Path FileModel::path_in(cfs::Inode directory, std::string_view name) {
    return find(directory)->first + "/" + std::string(name);
}

bool FileModel::empty(const Path& directory) const {
    return std::ranges::none_of(
        files_, [&](const auto& each) { return each.first.starts_with(directory + "/"); });
}

Errno FileModel::check_directory(cfs::Inode inode) {
    const auto found = find(inode);
    if (found == files_.end()) {
        return Errno::kStale;
    }
    return found->second.is_directory() ? Errno::kOk : Errno::kNotDirectory;
}

Errno FileModel::check_name(std::string_view name) const {
    if (name == "." || name == "..") {
        return Errno::kAccess;
    }
    if (name.size() > limits_.name_bytes_max) {
        return Errno::kNameTooLong;
    }
    const bool is_name = !name.empty() && name.find('/') == std::string_view::npos &&
                         name.find('\0') == std::string_view::npos;
    return is_name ? Errno::kOk : Errno::kInvalid;
}

// A guest has one configuration in the cluster.
bool FileModel::guest_elsewhere(const Path& path) const {
    const std::string guest = guest_of(path);
    return !guest.empty() && std::ranges::any_of(files_, [&](const auto& each) {
        return each.first != path && !each.second.is_directory() && guest_of(each.first) == guest;
    });
}

// ---- changes ------------------------------------------------------------------------------------

// Whatever changes makes a new version of the whole tree.
void FileModel::begin_version() {
    ++files_[""].version;
    stamp(files_[""]);
}

void FileModel::stamp(File& file) {
    file.version = files_[""].version;
    file.compared.reset();
    file.writer = id_.node;
    file.mtime = time_;
}

// A name in it came or went. A lock keeps the time at which it was taken.
void FileModel::stamp_directory_of(const Path& path) {
    const Path directory = directory_of(path);
    if (!is_lock(directory)) {
        stamp(files_[directory]);
    }
}

FileModel::Done FileModel::make(cfs::Inode parent, std::string_view name, Text text) {
    if (const Errno error = check_directory(parent); error != Errno::kOk) {
        return {error};
    }
    if (const Errno error = check_name(name); error != Errno::kOk) {
        return {error};
    }
    const Path path = path_in(parent, name);
    if (is_view(path) || files_.contains(path) || (text && guest_elsewhere(path))) {
        return {Errno::kExists};
    }
    if (files_.size() >= limits_.inodes_max) {
        return {Errno::kNoSpace};
    }
    begin_version();
    File& file = files_[path];
    file.identity = time_;
    file.inode = created_;
    file.text = std::move(text);
    stamp(file);
    stamp_directory_of(path);
    return {Errno::kOk, file.inode};
}

FileModel::Done FileModel::perform(const cfs::Create& change) {
    if (!change.exclusive && check_directory(change.parent) == Errno::kOk) {
        const auto there = files_.find(path_in(change.parent, change.name));
        if (there != files_.end() && !there->second.is_directory()) {
            return {Errno::kOk, there->second.inode};
        }
    }
    return make(change.parent, change.name, std::make_shared<const std::string>());
}

FileModel::Done FileModel::perform(const cfs::MakeDirectory& change) {
    return make(change.parent, change.name, nullptr);
}

FileModel::Done FileModel::erase(const Path& path) {
    const cfs::Inode inode = files_.at(path).inode;
    files_.erase(path);
    begin_version();
    stamp_directory_of(path);
    return {Errno::kOk, inode};
}

FileModel::Done FileModel::remove(cfs::Inode parent, std::string_view name, bool directory) {
    if (const Errno error = check_directory(parent); error != Errno::kOk) {
        return {error};
    }
    const Path path = path_in(parent, name);
    if (is_view(path)) {
        return {Errno::kAccess};
    }
    const auto found = files_.find(path);
    if (found == files_.end()) {
        return {Errno::kNotFound};
    }
    const File& file = found->second;
    if (file.is_directory() != directory) {
        return {directory ? Errno::kNotDirectory : Errno::kIsDirectory};
    }
    // Only who took a lock gives it back.
    if (is_lock(path) && directory && file.writer != id_.node) {
        return {Errno::kAccess};
    }
    if (directory && !empty(path)) {
        return {Errno::kNotEmpty};
    }
    return erase(path);
}

FileModel::Done FileModel::perform(const cfs::Unlink& change) {
    return remove(change.parent, change.name, false);
}

FileModel::Done FileModel::perform(const cfs::RemoveDirectory& change) {
    return remove(change.parent, change.name, true);
}

// All files, after `from` and what is below it have taken the place of `to`.
FileModel::Files FileModel::moved(const Path& from, const Path& to) const {
    Files after;
    for (const auto& [path, file] : files_) {
        if (is_within(path, from)) {
            (after[to + path.substr(from.size())] = file).compared.reset();
        } else if (path != to) {
            after[path] = file;
        }
    }
    return after;
}

Errno FileModel::check_move(const Path& from, const Path& to, bool posix) const {
    if (among_locks(from) || among_locks(to)) {
        return Errno::kAccess;
    }
    if (posix ? is_within(directory_of(to), from) : directory_of(to) == from) {
        return Errno::kInvalid;
    }
    const File& source = files_.at(from);
    const auto target = files_.find(to);
    if (target != files_.end() && source.is_directory() != target->second.is_directory()) {
        return source.is_directory() ? Errno::kNotDirectory : Errno::kIsDirectory;
    }
    if (posix ? from != to && !empty(to) : !empty(from) || !empty(to)) {
        return Errno::kNotEmpty;
    }
    std::set<std::string> guests;
    bool twice = false;
    for (const auto& [path, file] : moved(from, to)) {
        if (from != to && is_within(path, to) &&
            (among_locks(path) || among_locks(from + path.substr(to.size())))) {
            return Errno::kAccess;
        }
        const std::string guest = file.is_directory() ? "" : guest_of(path);
        twice = twice || (!guest.empty() && !guests.insert(guest).second);
    }
    return twice ? Errno::kExists : Errno::kOk;
}

FileModel::Done FileModel::move(const cfs::Move& change, bool posix) {
    for (const cfs::Inode directory : {change.parent, change.new_parent}) {
        if (const Errno error = check_directory(directory); error != Errno::kOk) {
            return {error};
        }
    }
    const Path from = path_in(change.parent, change.name);
    const Path to = path_in(change.new_parent, change.new_name);
    if (is_view(from) || is_view(to)) {
        return {Errno::kAccess};
    }
    if (!files_.contains(from)) {
        return {Errno::kNotFound};
    }
    if (const Errno error = check_name(change.new_name); error != Errno::kOk) {
        return {error};
    }
    if (change.exclusive && files_.contains(to)) {
        return {Errno::kExists};
    }
    if (const Errno error = check_move(from, to, posix); error != Errno::kOk) {
        return {error};
    }
    const File source = files_[from];
    if (from != to) {
        files_ = moved(from, to);
        begin_version();
        stamp(files_[to]);
        files_[to].mtime = posix ? source.mtime : time_;
        stamp_directory_of(from);
        stamp_directory_of(to);
    }
    return {Errno::kOk, source.inode};
}

FileModel::Done FileModel::perform(const cfs::Rename& change) {
    return move({change.parent, change.name, change.new_parent, change.new_name, false}, false);
}

FileModel::Done FileModel::perform(const cfs::RenameExclusive& change) {
    return move({change.parent, change.name, change.new_parent, change.new_name, true}, false);
}

// ---- content ------------------------------------------------------------------------------------

// What is there already may stay when a limit was lowered: only growth is refused.
Errno FileModel::check_size(const File& file, std::uint64_t size) const {
    if (size <= file.text->size()) {
        return Errno::kOk;
    }
    if (size > limits_.file_bytes_max) {
        return Errno::kFileTooBig;
    }
    std::uint64_t total = size - file.text->size();
    for (const auto& [path, other] : files_) {
        total += other.is_directory() ? 0 : other.text->size();
    }
    return total > limits_.total_bytes_max ? Errno::kNoSpace : Errno::kOk;
}

// As long as `size` says, or longer when a range ends behind it; what nobody wrote is zeros.
FileModel::Done FileModel::edit(cfs::Inode inode, std::optional<std::uint64_t> size,
                                const cfs::Ranges& ranges) {
    const auto found = find(inode);
    if (found == files_.end()) {
        return {Errno::kStale};
    }
    File& file = found->second;
    if (file.is_directory()) {
        return {Errno::kIsDirectory};
    }
    std::uint64_t bytes = size.value_or(file.text->size());
    for (const cfs::Range& range : ranges) {
        bytes = std::max(bytes, range.offset + range.data.size());
    }
    if (const Errno error = check_size(file, bytes); error != Errno::kOk) {
        return {error};
    }
    std::string text = *file.text;
    text.resize(bytes, '\0');
    for (const cfs::Range& range : ranges) {
        const auto target = std::as_writable_bytes(std::span(text)).subspan(range.offset);
        std::ranges::copy(range.data, target.begin());
    }
    file.text = std::make_shared<const std::string>(std::move(text));
    begin_version();
    stamp(file);
    return {Errno::kOk, inode};
}

FileModel::Done FileModel::perform(const cfs::Write& change) {
    return edit(change.inode, std::nullopt, change.ranges);
}

FileModel::Done FileModel::perform(const cfs::Append& change) {
    const auto found = find(change.inode);
    const bool file = found != files_.end() && !found->second.is_directory();
    const std::uint64_t end = file ? found->second.text->size() : 0;
    return edit(change.inode, std::nullopt, {{end, change.data}});
}

FileModel::Done FileModel::perform(const cfs::Truncate& change) {
    return edit(change.inode, change.size, {});
}

// ---- times, locks, limits -----------------------------------------------------------------------

FileModel::Done FileModel::perform(const cfs::SetTime& change) {
    const auto found = find(change.inode);
    if (found == files_.end()) {
        return {Errno::kStale};
    }
    auto& [path, file] = *found;
    const bool lock = is_lock(path) && file.is_directory();
    if (path.empty() || (lock && (file.writer != id_.node || change.mtime < file.mtime))) {
        return {Errno::kAccess};
    }
    begin_version();
    stamp(file);
    file.mtime = change.mtime;
    return {Errno::kOk, file.inode};
}

FileModel::Done FileModel::perform(const cfs::SetOwnerOnly& change) {
    const auto found = find(change.inode);
    if (found == files_.end()) {
        return {Errno::kStale};
    }
    auto& [path, file] = *found;
    if (is_lock(path) && file.is_directory()) {
        return {Errno::kAccess};
    }
    const Done done = perform(cfs::SetTime{change.inode, file.mtime});  // stamps, keeps the time
    file.owner_only = done.error == Errno::kOk && change.owner_only;
    return done;
}

FileModel::Done FileModel::perform(const cfs::RequestUnlock& /*change*/) {
    return {Errno::kAccess};
}

FileModel::Done FileModel::perform(const cfs::Unlock& change) {
    const auto found = find(change.inode);
    if (found == files_.end() || found->second.version != change.version) {
        return {Errno::kStale};
    }
    const auto [path, file] = *found;
    if (!is_lock(path) || !file.is_directory()) {
        return {Errno::kAccess};
    }
    return empty(path) ? erase(path) : Done{Errno::kNotEmpty};
}

FileModel::Done FileModel::perform(const cfs::SetLimits& change) {
    limits_ = change.limits;
    begin_version();
    return {};
}

// ---- comparing ----------------------------------------------------------------------------------

std::string FileModel::difference(const cfs::TreeView& tree) {
    for (auto& [path, file] : files_) {
        const cfs::EntryRef entry = tree.find(file.inode);
        if (entry && file.compared == entry->digest) {
            continue;
        }
        const std::string place = path.empty() ? "/" : path;
        if (!entry || tree.path_of(file.inode) != place) {
            return "not there: " + place;
        }
        if (const char* const what = difference_of(file, *entry); what != nullptr) {
            return what + (" at " + place);
        }
        file.compared = entry->digest;
    }
    if (tree.summary().inodes != files_.size()) {
        return totem::text("{} inodes, not {}", tree.summary().inodes, files_.size());
    }
    return tree.limits() == limits_ ? "" : "other limits";
}

std::string FileModel::whole_difference(const cfs::TreeView& tree) {
    for (auto& [path, file] : files_) {
        file.compared.reset();
    }
    return difference(tree);
}

}  // namespace sim
