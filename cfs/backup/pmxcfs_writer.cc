#include "cfs/backup/pmxcfs_writer.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <limits>
#include <map>
#include <unistd.h>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/store/sqlite_open.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace cfs {

namespace {

constexpr std::uint64_t kPmxcfsFileBytesMax = std::uint64_t{1} << 20U;
constexpr std::uint64_t kPmxcfsTimeMax = std::numeric_limits<std::uint32_t>::max();

// The tree as pmxcfs can hold it. pmxcfs gives a new file the tree's next version as its inode, so
// every higher inode gets a free number below that.
std::vector<EntryRef> pmxcfs_entries(const TreeView& tree) {
    std::map<Inode, Inode> renumbered;
    std::uint64_t last = 1;
    tree.visit_entries(Inode{tree.version() + 1}, [&](const EntryRef& entry) {
        for (++last; last <= tree.version() && tree.find(Inode{last});) {
            ++last;
        }
        renumbered.emplace(entry->inode, Inode{last});
        return true;
    });
    const auto number_of = [&](Inode inode) {
        const auto found = renumbered.find(inode);
        return found == renumbered.end() ? inode : found->second;
    };
    std::vector<EntryRef> entries;
    tree.visit_entries(kRootInode, [&](const EntryRef& entry) {
        Entry row = *entry;
        row.inode = number_of(row.inode);
        row.parent = number_of(row.parent);
        row.mtime = std::min(row.mtime, kPmxcfsTimeMax);
        row.version = row.inode == kRootInode ? std::max(row.version, last) : row.version;
        entries.push_back(sealed(std::move(row)));
        return true;
    });
    std::ranges::sort(entries, {}, [](const EntryRef& entry) { return entry->inode; });
    return entries;
}

bool write_pmxcfs_row(sqlite::Database& database, const Entry& entry) {
    const bool root = entry.inode == kRootInode;
    const std::string name = root ? "__version__" : entry.name;
    std::vector<std::byte> data(entry.content.size());
    entry.content.read(0, data);
    sqlite::Statement row(database, "INSERT INTO tree VALUES (?, ?, ?, ?, ?, ?, ?, ?)");
    row.bind(raw(entry.inode)).bind(raw(entry.parent)).bind(entry.version);
    row.bind(totem::raw(entry.writer)).bind(entry.mtime);
    row.bind(static_cast<std::uint8_t>(root ? FileType::kRegular : entry.type)).bind_text(name);
    if (!(data.empty() ? row.bind_null() : row.bind(data)).run()) {
        return false;
    }
    sqlite::Statement flag(database, "INSERT INTO quorate_owner_only VALUES (?)");
    return !entry.owner_only ||
           (sqlite::execute(database,
                            "CREATE TABLE IF NOT EXISTS quorate_owner_only (inode INTEGER)") &&
            flag.bind(raw(entry.inode)).run());
}

bool write_checksum(sqlite::Database& database, std::uint64_t version, const Digest& digest) {
    const std::string text = hex_of(digest);
    sqlite::Statement row(database, "INSERT INTO quorate_backup VALUES (?, ?)");
    return sqlite::execute(database,
                           "CREATE TABLE quorate_backup (version INTEGER, digest TEXT)") &&
           row.bind(version).bind_text(text).run();
}

// A draft that is cut short is never published, so it needs no journal.
constexpr const char* kPmxcfsSchema =
    "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN;"
    "CREATE TABLE tree (inode INTEGER PRIMARY KEY NOT NULL, parent INTEGER NOT NULL, "
    "version INTEGER NOT NULL, writer INTEGER NOT NULL, mtime INTEGER NOT NULL, "
    "type INTEGER NOT NULL, name TEXT NOT NULL, data BLOB)";

}  // namespace

DatabaseDraft::~DatabaseDraft() {
    if (!draft_.empty()) {
        ::unlink(draft_.c_str());
    }
}

totem::Result<void, StoreError> DatabaseDraft::write(const TreeView& tree, Purpose purpose) {
    // SQLite gives names such as "file:x" a meaning.
    std::string name = (path_.starts_with('/') ? "" : "./") + path_ + ".partial-XXXXXX";
    const int fd = ::mkostemp(name.data(), O_CLOEXEC);
    if (fd < 0) {
        return std::unexpected{sqlite::system_error(path_, "cannot be created")};
    }
    ::close(fd);
    draft_ = name;
    const std::vector<EntryRef> entries = pmxcfs_entries(tree);
    sqlite::Database database = sqlite::open_handle(draft_, SQLITE_OPEN_READWRITE);
    bool written = database && sqlite::execute(database, kPmxcfsSchema);
    for (const EntryRef& entry : entries) {
        digest_ += entry->digest;
        written = written && write_pmxcfs_row(database, *entry);
    }
    written = written && (purpose != Purpose::kBackup ||
                          write_checksum(database, entries.front()->version, digest_));
    if (!written || !sqlite::execute(database, "COMMIT")) {
        return std::unexpected{sqlite::error_of(database, path_, "cannot be written")};
    }
    database.reset();
    if (!sqlite::sync_file(draft_)) {
        return std::unexpected{sqlite::system_error(path_, "cannot be synced to disk")};
    }
    return {};
}

totem::Result<void, StoreError> DatabaseDraft::publish(bool replace) {
    const unsigned flags = replace ? 0 : RENAME_NOREPLACE;
    // NFS does not know the flag, and other filesystems have no links.
    if (::renameat2(AT_FDCWD, draft_.c_str(), AT_FDCWD, path_.c_str(), flags) != 0 &&
        (errno != EINVAL || ::link(draft_.c_str(), path_.c_str()) != 0)) {
        return std::unexpected{sqlite::system_error(path_, "cannot be created")};
    }
    ::unlink(std::exchange(draft_, {}).c_str());
    if (!totem::host::sync_directory_of(path_)) {
        return std::unexpected{sqlite::system_error(path_, "cannot be synced to disk")};
    }
    return {};
}

std::vector<std::string> pmxcfs_objections(const TreeView& tree, AccessRules rules) {
    std::vector<std::string> lines;
    tree.visit_entries(kRootInode, [&](const EntryRef& entry) {
        const auto object = [&](const std::string& why) {
            lines.push_back(quoted_name(tree.path_of(entry->inode)) + ": " + why);
        };
        if (entry->content.size() > kPmxcfsFileBytesMax) {
            object(totem::text(
                "it has {} bytes, and pmxcfs refuses to write a file of more than 1 MiB",
                entry->content.size()));
        }
        if (entry->mtime > kPmxcfsTimeMax) {
            object("its time does not fit pmxcfs's 32 bits, and is exported as 2106-02-07");
        }
        // A closed directory's line stands for everything in it.
        if (!readable_by_group(tree, *entry, rules) && !is_private(tree, *entry) &&
            readable_by_group(tree, *tree.find(entry->parent), rules)) {
            object(std::string("pmxcfs does not keep its chmod, and lets www-data read it") +
                   (entry->is_directory() ? " and the files in it" : ""));
        }
        return true;
    });
    return lines;
}

}  // namespace cfs
