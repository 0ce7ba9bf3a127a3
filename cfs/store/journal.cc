#include "cfs/store/journal.h"

#include <algorithm>
#include <utility>

#include "cfs/core/tree/stored_fields.h"
#include "cfs/core/tree/stored_state.h"
#include "cfs/store/checksum.h"
#include "cfs/store/sqlite_rows.h"

namespace cfs::sqlite {

namespace {

constexpr std::uint64_t kJournalRows = 128;
// With its checksum, a row fills a page. All have one size, so sqlite overwrites them in place.
constexpr std::size_t kJournalRowBytes = 976;

void put_change(FieldWriter& out, const TreeChange& change) {
    put_stored_entry(out, change.inode, change.after);
    if (!change.after) {
        return;
    }
    const Entry& entry = *change.after;
    std::vector<std::byte> content(entry.content.size());
    entry.content.read(0, content);
    out.number(static_cast<std::uint16_t>(content.size()));
    out.bytes(content);
}

TreeChange get_change(FieldReader& in) {
    Entry entry;
    if (!get_stored_entry(in, entry)) {
        return {entry.inode, nullptr, nullptr};
    }
    const Inode inode = entry.inode;
    const Bytes content = in.view(in.number<std::uint16_t>());
    std::vector<BlockRef> blocks{make_block({content.begin(), content.end()})};
    blocks.resize(blocks.front() ? 1 : 0);
    entry.content = Content(content.size(), std::move(blocks));
    return {inode, nullptr, sealed(std::move(entry))};
}

std::optional<Batch> batch_in(const Journal::Row& row) {
    FieldReader whole(row);
    const Bytes bytes = whole.view(kJournalRowBytes);
    if (whole.u64() != checksum(bytes) || whole.error()) {
        return std::nullopt;
    }
    FieldReader in(bytes);
    Batch batch;
    batch.records = in.list<Record>(1, get_stored_record);
    for (std::uint32_t left = in.u32(); left != 0 && !in.error(); --left) {
        batch.changes.push_back(get_change(in));
    }
    return in.error() ? std::nullopt : std::optional(std::move(batch));
}

}  // namespace

std::optional<Journal::Row> Journal::row_for(const Batch& batch) const {
    constexpr std::size_t kItemBytesMin = 8;
    std::uint64_t least = (batch.records.size() + batch.changes.size()) * kItemBytesMin;
    for (const TreeChange& change : batch.changes) {
        least += change.after ? change.after->content.size() : 0;
    }
    if (rows_ >= kJournalRows || least > kJournalRowBytes || batch.records.empty() ||
        batch.adoption || !batch.parts.empty() || batch.limits || batch.floors || batch.aside) {
        return std::nullopt;
    }
    Row row;
    row.reserve(kJournalRowBytes + sizeof(std::uint64_t));
    FieldWriter out(row);
    out.list(batch.records, put_stored_record);
    out.u32(static_cast<std::uint32_t>(batch.changes.size()));
    for (const TreeChange& change : batch.changes) {
        put_change(out, change);
    }
    if (row.size() > kJournalRowBytes) {
        return std::nullopt;
    }
    row.resize(kJournalRowBytes);
    out.u64(checksum(row));
    return row;
}

bool Journal::write_row(Database& database, const Row& row) const {
    Statement put(database, "INSERT OR REPLACE INTO journal VALUES (?, ?)");
    return put.bind(rows_).bind(row).run();
}

bool Journal::write_to_tables(Database& database, const EntryRef& root) const {
    return write_records(database, records_, root) && write_changes(database, changes());
}

void Journal::add(const Batch& batch) {
    ++rows_;
    records_.insert(records_.end(), batch.records.begin(), batch.records.end());
    for (const TreeChange& change : batch.changes) {
        changes_.try_emplace(change.inode, change).first->second.after = change.after;
    }
}

std::vector<TreeChange> Journal::changes() const {
    std::vector<TreeChange> all;
    all.reserve(changes_.size());
    for (const auto& [inode, change] : changes_) {
        all.push_back(change);
    }
    return all;
}

bool Journal::read(Database& database, Store::Loaded& loaded, std::string& problem) {
    const auto& records = loaded.image.records;
    const std::uint64_t in_tables = records.empty() ? 0 : records.back().position.index;
    Statement row(database, "SELECT data FROM journal ORDER BY id");
    while (row.step()) {
        const auto batch = batch_in(row.blob());
        if (!batch) {
            problem = "a row of the journal does not match its checksum";
            return false;
        }
        if (batch->records.front().position.index > in_tables) {
            add(*batch);
        }
    }
    for (auto& [inode, change] : changes_) {
        change.before = find_entry(loaded.image, inode);
    }
    Batch all;
    all.records = records_;
    all.changes = changes();
    StoredState state(loaded);
    state.apply(all);
    loaded = state.load();
    return !row.failed();
}

}  // namespace cfs::sqlite
