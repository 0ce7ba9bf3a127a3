#include "cfs/backup/pmxcfs_reader.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <new>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "cfs/backup/tree_stream.h"
#include "cfs/core/replica/imported.h"
#include "cfs/core/tree/long_paths.h"
#include "cfs/store/sqlite_open.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// pmxcfs counts inodes and versions up from 1. The upper half is for the files that cfsd creates.
constexpr std::uint64_t kPmxcfsNumbersMax = kInodeCeiling / 2 - 1;

std::string row_label(const Entry& row) {
    return totem::text("the row with inode {} ({})", static_cast<std::int64_t>(raw(row.inode)),
                       quoted_name(std::string_view(row.name).substr(0, 256)));
}

// pmxcfs keeps writers and times in 32 bits, and either sign means the same bits.
std::optional<std::uint32_t> low_word(std::uint64_t number) {
    const auto word = static_cast<std::uint32_t>(number);
    const bool fits =
        number == word || static_cast<std::int64_t>(number) == static_cast<std::int32_t>(word);
    return fits ? std::optional(word) : std::nullopt;
}

totem::Result<void> check_row_name(const Entry& row) {
    if (row.inode == kRootInode) {
        return row.name == "__version__" ? totem::Result<void>{}
                                         : std::unexpected{"its name must be __version__"};
    }
    if (row.name.empty()) {
        return std::unexpected{"it has no name"};
    }
    return check_name(row.name, kNameBytesCeiling) == Errno::kOk
               ? totem::Result<void>{}
               : std::unexpected{
                     "a name has at most 1024 bytes, contains no / or NUL, and is not . or .."};
}

totem::Result<void> parse_row(sqlite::Statement& columns, Entry& row) {
    row.inode = Inode{columns.number()};
    row.name = columns.text();
    const bool integers = columns.number() != 0;
    row.parent = Inode{columns.number()};
    row.version = columns.number();
    const auto writer = low_word(columns.number());
    const auto mtime = low_word(columns.number());
    const std::uint64_t type = columns.number();
    const std::vector<std::byte> data = columns.blob();
    if (!integers || !writer || !mtime ||
        std::max({raw(row.inode), raw(row.parent), row.version}) > kPmxcfsNumbersMax) {
        return std::unexpected{
            "its inode, parent, version, writer, mtime or type is no integer, or out of range"};
    }
    const bool directory = type == static_cast<std::uint64_t>(FileType::kDirectory);
    if (!directory && type != static_cast<std::uint64_t>(FileType::kRegular)) {
        return std::unexpected{
            totem::text("its type is {}, but must be 4 (directory) or 8 (file)", type)};
    }
    // The root's row has either type.
    row.type = directory || row.inode == kRootInode ? FileType::kDirectory : FileType::kRegular;
    if (data.size() > (row.is_directory() ? 0 : kFileBytesCeiling)) {
        return std::unexpected{row.is_directory() ? "it is a directory, but has data"
                                                  : "it has more than 64 MiB"};
    }
    row.writer = NodeId{*writer};
    row.mtime = *mtime;
    row.content = content_of_bytes(data);
    return check_row_name(row);
}

// The rows of one database, checked to be a tree.
class PmxcfsRows {
  public:
    // By ascending inode, so the root is the first.
    explicit PmxcfsRows(std::vector<Entry> rows) : rows_(std::move(rows)) {
        for (Entry& row : rows_) {
            if (row.inode != kRootInode) {
                by_place_.push_back(&row);
            }
        }
        std::ranges::stable_sort(by_place_, {}, place_of);
    }

    [[nodiscard]] totem::Result<void> check() const {
        if (rows_.front().inode != kRootInode) {
            return std::unexpected{"the row with inode 0 (\"__version__\") is missing"};
        }
        auto checked = check_places();
        checked = checked ? check_reachable() : checked;
        return checked ? check_guests() : checked;
    }

    // Renames entries that a virtual file or link would hide.
    void rename_hidden(std::vector<std::string>& notes) {
        std::set<std::string> taken;
        for (const Entry* row : children(kRootInode)) {
            taken.insert(row->name);
        }
        for (Entry* row : children(kRootInode)) {
            const std::string before = row->name;
            if (!is_view(before)) {
                continue;
            }
            while (taken.contains(row->name)) {
                row->name += ".imported";
            }
            notes.push_back("/" + before + " is now called /" + row->name +
                            ", because a virtual file or link has that name");
        }
    }

    [[nodiscard]] std::vector<EntryRef> take_entries() {
        Entry& root = rows_.front();
        root.name.clear();
        root.parent = kRootInode;
        root.version = std::ranges::max_element(rows_, {}, &Entry::version)->version;
        std::vector<EntryRef> entries;
        entries.reserve(rows_.size());
        for (Entry& row : rows_) {
            entries.push_back(sealed(std::move(row)));
        }
        return entries;
    }

  private:
    static std::pair<Inode, std::string_view> place_of(const Entry* row) {
        return {row->parent, row->name};
    }

    [[nodiscard]] std::span<Entry* const> children(Inode parent) const {
        return {std::ranges::lower_bound(by_place_, parent, {}, &Entry::parent),
                std::ranges::upper_bound(by_place_, parent, {}, &Entry::parent)};
    }

    [[nodiscard]] totem::Result<void> check_places() const {
        const Entry* previous = nullptr;
        for (const Entry* row : by_place_) {
            const auto parent = std::ranges::lower_bound(rows_, row->parent, {}, &Entry::inode);
            const bool exists = parent != rows_.end() && parent->inode == row->parent;
            if (!exists || !parent->is_directory()) {
                return std::unexpected{totem::text("{}: its parent {}{}", row_label(*row),
                                                   raw(row->parent),
                                                   exists ? " is not a directory" : " is missing")};
            }
            if (previous != nullptr && place_of(previous) == place_of(row)) {
                return std::unexpected{row_label(*row) +
                                       ": its directory has that name twice, also in " +
                                       row_label(*previous)};
            }
            previous = row;
        }
        return {};
    }

    [[nodiscard]] totem::Result<void> check_reachable() const {
        std::vector<Inode> reached{kRootInode};
        for (std::size_t next = 0; next < reached.size(); ++next) {
            for (const Entry* row : children(reached[next])) {
                reached.push_back(row->inode);
            }
        }
        std::ranges::sort(reached);
        const auto lost = std::ranges::find_if(rows_, [&](const Entry& row) {
            return row.is_directory() && !std::ranges::binary_search(reached, row.inode);
        });
        return lost == rows_.end()
                   ? totem::Result<void>{}
                   : std::unexpected{row_label(*lost) + ": its parents do not lead to the root"};
    }

    // The children of `parents` whose names are wanted.
    template <typename Wanted>
    [[nodiscard]] std::vector<const Entry*> below(const std::vector<const Entry*>& parents,
                                                  const Wanted& wanted) const {
        std::vector<const Entry*> found;
        for (const Entry* parent : parents) {
            std::ranges::copy_if(children(parent->inode), std::back_inserter(found),
                                 [&](const Entry* row) { return wanted(row->name); });
        }
        return found;
    }

    [[nodiscard]] totem::Result<void> check_guests() const {
        auto level = below({&rows_.front()}, [](const auto& name) { return name == "nodes"; });
        level = below(level, is_node_name);
        level = below(level, [](const auto& name) { return guest_type(name).has_value(); });
        level = below(level, [](const auto& name) { return guest_id(name).has_value(); });
        std::map<std::string, const Entry*> guests;
        for (const Entry* row : level) {
            if (!row->is_directory() && !guests.emplace(row->name, row).second) {
                return std::unexpected{row_label(*row) +
                                       ": that guest has a second configuration, in " +
                                       row_label(*guests.at(row->name))};
            }
        }
        return {};
    }

    std::vector<Entry> rows_;
    std::vector<Entry*> by_place_;  // all but the root, by parent and name
};

class PmxcfsReader {
  public:
    explicit PmxcfsReader(std::string path) : path_(std::move(path)) {}

    totem::Result<PmxcfsDatabase, StoreError> read() {
        std::vector<Entry> rows;
        auto done = open();
        done = done ? read_rows(rows) : done;
        done = done ? read_flags(rows) : done;
        done = done ? check_pages() : done;
        if (!done) {
            return std::unexpected{done.error()};
        }
        if (rows.empty() && has_table("quorate_backup")) {
            return std::unexpected{damaged("it is a backup, but all its rows are gone")};
        }
        if (rows.empty()) {
            return PmxcfsDatabase{};
        }
        PmxcfsRows tree(std::move(rows));
        if (const auto checked = tree.check(); !checked) {
            return std::unexpected{damaged(checked.error())};
        }
        std::vector<std::string> notes;
        tree.rename_hidden(notes);
        auto state = imported_state(tree.take_entries());
        if (!state) {
            return std::unexpected{damaged(to_string(state.error()))};
        }
        if (const auto checked = check_paths(state->tree()); !checked) {
            return std::unexpected{damaged(checked.error())};
        }
        const bool altered = fails_checksum(state->tree());
        return PmxcfsDatabase{std::move(*state), std::move(notes), altered};
    }

  private:
    [[nodiscard]] StoreError damaged(const std::string& what) const {
        return {StoreErrorKind::kDamaged, path_ + ": damaged: " + what};
    }

    bool has_table(const std::string& name) {
        sqlite::Statement table(database_,
                                "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = ?");
        return table.bind_text(name).step();
    }

    totem::Result<void, StoreError> open() {
        std::error_code error;
        const std::string real = std::filesystem::canonical(path_, error);
        if (error) {
            return std::unexpected{
                StoreError{StoreErrorKind::kFailed, path_ + ": " + error.message()}};
        }
        // SQLite takes an empty file for a database, and deletes its log.
        if (!std::filesystem::is_regular_file(real, error) ||
            std::filesystem::is_empty(real, error)) {
            return std::unexpected{
                StoreError{StoreErrorKind::kNotOurs, path_ + ": is empty, or no regular file"}};
        }
        // Without locks and in exclusive mode, SQLite indexes the log in memory, not in a file.
        const bool logged = std::filesystem::exists(real + "-wal", error) ||
                            std::filesystem::exists(real + "-journal", error);
        database_ = sqlite::open_read_only(real, logged ? "vfs=unix-none" : "immutable=1");
        if (!database_ ||
            sqlite3_db_config(database_.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr) !=
                SQLITE_OK ||
            !sqlite::execute(database_,
                             "PRAGMA locking_mode = EXCLUSIVE; PRAGMA trusted_schema = OFF;"
                             "SELECT count(*) FROM sqlite_master")) {
            return std::unexpected{sqlite::error_of(database_, path_, "cannot be read")};
        }
        // SQLite then refuses a longer value before it reads it.
        sqlite3_limit(database_.get(), SQLITE_LIMIT_LENGTH, kFileBytesCeiling + 4096);
        if (!has_table("tree")) {
            return std::unexpected{
                StoreError{StoreErrorKind::kNotOurs,
                           path_ + ": is neither a database of pmxcfs nor a file of pvecm "
                                   "backup: it has no table 'tree'"}};
        }
        return {};
    }

    totem::Result<void, StoreError> read_rows(std::vector<Entry>& rows) {
        sqlite::Statement columns(
            database_,
            "SELECT inode, name, typeof(inode) = 'integer' AND typeof(parent) = 'integer' AND "
            "typeof(version) = 'integer' AND typeof(writer) = 'integer' AND "
            "typeof(mtime) = 'integer' AND typeof(type) = 'integer', "
            "parent, version, writer, mtime, type, data FROM tree ORDER BY inode");
        while (columns.step()) {
            Entry row;
            if (const auto parsed = parse_row(columns, row); !parsed) {
                return std::unexpected{damaged(row_label(row) + ": " + parsed.error())};
            }
            if (!rows.empty() && rows.back().inode >= row.inode) {
                return std::unexpected{
                    damaged(row_label(row) + ": it is duplicated or out of order")};
            }
            rows.push_back(std::move(row));
        }
        if (!columns.failed()) {
            return {};
        }
        const std::string which =
            rows.empty() ? "the first row" : "what follows " + row_label(rows.back());
        return std::unexpected{sqlite3_errcode(database_.get()) == SQLITE_TOOBIG
                                   ? damaged(which + ": it has more than 64 MiB")
                                   : sqlite::error_of(database_, path_, which + " cannot be read")};
    }

    // pmxcfs may have removed a flagged file since.
    totem::Result<void, StoreError> read_flags(std::vector<Entry>& rows) {
        if (!has_table("quorate_owner_only")) {
            return {};
        }
        sqlite::Statement flagged(database_, "SELECT inode FROM quorate_owner_only");
        while (flagged.step()) {
            const Inode inode{flagged.number()};
            const auto row = std::ranges::lower_bound(rows, inode, {}, &Entry::inode);
            if (row != rows.end() && row->inode == inode) {
                row->owner_only = true;
            }
        }
        if (flagged.failed()) {
            return std::unexpected{sqlite::error_of(database_, path_, "cannot be read")};
        }
        return {};
    }

    totem::Result<void, StoreError> check_pages() {
        sqlite::Statement check(database_, "PRAGMA quick_check(1)");
        if (!check.step()) {
            return std::unexpected{sqlite::error_of(database_, path_, "cannot be checked")};
        }
        std::string verdict = check.text();
        std::ranges::replace(verdict, '\n', ' ');
        return verdict == "ok" ? totem::Result<void, StoreError>{}
                               : std::unexpected{damaged(verdict)};
    }

    // A higher version means that pmxcfs has worked on the backup, which is no damage.
    bool fails_checksum(const TreeView& tree) {
        if (!has_table("quorate_backup")) {
            return false;
        }
        sqlite::Statement sum(database_, "SELECT version, digest FROM quorate_backup");
        return !sum.step() ||
               (sum.number() >= tree.version() && sum.text() != hex_of(tree.summary().digest));
    }

    std::string path_;
    sqlite::Database database_;
};

}  // namespace

totem::Result<PmxcfsDatabase, StoreError> read_pmxcfs_database(const std::string& path) {
    try {
        return PmxcfsReader(path).read();
    } catch (const std::bad_alloc&) {
        return std::unexpected{
            StoreError{StoreErrorKind::kFailed, path + ": its files do not fit into memory"}};
    }
}

totem::Result<void> check_paths(const TreeView& tree) {
    const EntryRef entry = overlong_below(tree);
    if (!entry) {
        return {};
    }
    return std::unexpected{
        totem::text("a path may have 4096 bytes, and that of inode {} is longer. It begins with {}",
                    raw(entry->inode), quoted_name(tree.path_of(entry->inode).substr(0, 60)))};
}

std::string quoted_name(std::string_view name) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string text = "\"";
    for (const char c : name) {
        const auto code = static_cast<unsigned char>(c);
        if (code < ' ' || code == 0x7F || c == '"' || c == '\\') {
            text += {'\\', 'x', kDigits[code / 16U], kDigits[code % 16U]};
        } else {
            text += c;
        }
    }
    return text + '"';
}

}  // namespace cfs
