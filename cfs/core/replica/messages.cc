#include "cfs/core/replica/messages.h"

#include <type_traits>
#include <utility>

#include "cfs/core/replica/codec/wire_fields.h"
#include "totem/core/check.h"
#include "totem/core/hash.h"

// One overload per message and direction, field by field in the order of the table.
namespace cfs::wire {

namespace {

constexpr std::size_t kHeadBytes = 4;

using wire::read;
using wire::write;

// Claims use two fields of format 7, because a higher format makes older members read-only. The
// flags stand in a word that those take for "no claims", and the age in the place of an import's.
constexpr std::uint64_t kClaimsMark = 0x434C'4149'4D53'0000;
constexpr std::uint64_t kWritable = 1;
constexpr std::uint64_t kStayed = 2;
constexpr std::uint64_t kFollowsQuorum = 4;
constexpr std::uint64_t kHasConfig = 8;
constexpr std::uint64_t kImported = 16;
constexpr std::uint64_t kClaimsFlags = 0xFFFF;

std::uint64_t word_of(const Claims& claims, bool imported) {
    return kClaimsMark | (claims.writable ? kWritable : 0) | (claims.stayed ? kStayed : 0) |
           (claims.follows_quorum ? kFollowsQuorum : 0) | (claims.has_config ? kHasConfig : 0) |
           (imported ? kImported : 0);
}

// Flags of later releases stay in `older`.
void take_claims(Hello& hello) {
    const std::uint64_t word = hello.older;
    if ((word & ~kClaimsFlags) != kClaimsMark || !hello.history.imported) {
        return;
    }
    hello.claims = {*hello.history.imported, (word & kWritable) != 0, (word & kStayed) != 0,
                    (word & kFollowsQuorum) != 0, (word & kHasConfig) != 0};
    hello.history.imported = (word & kImported) != 0 ? hello.history.imported : std::nullopt;
    hello.older = word ^ word_of(*hello.claims, hello.history.imported.has_value());
}

void write(FieldWriter& out, const Hello& value) {
    write_name(out, value.view);
    out.u32(value.round);
    HistoryReport history = value.history;
    out.u64(value.older |
            (value.claims ? word_of(*value.claims, history.imported.has_value()) : 0));
    history.imported = value.claims ? value.claims->age : history.imported;
    out.u64(value.promised);
    write_name(out, value.voting);
    write(out, value.earlier);
    write(out, history);
    write(out, value.choice);
    out.u8(value.may_use_device ? 1 : 0);
}
void read(FieldReader& in, Hello& value) {
    value.view = read_name<ViewName>(in);
    value.round = in.u32();
    value.older = in.u64();
    value.promised = read_count(in);
    value.voting = read_name<VotingName>(in);
    read(in, value.earlier);
    read(in, value.history);
    read(in, value.choice);
    value.may_use_device = in.flag();
    take_claims(value);
}

void write(FieldWriter& out, const Propose& value) {
    write_name(out, value.stage);
    out.u64(value.epoch);
    write(out, value.parent);
    write(out, value.voting);
    write(out, value.earlier);
    write_name(out, value.origin);
    write(out, value.lineage);
    write_name(out, value.succession);
    out.u8(value.device_half ? 1 : 0);
    write(out, value.yielding);
    write(out, value.choice);
}
void read(FieldReader& in, Propose& value) {
    value.stage = read_name<StageName>(in);
    value.epoch = read_count(in);
    read(in, value.parent);
    read(in, value.voting);
    read(in, value.earlier);
    value.origin = read_name<EpochName>(in);
    read(in, value.lineage);
    value.succession = read_name<SuccessionName>(in);
    value.device_half = in.flag();
    read(in, value.yielding);
    read(in, value.choice);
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
}
void read(FieldReader& in, Progress& value) {
    value.epoch = read_name<EpochName>(in);
    value.received = read_count(in);
    value.chain = in.u64();
    value.durable = in.u64();
    value.shown = in.u64();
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
    write(out, value.lineage);
    out.bytes(value.bytes);
}
void read(FieldReader& in, Transfer& value) {
    read(in, value.lineage);
    in.require(in.left() <= kCarriedBytesMax, DecodeError::kTooLong);
    value.bytes = in.view(in.left());
}

void write_body(FieldWriter& out, const Message& message) {
    std::visit([&](const auto& value) { write(out, value); }, message);
}

// Kinds on the wire are the places in Message, counted from 1: new ones are added at its end only.
template <std::size_t kind = 0>
void read_kind(FieldReader& in, std::size_t wanted, Message& message) {
    if constexpr (kind == std::variant_size_v<Message>) {
        in.require(false, DecodeError::kUnknownKind);
    } else if (kind == wanted) {
        read(in, message.emplace<kind>());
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
    out.u8(static_cast<std::uint8_t>(message.index() + 1));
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
