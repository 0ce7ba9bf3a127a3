#include "cfs/core/tree/operation_codec.h"

#include <limits>
#include <utility>

#include "cfs/core/tree/fields.h"
#include "totem/core/check.h"

namespace cfs {

namespace {

using totem::Result;

constexpr std::size_t kHeaderBytes = 32;
constexpr std::size_t kRangeHeadBytes = 12;

Ranges read_ranges(FieldReader& in) {
    const std::size_t count = in.u32();
    in.require(count >= 1, DecodeError::kBadRange);
    in.require(count <= in.left() / kRangeHeadBytes, DecodeError::kTooShort);
    Ranges ranges;
    if (in.error()) {
        return ranges;
    }
    ranges.reserve(count);
    std::uint64_t end = 0;
    for (std::size_t i = 0; i < count && !in.error(); ++i) {
        const std::uint64_t offset = in.u64();
        const std::uint32_t size = in.u32();
        const bool fits = size >= 1 && offset <= std::numeric_limits<std::uint64_t>::max() - size;
        in.require(fits && offset >= end, DecodeError::kBadRange);
        ranges.push_back({offset, in.view(size)});
        end = offset + size;
    }
    return ranges;
}

void write_ranges(FieldWriter& out, const Ranges& ranges) {
    TOTEM_CHECK(!ranges.empty());
    out.u32(static_cast<std::uint32_t>(ranges.size()));
    std::uint64_t end = 0;
    for (const Range& range : ranges) {
        TOTEM_CHECK(!range.data.empty() && range.offset >= end);
        TOTEM_CHECK(range.offset <= std::numeric_limits<std::uint64_t>::max() - range.data.size());
        out.u64(range.offset);
        out.u32(static_cast<std::uint32_t>(range.data.size()));
        out.bytes(range.data);
        end = range.offset + range.data.size();
    }
}

// One overload per kind and direction, field by field in the order of the table.

void write(FieldWriter& out, const Create& value) {
    out.inode(value.parent);
    out.name(value.name);
    out.u8(value.exclusive ? 1 : 0);
}
void read(FieldReader& in, Create& value) {
    value.parent = in.inode();
    value.name = in.name();
    value.exclusive = in.flag();
}

template <typename ByName>
void write_by_name(FieldWriter& out, const ByName& value) {
    out.inode(value.parent);
    out.name(value.name);
}
template <typename ByName>
void read_by_name(FieldReader& in, ByName& value) {
    value.parent = in.inode();
    value.name = in.name();
}
void write(FieldWriter& out, const MakeDirectory& value) { write_by_name(out, value); }
void read(FieldReader& in, MakeDirectory& value) { read_by_name(in, value); }
void write(FieldWriter& out, const Unlink& value) { write_by_name(out, value); }
void read(FieldReader& in, Unlink& value) { read_by_name(in, value); }
void write(FieldWriter& out, const RemoveDirectory& value) { write_by_name(out, value); }
void read(FieldReader& in, RemoveDirectory& value) { read_by_name(in, value); }

void write(FieldWriter& out, const Write& value) {
    out.inode(value.inode);
    write_ranges(out, value.ranges);
}
void read(FieldReader& in, Write& value) {
    value.inode = in.inode();
    value.ranges = read_ranges(in);
}

void write(FieldWriter& out, const Truncate& value) {
    out.inode(value.inode);
    out.u64(value.size);
}
void read(FieldReader& in, Truncate& value) {
    value.inode = in.inode();
    value.size = in.u64();
}

template <typename Moving>
void write_move(FieldWriter& out, const Moving& value) {
    out.inode(value.parent);
    out.name(value.name);
    out.inode(value.new_parent);
    out.name(value.new_name);
}
template <typename Moving>
void read_move(FieldReader& in, Moving& value) {
    value.parent = in.inode();
    value.name = in.name();
    value.new_parent = in.inode();
    value.new_name = in.name();
}
void write(FieldWriter& out, const Rename& value) { write_move(out, value); }
void read(FieldReader& in, Rename& value) { read_move(in, value); }
void write(FieldWriter& out, const RenameExclusive& value) { write_move(out, value); }
void read(FieldReader& in, RenameExclusive& value) { read_move(in, value); }

void write(FieldWriter& out, const SetTime& value) {
    out.inode(value.inode);
    out.u64(value.mtime);
}
void read(FieldReader& in, SetTime& value) {
    value.inode = in.inode();
    value.mtime = in.u64();
}

void write(FieldWriter& out, const RequestUnlock& value) {
    out.inode(value.inode);
    out.u64(value.version);
}
void read(FieldReader& in, RequestUnlock& value) {
    value.inode = in.inode();
    value.version = in.u64();
}

void write(FieldWriter& out, const Unlock& value) {
    out.inode(value.inode);
    out.u64(value.version);
}
void read(FieldReader& in, Unlock& value) {
    value.inode = in.inode();
    value.version = in.u64();
}

void write(FieldWriter& out, const Chunk& value) {
    out.u64(value.write);
    out.u32(value.sequence);
    write_ranges(out, value.ranges);
}
void read(FieldReader& in, Chunk& value) {
    value.write = in.u64();
    value.sequence = in.u32();
    value.ranges = read_ranges(in);
}

void write(FieldWriter& out, const CommitChunks& value) {
    out.inode(value.inode);
    out.u64(value.write);
    out.u32(value.count);
}
void read(FieldReader& in, CommitChunks& value) {
    value.inode = in.inode();
    value.write = in.u64();
    value.count = in.u32();
}

void write(FieldWriter& out, const DiscardChunks& value) {
    out.u32(totem::raw(value.node));
    out.u64(raw(value.kept));
}
void read(FieldReader& in, DiscardChunks& value) {
    value.node = NodeId{in.u32()};
    value.kept = Life{in.u64()};
    in.require(value.node != totem::kNoNode, DecodeError::kBadIdentifier);
}

void write(FieldWriter& out, const SetLimits& value) { out.limits(value.limits); }
void read(FieldReader& in, SetLimits& value) { value.limits = in.limits(); }

void write(FieldWriter& out, const Append& value) {
    TOTEM_CHECK(!value.data.empty());
    out.inode(value.inode);
    out.u32(static_cast<std::uint32_t>(value.data.size()));
    out.bytes(value.data);
}
void read(FieldReader& in, Append& value) {
    value.inode = in.inode();
    const std::uint32_t size = in.u32();
    in.require(size >= 1, DecodeError::kBadRange);
    value.data = in.view(size);
}

void write(FieldWriter& out, const SetOwnerOnly& value) {
    out.inode(value.inode);
    out.u8(value.owner_only ? 1 : 0);
}
void read(FieldReader& in, SetOwnerOnly& value) {
    value.inode = in.inode();
    value.owner_only = in.flag();
}

void write(FieldWriter& out, const Move& value) {
    write_move(out, value);
    out.u8(value.exclusive ? 1 : 0);
}
void read(FieldReader& in, Move& value) {
    read_move(in, value);
    value.exclusive = in.flag();
}

void write(FieldWriter& out, const RaiseVersion& value) { out.u64(value.above); }
void read(FieldReader& in, RaiseVersion& value) { value.above = in.u64(); }

bool is_new_inode(Inode inode) {
    return raw(inode) >= kInodeCeiling / 2 && raw(inode) < kInodeCeiling;
}

void write(FieldWriter& out, const Put& value) {
    TOTEM_CHECK(is_new_inode(value.file));
    write_by_name(out, value);
    out.inode(value.file);
    out.u8(value.replaces ? 1 : 0);
    out.u32(static_cast<std::uint32_t>(value.data.size()));
    out.bytes(value.data);
}
void read(FieldReader& in, Put& value) {
    read_by_name(in, value);
    value.file = in.inode();
    in.require(is_new_inode(value.file), DecodeError::kBadIdentifier);
    value.replaces = in.flag();
    value.data = in.view(in.u32());
}

// Kinds on the wire are the places in Change, counted from 1: new kinds are added at its end only.
template <std::size_t kind = 0>
void read_change(FieldReader& in, std::size_t wanted, Change& change) {
    if constexpr (kind == std::variant_size_v<Change>) {
        in.require(false, DecodeError::kUnknownKind);
    } else if (kind == wanted) {
        read(in, change.emplace<kind>());
    } else {
        read_change<kind + 1>(in, wanted, change);
    }
}

// The first format that had this kind.
constexpr std::uint8_t format_of(std::size_t kind) {
    constexpr std::size_t kKindsOfFormat1 = 14;
    constexpr std::size_t kKindsOfFormat2 = 15;
    constexpr std::size_t kKindsOfFormat3 = 16;
    constexpr std::size_t kKindsOfFormat4 = 18;
    constexpr std::size_t kKindsOfFormat5 = 19;
    if (kind <= kKindsOfFormat1) {
        return 1;
    }
    if (kind <= kKindsOfFormat2) {
        return 2;
    }
    if (kind <= kKindsOfFormat3) {
        return 3;
    }
    if (kind <= kKindsOfFormat4) {
        return 4;
    }
    return kind <= kKindsOfFormat5 ? 5 : 6;
}

}  // namespace

const char* to_string(DecodeError error) noexcept {
    switch (error) {
        case DecodeError::kTooShort:
            return "too short";
        case DecodeError::kTooLong:
            return "too long";
        case DecodeError::kTrailingBytes:
            return "trailing bytes";
        case DecodeError::kNewerFormat:
            return "newer format";
        case DecodeError::kUnknownFormat:
            return "unknown format";
        case DecodeError::kUnknownKind:
            return "unknown kind";
        case DecodeError::kBadFlag:
            return "bad flag";
        case DecodeError::kBadName:
            return "bad name";
        case DecodeError::kBadRange:
            return "bad range";
        case DecodeError::kBadIdentifier:
            return "bad identifier";
        case DecodeError::kBadLimits:
            return "bad limits";
        case DecodeError::kBadCount:
            return "bad count";
        case DecodeError::kBadOrder:
            return "bad order";
    }
    return "unknown";
}

void encode(const Operation& operation, std::vector<std::byte>& out) {
    const std::size_t start = out.size();
    FieldWriter writer(out);
    const std::size_t kind = operation.change.index() + 1;
    writer.u8(format_of(kind));
    writer.u8(static_cast<std::uint8_t>(kind));
    writer.number(std::uint16_t{0});
    writer.operation_id(operation.id);
    writer.u64(operation.time);
    std::visit([&writer](const auto& change) { write(writer, change); }, operation.change);
    TOTEM_CHECK(out.size() - start <= kOperationBytesMax);
}

Result<Operation, DecodeError> decode_operation(Bytes bytes) {
    if (bytes.size() < kHeaderBytes) {
        return std::unexpected{DecodeError::kTooShort};
    }
    if (bytes.size() > kOperationBytesMax) {
        return std::unexpected{DecodeError::kTooLong};
    }
    FieldReader in(bytes);
    const std::uint8_t format = in.u8();
    in.require(format != 0, DecodeError::kUnknownFormat);
    in.require(format <= kOperationFormat, DecodeError::kNewerFormat);
    const std::size_t kind = in.u8();
    in.require(format >= format_of(kind), DecodeError::kUnknownKind);
    in.require(format == format_of(kind), DecodeError::kUnknownFormat);
    in.require(in.number<std::uint16_t>() == 0, DecodeError::kBadFlag);
    Operation operation;
    operation.id = in.operation_id();
    operation.time = in.u64();
    in.require(kind != 0, DecodeError::kUnknownKind);
    read_change(in, kind - 1, operation.change);
    in.require(in.left() == 0, DecodeError::kTrailingBytes);
    if (in.error()) {
        return std::unexpected{*in.error()};
    }
    return operation;
}

void encode(const Ranges& ranges, std::vector<std::byte>& out) {
    FieldWriter writer(out);
    write_ranges(writer, ranges);
}

Result<Ranges, DecodeError> decode_ranges(Bytes bytes) {
    FieldReader in(bytes);
    Ranges ranges = read_ranges(in);
    in.require(in.left() == 0, DecodeError::kTrailingBytes);
    if (in.error()) {
        return std::unexpected{*in.error()};
    }
    return ranges;
}

}  // namespace cfs
