#include "cfs/core/replica/codec/format_7.h"

#include <algorithm>
#include <span>

#include "cfs/core/replica/codec/wire_fields.h"

namespace cfs::wire {

namespace {

constexpr std::size_t kChangeCountWords = 10;

// Claims use two fields of format 7, because a higher format makes older members read-only. The
// flags stand in a word that those take for "no claims", and the age in the place of an import's.
constexpr std::uint64_t kClaimsMark = 0x434C'4149'4D53'0000;
constexpr std::uint64_t kWritable = 1;
constexpr std::uint64_t kStayed = 2;
constexpr std::uint64_t kFollowsQuorum = 4;
constexpr std::uint64_t kHasConfig = 8;
constexpr std::uint64_t kImported = 16;
constexpr std::uint64_t kClaimsFlags = 0xFFFF;
constexpr unsigned kAnnouncedShift = 8;  // 0.4.0 ignores these flags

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
    hello.announced = static_cast<std::uint8_t>(word >> kAnnouncedShift);
    hello.older = word ^ (std::uint64_t{hello.announced} << kAnnouncedShift) ^
                  word_of(*hello.claims, hello.history.imported.has_value());
}

}  // namespace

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

void write_format_7(FieldWriter& out, const Hello& value) {
    write_name(out, value.view);
    out.u32(value.round);
    HistoryReport history = value.history;
    out.u64(value.older | (std::uint64_t{value.announced} << kAnnouncedShift) |
            (value.claims ? word_of(*value.claims, history.imported.has_value()) : 0));
    history.imported = value.claims ? value.claims->age : history.imported;
    out.u64(value.promised);
    write_name(out, value.voting);
    write(out, value.earlier);
    write(out, history, Format::k7);
    write(out, value.choice);
    out.u8(value.may_use_device ? 1 : 0);
}
void read_format_7(FieldReader& in, Hello& value) {
    value.view = read_name<ViewName>(in);
    value.round = in.u32();
    value.older = in.u64();
    value.promised = read_count(in);
    value.voting = read_name<VotingName>(in);
    read(in, value.earlier);
    read(in, value.history, Format::k7);
    read(in, value.choice);
    value.may_use_device = in.flag();
    take_claims(value);
}

}  // namespace cfs::wire
