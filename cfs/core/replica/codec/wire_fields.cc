#include "cfs/core/replica/codec/wire_fields.h"

#include <algorithm>
#include <span>
#include <utility>

namespace cfs::wire {

namespace {

// A lineage's change count follows the voters of its regular quorum, as ten 32-bit words in voters
// with node id 0. Those never count, so older releases read and store such a lineage as before.
constexpr std::size_t kChangeCountWords = 10;

Voting with_change_count(Voting quorum, const ChangeCount& changes) {
    if (changes.to == 0) {
        return quorum;
    }
    for (const std::uint64_t number :
         {changes.from, changes.to, changes.count, changes.last.epoch, changes.last.index}) {
        quorum.voters.push_back({totem::kNoNode, static_cast<std::uint32_t>(number)});
        quorum.voters.push_back({totem::kNoNode, static_cast<std::uint32_t>(number >> 32U)});
    }
    return quorum;
}

ChangeCount take_change_count(std::vector<Voter>& voters) {
    if (voters.size() < kChangeCountWords) {
        return {};
    }
    const auto words = std::span(voters).last(kChangeCountWords);
    const auto number = [&](std::size_t i) {
        return words[2 * i].votes | (std::uint64_t{words[2 * i + 1].votes} << 32U);
    };
    const ChangeCount changes{number(0), number(1), number(2), {number(3), number(4)}};
    if (changes.to == 0 ||
        std::ranges::any_of(words, [](const Voter& each) { return each.node != totem::kNoNode; })) {
        return {};
    }
    voters.resize(voters.size() - kChangeCountWords);
    return changes;
}

}  // namespace

std::uint64_t read_count(FieldReader& in) {
    const std::uint64_t count = in.u64();
    in.require(count < kNumberCeiling, DecodeError::kBadRange);
    return count;
}

std::uint8_t read_format(FieldReader& in, std::uint8_t oldest, std::uint8_t latest) {
    const std::uint8_t format = in.u8();
    in.require(format >= oldest, DecodeError::kUnknownFormat);
    in.require(format <= latest, DecodeError::kNewerFormat);
    return format;
}

void write(FieldWriter& out, const Digest& value) { out.digest(value); }
void read(FieldReader& in, Digest& value) { value = in.digest(); }

void write(FieldWriter& out, const Position& value) {
    out.u64(value.epoch);
    out.u64(value.index);
}
void read(FieldReader& in, Position& value) {
    value.epoch = read_count(in);
    value.index = read_count(in);
}

void write(FieldWriter& out, const Point& value) {
    write(out, value.position);
    write(out, value.state);
}
void read(FieldReader& in, Point& value) {
    read(in, value.position);
    read(in, value.state);
}

void write(FieldWriter& out, const Voting& value) {
    out.u32(totem::raw(value.tie_break));
    out.u32(value.expected);
    out.u32(static_cast<std::uint32_t>(value.voters.size()));
    for (const Voter& each : value.voters) {
        out.u32(totem::raw(each.node));
        out.u32(each.votes);
    }
}
void read(FieldReader& in, Voting& value) {
    value.tie_break = NodeId{in.u32()};
    value.expected = in.u32();
    for (std::uint32_t left = in.u32(); left != 0 && !in.error(); --left) {
        const NodeId node{in.u32()};
        value.voters.push_back({node, in.u32()});
    }
}

void write(FieldWriter& out, const EarlierVotes::Entry& value) {
    out.u64(value.epoch);
    write(out, value.asked);
}
void read(FieldReader& in, EarlierVotes::Entry& value) {
    value.epoch = read_count(in);
    read(in, value.asked);
    if (!value.asked.empty()) {
        value.voting = value.asked.front();
    }
}

void write(FieldWriter& out, const EarlierVotes& value) {
    write(out, value.opened());
    write(out, value.entries());
}
void read(FieldReader& in, EarlierVotes& value) {
    EarlierVotes::Entry opened;
    std::vector<EarlierVotes::Entry> entries;
    read(in, opened);
    read(in, entries);
    for (const EarlierVotes::Entry& each : entries) {
        in.require(each.epoch >= opened.epoch && !each.asked.empty(), DecodeError::kBadRange);
    }
    value = EarlierVotes(std::move(opened), std::move(entries));
}

void write(FieldWriter& out, const WriteMark& value) {
    write_name(out, value.succession);
    write_name(out, value.epoch);
    write(out, value.position);
}
void read(FieldReader& in, WriteMark& value) {
    value.succession = read_name<SuccessionName>(in);
    value.epoch = read_name<EpochName>(in);
    read(in, value.position);
}

void write(FieldWriter& out, const EpochTerms& value) {
    write_name(out, value.name);
    write_name(out, value.succession);
    write_name(out, value.votes);
    write(out, value.quorum);
}
void read(FieldReader& in, EpochTerms& value) {
    value.name = read_name<EpochName>(in);
    value.succession = read_name<SuccessionName>(in);
    value.votes = read_name<VotingName>(in);
    read(in, value.quorum);
}

void write(FieldWriter& out, const Lineage::Succession& value) {
    write_name(out, value.name);
    write_name(out, value.votes);
    write(out, value.last);
    write(out, value.last_write);
}
void read(FieldReader& in, Lineage::Succession& value) {
    value.name = read_name<SuccessionName>(in);
    value.votes = read_name<VotingName>(in);
    read(in, value.last);
    read(in, value.last_write);
    in.require(value.name != SuccessionName{}, DecodeError::kBadIdentifier);
}

void write(FieldWriter& out, const Lineage::Override& value) {
    write_name(out, value.epoch);
    write(out, value.last_write);
}
void read(FieldReader& in, Lineage::Override& value) {
    value.epoch = read_name<EpochName>(in);
    read(in, value.last_write);
}

void write(FieldWriter& out, const Lineage& value) {
    write(out, value.successions);
    write(out, value.overrides);
    write(out, with_change_count(value.regular_quorum, value.changes));
    write(out, value.override_quorum);
}
void read(FieldReader& in, Lineage& value) {
    read(in, value.successions);
    read(in, value.overrides);
    read(in, value.regular_quorum);
    value.changes = take_change_count(value.regular_quorum.voters);
    read(in, value.override_quorum);
    in.require(
        value.successions.size() <= kSuccessionsMax && value.overrides.size() <= kOverridesMax,
        DecodeError::kTooLong);
}

void write(FieldWriter& out, const TreeAge& value) {
    out.u64(value.version);
    out.u64(value.mtime);
}
void read(FieldReader& in, TreeAge& value) {
    value.version = in.u64();
    value.mtime = in.u64();
}

void write(FieldWriter& out, const HistoryReport& value) {
    write(out, value.last);
    write(out, value.branch);
    write_name(out, value.origin);
    out.u8(value.newcomer ? 1 : 0);
    write(out, value.lineage);
    write(out, value.imported);
}
void read(FieldReader& in, HistoryReport& value) {
    read(in, value.last);
    read(in, value.branch);
    value.origin = read_name<EpochName>(in);
    value.newcomer = in.flag();
    read(in, value.lineage);
    read(in, value.imported);
}

void write(FieldWriter& out, const HistoryChoice& value) {
    out.u64(value.epoch);
    write(out, value.kept);
    write(out, value.dropped);
}
void read(FieldReader& in, HistoryChoice& value) {
    value.epoch = read_count(in);
    read(in, value.kept);
    read(in, value.dropped);
}

}  // namespace cfs::wire
