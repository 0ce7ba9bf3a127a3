#include "cfs/core/replica/promise_record.h"

#include <utility>

#include "cfs/core/replica/codec/wire_fields.h"

namespace cfs {

namespace {

// Format 2 did not record which votes an epoch needed together.
EarlierVotes read_votes_of_format_2(FieldReader& in) {
    const std::uint64_t opened = wire::read_count(in);
    std::vector<EarlierVotes::Entry> entries;
    for (std::uint32_t left = in.u32(); left != 0 && !in.error(); --left) {
        EarlierVotes::Entry& entry = entries.emplace_back();
        entry.epoch = wire::read_count(in);
        in.require(entry.epoch >= opened, DecodeError::kBadRange);
        wire::read(in, entry.voting);
    }
    return {{opened}, std::move(entries)};
}

void read_fields_of_format_5(FieldReader& in, PromiseRecord& record) {
    record.newcomer = in.flag();
    record.device_half = in.flag();
    wire::read(in, record.choice);
    wire::read(in, record.terms);
    wire::read(in, record.lineage, record.format);
    record.lineage_index = wire::read_count(in);
}

// Local mode has no epoch. Each run of cfsd counts as an override of its own.
EpochTerms local_terms(const Record& record) { return {EpochName{raw(record.id.life) | 1U}}; }

// A record of format 4 or older knows only whether its last promise was for an override.
EpochTerms terms_of_old_record(const PromiseRecord& stored, std::uint64_t promised,
                               const Position& position) {
    const bool overridden = stored.override_epoch && position.epoch == promised;
    return {stored.epoch, overridden ? SuccessionName{} : kFirstSuccession};
}

// By how much the operation raised the tree's version; 1 if the one before it is forgotten.
std::uint64_t versions_taken(const Record& record, const History& history) {
    const auto& records = history.records();
    const std::size_t at = record.position.index - records.front().position.index;
    return at == 0 ? 1 : record.outcome.version - records[at - 1].outcome.version;
}

// Without a stored lineage, the operations before the oldest record count as one write.
void add_forgotten(PromiseRecord& stored, std::uint64_t promised, const Record& oldest) {
    Position before{oldest.position.epoch, oldest.position.index - 1};
    if (stored.branch && stored.branch->position.index < before.index) {
        if (stored.branch->position.index != 0) {
            stored.lineage.add({{}, kFirstSuccession}, stored.branch->position, true);
        }
        stored.lineage.add(local_terms(oldest), before, true);
        return;
    }
    if (stored.override_epoch && before.epoch == promised) {
        stored.lineage.add({{}, kFirstSuccession}, {before.epoch - 1, before.index - 1}, true);
    }
    stored.lineage.add(terms_of_old_record(stored, promised, before), before, true);
}

}  // namespace

void PromiseRecord::add(const Record& record, const History& history) {
    const bool local = branch && record.position.index > branch->position.index;
    if (local) {
        lineage.add(local_terms(record), record.position, is_write(record));
    } else {
        lineage.add(terms, record.position, is_write(record));
    }
    lineage.count(record, versions_taken(record, history));
    lineage_index = record.position.index;
}

void PromiseRecord::complete(std::uint64_t promised, const History& history) {
    const auto& records = history.records();
    if (promised == 0) {
        newcomer = true;
        branch = records.empty() ? std::nullopt : std::optional(Point{});
    }
    const bool old_format = terms.name == EpochName{};
    if (old_format && lineage_index == 0 && !records.empty() &&
        records.front().position.index > 1) {
        add_forgotten(*this, promised, records.front());
    }
    for (const Record& record : records) {
        if (record.position.index <= lineage_index) {
            continue;
        }
        if (old_format) {
            terms = terms_of_old_record(*this, promised, record.position);
        }
        add(record, history);
    }
}

std::vector<std::byte> encode(const PromiseRecord& record) {
    std::vector<std::byte> bytes;
    FieldWriter out(bytes);
    const std::uint8_t older = record.lost ? 6 : 5;
    out.u8(record.format == Format::k8 ? kRecordFormat : older);
    out.u8(record.override_epoch ? 1 : 0);
    out.u8(record.branch ? 1 : 0);
    wire::write_name(out, record.epoch);
    if (record.branch) {
        wire::write(out, *record.branch);
    }
    wire::write(out, record.earlier);
    wire::write_name(out, record.origin);
    out.u8(record.newcomer ? 1 : 0);
    out.u8(record.device_half ? 1 : 0);
    wire::write(out, record.choice);
    wire::write(out, record.terms);
    wire::write(out, record.lineage, record.format);
    out.u64(record.lineage_index);
    if (record.format == Format::k8) {
        wire::write(out, record.lost);
    } else if (record.lost) {
        wire::write(out, *record.lost);
    }
    return bytes;
}

totem::Result<PromiseRecord, DecodeError> decode_promise_record(Bytes bytes) {
    PromiseRecord record;
    if (bytes.empty()) {
        return record;
    }
    FieldReader in(bytes);
    const std::uint8_t format = wire::read_format(in, 1, kRecordFormat);
    record.format = format >= 7 ? Format::k8 : Format::k7;
    record.override_epoch = in.flag();
    const bool branch = in.flag();
    record.epoch = wire::read_name<EpochName>(in);
    if (branch) {
        wire::read(in, record.branch.emplace());
    }
    if (format >= 3) {
        wire::read(in, record.earlier);
    } else if (format == 2) {  // format 1 had no votes
        record.earlier = read_votes_of_format_2(in);
    }
    if (format >= 4) {
        record.origin = wire::read_name<EpochName>(in);
    }
    if (format >= 5) {
        read_fields_of_format_5(in, record);
    }
    if (format >= 7) {
        wire::read(in, record.lost);
    } else if (format == 6) {
        wire::read(in, record.lost.emplace());
    }
    in.require(in.left() == 0, DecodeError::kTrailingBytes);
    if (in.error()) {
        return totem::Unexpected{*in.error()};
    }
    return record;
}

}  // namespace cfs
