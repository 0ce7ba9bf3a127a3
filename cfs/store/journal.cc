#include "cfs/store/journal.h"

#include <algorithm>
#include <utility>

#include "cfs/core/tree/fields.h"
#include "cfs/core/tree/stored_state.h"
#include "cfs/store/checksum.h"
#include "cfs/store/sqlite_rows.h"

namespace cfs::sqlite {

namespace {

constexpr std::uint64_t kJournalRows = 128;
// With its checksum, a row fills a page. All have one size, so sqlite overwrites them in place.
constexpr std::size_t kJournalRowBytes = 976;

void put_record(FieldWriter& out, const Record& record) {
    out.position(record.position);
    out.u32(totem::raw(record.id.node));
    out.u64(raw(record.id.life));
    out.u64(record.id.number);
    out.u8(record.kind);
    out.u64(record.time);
    out.u8(static_cast<std::uint8_t>(record.outcome.error));
    out.inode(record.outcome.inode);
    out.u64(record.outcome.version);
    out.digest(record.state);
    out.text(record.subject, kSubjectBytesMax);
}

Record get_record(FieldReader& in) {
    Record record;
    record.position = in.position();
    record.id = {NodeId{in.u32()}, Life{in.u64()}, in.u64()};
    record.kind = in.u8();
    record.time = in.u64();
    record.outcome.error = static_cast<Errno>(in.u8());
    record.outcome.inode = in.inode();
    record.outcome.version = in.u64();
    record.state = in.digest();
    record.subject = in.text(kSubjectBytesMax);
    return record;
}

void put_change(FieldWriter& out, const TreeChange& change) {
    out.inode(change.inode);
    out.u8(change.after ? type_code(*change.after) : std::uint8_t{0});
    if (!change.after) {
        return;
    }
    const Entry& entry = *change.after;
    out.inode(entry.parent);
    out.u64(entry.version);
    out.u32(totem::raw(entry.writer));
    out.u64(entry.mtime);
    out.name(entry.name);
    std::vector<std::byte> content(entry.content.size());
    entry.content.read(0, content);
    out.number(static_cast<std::uint16_t>(content.size()));
    out.bytes(content);
}

TreeChange get_change(FieldReader& in) {
    const Inode inode = in.inode();
    const std::uint8_t type = in.u8();
    if (type == 0) {
        return {inode, nullptr, nullptr};
    }
    Entry entry;
    in.require(set_type_code(entry, type), DecodeError::kBadFlag);
    entry.inode = inode;
    entry.parent = in.inode();
    entry.version = in.u64();
    entry.writer = NodeId{in.u32()};
    entry.mtime = in.u64();
    entry.name = in.name();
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
    batch.records = in.list<Record>(1, get_record);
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
    out.list(batch.records, put_record);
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
