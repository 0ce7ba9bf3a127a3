#include "cfs/core/backlog/backlog_format.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "cfs/core/tree/stored_fields.h"

namespace cfs {

namespace {

constexpr std::uint32_t kBacklogMagic = 0x474C4251;  // "QBLG"

Digest digest_of(const Promise& promise) {
    return Hasher().number(promise.epoch).bytes(promise.record).finish();
}

// Unlike FieldWriter's lists, these may be empty.
template <typename Item, typename Put>
void put_all(FieldWriter& out, const std::vector<Item>& items, Put put) {
    out.u32(static_cast<std::uint32_t>(items.size()));
    for (const Item& item : items) {
        put(out, item);
    }
}

template <typename Get>
auto get_all(FieldReader& in, Get get) {
    std::vector<decltype(get(in))> items;
    for (std::uint32_t left = in.u32(); left != 0 && !in.error(); --left) {
        items.push_back(get(in));
    }
    return items;
}

void put_blob(FieldWriter& out, Bytes bytes) {
    out.u32(static_cast<std::uint32_t>(bytes.size()));
    out.bytes(bytes);
}

std::vector<std::byte> get_blob(FieldReader& in) {
    const Bytes bytes = in.view(in.u32());
    return {bytes.begin(), bytes.end()};
}

void put_string(FieldWriter& out, const std::string& text) {
    put_blob(out, std::as_bytes(std::span(text)));
}

std::string get_string(FieldReader& in) {
    const Bytes bytes = in.view(in.u32());
    std::string text(bytes.size(), '\0');
    std::ranges::copy(bytes, std::as_writable_bytes(std::span(text)).begin());
    return text;
}

void put_change(FieldWriter& out, const TreeChange& change) {
    put_stored_entry(out, change.inode, change.after);
    if (change.after) {
        out.u64(change.after->content.size());
        put_all(out, change.after->content.blocks(), [](FieldWriter& to, const BlockRef& block) {
            put_blob(to, block ? Bytes(block->bytes) : Bytes());
        });
    }
}

TreeChange get_change(FieldReader& in) {
    Entry entry;
    const bool exists = get_stored_entry(in, entry);
    TreeChange change{entry.inode, nullptr, nullptr};
    if (!exists) {
        return change;
    }
    const std::uint64_t size = in.u64();
    auto blocks = get_all(in, [](FieldReader& from) { return make_block(get_blob(from)); });
    in.require(Content::well_formed(size, blocks), DecodeError::kBadCount);
    if (!in.error()) {
        entry.content = Content(size, std::move(blocks));
        change.after = sealed(std::move(entry));
    }
    return change;
}

void put_part(FieldWriter& out, const Part& part) {
    out.operation_id({part.id.node, part.id.life, part.id.write});
    out.u32(part.sequence);
    out.u8(part.ranges ? 1 : 0);
    if (part.ranges) {
        put_blob(out, *part.ranges);
    }
}

Part get_part(FieldReader& in) {
    Part part{{NodeId{in.u32()}, Life{in.u64()}, in.u64()}, in.u32(), nullptr};
    if (in.flag()) {
        part.ranges = std::make_shared<const std::vector<std::byte>>(get_blob(in));
    }
    return part;
}

void put_floor(FieldWriter& out, const Floor& floor) {
    out.operation_id({floor.node, floor.life, floor.number});
    out.u64(floor.index);
}

Floor get_floor(FieldReader& in) { return {NodeId{in.u32()}, Life{in.u64()}, in.u64(), in.u64()}; }

void put_saved(FieldWriter& out, const AsideEntry& saved) {
    put_string(out, saved.path);
    put_change(out, {saved.entry ? saved.entry->inode : Inode{}, nullptr, saved.entry});
}

AsideEntry get_saved(FieldReader& in) { return {get_string(in), get_change(in).after}; }

void put_batch(FieldWriter& out, const Batch& batch) {
    const auto flag = [&out](bool value) {
        out.u8(value ? 1 : 0);
        return value;
    };
    flag(batch.adoption);
    out.u64(batch.oldest_index);
    put_all(out, batch.records, put_stored_record);
    put_all(out, batch.changes, put_change);
    put_all(out, batch.parts, put_part);
    if (flag(batch.limits.has_value())) {
        out.limits(*batch.limits);
    }
    if (flag(batch.floors.has_value())) {
        put_all(out, *batch.floors, put_floor);
    }
    if (flag(batch.promise.has_value())) {
        out.u64(batch.promise->epoch);
        put_blob(out, batch.promise->record);
    }
    if (flag(batch.aside.has_value())) {
        out.u64(batch.aside->time);
        put_string(out, batch.aside->reason);
        put_all(out, batch.aside->tail, put_stored_record);
        put_all(out, batch.aside->entries, put_saved);
    }
}

Batch get_batch(FieldReader& in) {
    Batch batch;
    batch.adoption = in.flag();
    batch.oldest_index = in.u64();
    batch.records = get_all(in, get_stored_record);
    batch.changes = get_all(in, get_change);
    batch.parts = get_all(in, get_part);
    if (in.flag()) {
        batch.limits = in.limits();
    }
    if (in.flag()) {
        batch.floors = get_all(in, get_floor);
    }
    if (in.flag()) {
        batch.promise = Promise{in.u64(), get_blob(in)};
    }
    if (in.flag()) {
        batch.aside =
            Aside{in.u64(), get_string(in), get_all(in, get_stored_record), get_all(in, get_saved)};
    }
    return batch;
}

}  // namespace

StoreFingerprint StoreFingerprint::of(const Store::Loaded& stored) {
    const auto& records = stored.image.records;
    return {records.empty() ? Digest{} : records.back().state, digest_of(stored.promise)};
}

StoreFingerprint StoreFingerprint::after(const Batch& batch) const {
    const Digest without_records = batch.adoption ? Digest{} : state;
    return {batch.records.empty() ? without_records : batch.records.back().state,
            batch.promise ? digest_of(*batch.promise) : promise};
}

std::vector<std::byte> backlog_header() {
    std::vector<std::byte> bytes;
    FieldWriter out(bytes);
    out.u32(kBacklogMagic);
    out.u32(kBacklogFormat);
    return bytes;
}

// The size comes twice, so that a damaged one is not taken for an incomplete segment.
void append_segment(std::vector<std::byte>& out, const StoreFingerprint& follows,
                    const Batch& batch) {
    std::vector<std::byte> body;
    FieldWriter fields(body);
    fields.digest(follows.state);
    fields.digest(follows.promise);
    put_batch(fields, batch);
    FieldWriter frame(out);
    frame.u64(body.size());
    frame.u64(~std::uint64_t{body.size()});
    frame.digest(Hasher().bytes(body).finish());
    frame.bytes(body);
}

std::optional<std::vector<BacklogSegment>> decode_backlog(Bytes file) {
    FieldReader frames(file);
    if (frames.u32() != kBacklogMagic || frames.u32() != kBacklogFormat) {
        return std::nullopt;
    }
    std::vector<BacklogSegment> segments;
    for (;;) {
        const std::uint64_t size = frames.u64();
        frames.require(frames.u64() == ~size, DecodeError::kBadCount);
        const Digest digest = frames.digest();
        const Bytes body = frames.view(size);
        if (frames.error() == DecodeError::kTooShort) {
            return segments;
        }
        if (frames.error() || Hasher().bytes(body).finish() != digest) {
            return std::nullopt;
        }
        FieldReader in(body);
        segments.push_back({{in.digest(), in.digest()}, get_batch(in)});
        if (in.error() || in.left() != 0) {
            return std::nullopt;
        }
    }
}

}  // namespace cfs
