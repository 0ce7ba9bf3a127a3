#include "cfs/core/replica/messages.h"

#include <algorithm>
#include <array>
#include <type_traits>
#include <utility>

#include "cfs/core/replica/codec/format_7.h"
#include "cfs/core/replica/codec/wire_fields.h"
#include "cfs/core/replica/imported.h"
#include "totem/core/check.h"
#include "totem/core/hash.h"

// One overload per message and direction, field by field in the order of the table.
namespace cfs::wire {

namespace {

constexpr std::size_t kHeadBytes = 4;

using wire::read;
using wire::write;

void write(FieldWriter& out, const Hello& value) {
    if (value.format == Format::k7) {
        write_format_7(out, value);
        return;
    }
    TOTEM_CHECK(value.claims.has_value());
    write_name(out, value.view);
    out.u32(value.round);
    out.u8(value.announced);
    out.u64(value.promised);
    write_name(out, value.voting);
    write(out, value.earlier);
    write(out, value.history, Format::k8);
    write(out, value.choice);
    write(out, value.claims->age);
    for (const bool flag : {value.may_use_device, value.claims->follows_quorum,
                            value.claims->has_config, value.claims->serving}) {
        out.u8(flag ? 1 : 0);
    }
    write(out, value.claims->landmarks);
    if (value.format == Format::k10) {
        TOTEM_CHECK(value.claims->details.has_value());
        out.u64(value.claims->details->config_version);
        out.u8(value.claims->details->has_guests ? 1 : 0);
        out.u64(value.claims->details->serving_since);
    }
}
void read(FieldReader& in, Hello& value) {
    if (value.format == Format::k7) {
        read_format_7(in, value);
        return;
    }
    value.view = read_name<ViewName>(in);
    value.round = in.u32();
    value.announced = in.u8();
    value.promised = read_count(in);
    value.voting = read_name<VotingName>(in);
    read(in, value.earlier);
    read(in, value.history, Format::k8);
    read(in, value.choice);
    Claims& claims = value.claims.emplace();
    read(in, claims.age);
    value.may_use_device = in.flag();
    claims.follows_quorum = in.flag();
    claims.has_config = in.flag();
    claims.serving = in.flag();
    read(in, claims.landmarks);
    if (value.format == Format::k10) {
        claims.details = Claims::Details{in.u64(), in.flag(), read_count(in)};
    }
    in.require(Format{value.announced} >= value.format, DecodeError::kBadRange);
    in.require(claims.landmarks.size() <= kLandmarksMax, DecodeError::kTooLong);
}

void write(FieldWriter& out, const Propose& value) {
    write_name(out, value.stage);
    out.u64(value.epoch);
    write(out, value.parent);
    write(out, value.voting);
    write(out, value.earlier);
    write_name(out, value.origin);
    write(out, value.lineage, value.format);
    write_name(out, value.succession);
    out.u8(value.device_half ? 1 : 0);
    write(out, value.yielding);
    write(out, value.choice);
    if (value.format == Format::k8) {
        out.u64(value.parent_version.value_or(0));
    }
}
void read(FieldReader& in, Propose& value) {
    value.stage = read_name<StageName>(in);
    value.epoch = read_count(in);
    read(in, value.parent);
    read(in, value.voting);
    read(in, value.earlier);
    value.origin = read_name<EpochName>(in);
    read(in, value.lineage, value.format);
    value.succession = read_name<SuccessionName>(in);
    value.device_half = in.flag();
    read(in, value.yielding);
    read(in, value.choice);
    if (value.format == Format::k8) {
        value.parent_version = read_count(in);
    }
    in.require(value.epoch > value.parent.position.epoch, DecodeError::kBadIdentifier);
}

void write(FieldWriter& out, const Promised& value) {
    write_name(out, value.epoch);
    out.u8(value.newcomer ? 1 : 0);
}
void read(FieldReader& in, Promised& value) {
    value.epoch = read_name<EpochName>(in);
    value.newcomer = in.flag();
}

constexpr std::size_t kOperationHeadBytes = 4;

void write(FieldWriter& out, const Operate& value) {
    write_name(out, value.epoch);
    out.list(value.operations, [](FieldWriter& to, Bytes each) {
        to.u32(static_cast<std::uint32_t>(each.size()));
        to.bytes(each);
    });
}
void read(FieldReader& in, Operate& value) {
    value.epoch = read_name<EpochName>(in);
    value.operations = in.list<Bytes>(kOperationHeadBytes, [](FieldReader& from) {
        const std::size_t size = from.u32();
        from.require(size <= kOperationBytesMax, DecodeError::kTooLong);
        return from.view(size);
    });
}

void write(FieldWriter& out, const Progress& value) {
    write_name(out, value.epoch);
    out.u64(value.received);
    out.u64(value.chain);
    out.u64(value.durable);
    out.u64(value.shown);
    if (value.format == Format::k12) {
        out.u64(value.in_memory);
    }
}
void read(FieldReader& in, Progress& value) {
    value.epoch = read_name<EpochName>(in);
    value.received = read_count(in);
    value.chain = in.u64();
    value.durable = in.u64();
    value.shown = in.u64();
    if (value.format == Format::k12) {
        value.in_memory = in.u64();
        in.require(value.in_memory != 0 && value.in_memory <= value.durable,
                   DecodeError::kBadRange);
    }
    in.require(value.durable <= value.shown && value.shown <= value.received,
               DecodeError::kBadRange);
}

void write(FieldWriter& out, const Conflict& value) {
    write_name(out, value.stage);
    out.u32(totem::raw(value.other));
}
void read(FieldReader& in, Conflict& value) {
    value.stage = read_name<StageName>(in);
    value.other = NodeId{in.u32()};
    in.require(value.other != totem::kNoNode, DecodeError::kBadIdentifier);
}

void write(FieldWriter& out, const Choose& value) {
    write_name(out, value.stage);
    out.u32(totem::raw(value.kept));
}
void read(FieldReader& in, Choose& value) {
    value.stage = read_name<StageName>(in);
    value.kept = NodeId{in.u32()};
    in.require(value.kept != totem::kNoNode, DecodeError::kBadIdentifier);
}

void write(FieldWriter& out, const Transfer& value) {
    TOTEM_CHECK(value.bytes.size() <= kCarriedBytesMax);
    out.u8(value.lineage ? 1 : 0);
    if (value.lineage) {
        write(out, *value.lineage, value.format);
    }
    out.bytes(value.bytes);
}
void read(FieldReader& in, Transfer& value) {
    if (in.flag()) {
        read(in, value.lineage.emplace(), value.format);
    }
    in.require(in.left() <= kCarriedBytesMax, DecodeError::kTooLong);
    value.bytes = in.view(in.left());
}

void write_body(FieldWriter& out, const Message& message) {
    std::visit([&](const auto& value) { write(out, value); }, message);
}

// Kinds on the wire are the places in this table, counted from 1: new ones are added at its end.
// Each is a place in Message, and a format.
using Kind = std::pair<std::size_t, Format>;
constexpr std::array<Kind, 13> kKinds{{{0, Format::k7},
                                       {1, Format::k7},
                                       {2, Format::k7},
                                       {3, Format::k7},
                                       {4, Format::k7},
                                       {5, Format::k7},
                                       {6, Format::k7},
                                       {7, Format::k7},
                                       {0, Format::k8},
                                       {1, Format::k8},
                                       {6, Format::k8},
                                       {0, Format::k10},
                                       {4, Format::k12}}};

std::uint8_t kind_of(const Message& message) {
    const auto format = [](const auto& value) {
        if constexpr (requires { value.format; }) {
            return value.format;
        } else {
            return Format::k7;
        }
    };
    const Kind kind{message.index(), std::visit(format, message)};
    return static_cast<std::uint8_t>(std::ranges::find(kKinds, kind) - kKinds.begin() + 1);
}

template <std::size_t kind = 0>
void read_kind(FieldReader& in, std::size_t wanted, Message& message) {
    if constexpr (kind == kKinds.size()) {
        in.require(false, DecodeError::kUnknownKind);
    } else if (kind == wanted) {
        auto& value = message.emplace<kKinds[kind].first>();
        if constexpr (requires { value.format; }) {
            value.format = kKinds[kind].second;
        }
        read(in, value);
    } else {
        read_kind<kind + 1>(in, wanted, message);
    }
}

}  // namespace

}  // namespace cfs::wire

namespace cfs {

VotingName name_of(const Voting& voting) noexcept {
    totem::Hasher hasher;
    for (const Voter& each : voting.voters) {
        hasher.add(each.node);
        hasher.add(std::uint64_t{each.votes});
    }
    hasher.add(voting.tie_break);
    hasher.add(std::uint64_t{voting.expected});
    return VotingName{hasher.value()};
}

StageName name_of(ViewName view, std::uint32_t round) noexcept {
    totem::Hasher hasher;
    hasher.add(static_cast<std::uint64_t>(view));
    hasher.add(std::uint64_t{round});
    return StageName{hasher.value()};
}

EpochName name_of(const Propose& proposal, NodeId proposer) {
    totem::Hasher hasher;
    for (const std::byte each : encode(Message{proposal})) {
        hasher.add(std::to_integer<std::uint64_t>(each));
    }
    hasher.add(proposer);
    return EpochName{hasher.value() | 1U};  // 0 is no epoch's
}

EpochName origin_of(const Propose& proposal, NodeId proposer) {
    return proposal.origin != EpochName{} ? proposal.origin : name_of(proposal, proposer);
}

EarlierVotes votes_after(const Propose& proposal) {
    EarlierVotes votes = proposal.earlier;
    if (!proposal.voting.lowered()) {
        votes.add(proposal.epoch, proposal.voting);
    }
    return votes;
}

std::vector<std::byte> encode(const Message& message) {
    std::vector<std::byte> bytes;
    FieldWriter out(bytes);
    out.u8(kMessageFormat);
    out.u8(wire::kind_of(message));
    out.number(std::uint16_t{0});
    wire::write_body(out, message);
    return bytes;
}

totem::Result<Message, DecodeError> decode_message(Bytes bytes) {
    if (bytes.size() < wire::kHeadBytes) {
        return totem::Unexpected{DecodeError::kTooShort};
    }
    FieldReader in(bytes);
    wire::read_format(in, kMessageFormat, kMessageFormat);
    const std::size_t kind = in.u8();
    in.require(kind != 0, DecodeError::kUnknownKind);
    in.require(in.number<std::uint16_t>() == 0, DecodeError::kBadFlag);
    Message message;
    if (!in.error()) {
        wire::read_kind(in, kind - 1, message);
    }
    in.require(in.left() == 0, DecodeError::kTrailingBytes);
    if (in.error()) {
        return totem::Unexpected{*in.error()};
    }
    return message;
}

}  // namespace cfs
