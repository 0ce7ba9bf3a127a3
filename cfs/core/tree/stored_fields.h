// Records and entries as the database's journal and the backlog's file store them.
#pragma once

#include "cfs/core/tree/entry.h"
#include "cfs/core/tree/fields.h"
#include "cfs/core/tree/history.h"

namespace cfs {

inline void put_stored_record(FieldWriter& out, const Record& record) {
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

inline Record get_stored_record(FieldReader& in) {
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

// All but the content. `entry` is null for an inode that was removed.
inline void put_stored_entry(FieldWriter& out, Inode inode, const EntryRef& entry) {
    out.inode(inode);
    out.u8(entry ? type_code(*entry) : std::uint8_t{0});
    if (entry) {
        out.inode(entry->parent);
        out.u64(entry->version);
        out.u32(totem::raw(entry->writer));
        out.u64(entry->mtime);
        out.name(entry->name);
    }
}

// False: the inode was removed.
inline bool get_stored_entry(FieldReader& in, Entry& entry) {
    entry.inode = in.inode();
    const std::uint8_t type = in.u8();
    if (type == 0) {
        return false;
    }
    in.require(set_type_code(entry, type), DecodeError::kBadFlag);
    entry.parent = in.inode();
    entry.version = in.u64();
    entry.writer = NodeId{in.u32()};
    entry.mtime = in.u64();
    entry.name = in.name();
    return true;
}

}  // namespace cfs
