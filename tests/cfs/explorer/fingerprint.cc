#include "tests/cfs/explorer/fingerprint.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "cfs/core/replica/promise_record.h"
#include "cfs/core/replica/proposer.h"
#include "totem/core/check.h"

namespace cfs::explorer {

namespace {

using replication::kEpochsPerRingNumber;

// Adds a value that is new.
std::uint64_t place_in(std::vector<std::uint64_t>& seen, std::uint64_t value) {
    const auto place = static_cast<std::uint64_t>(std::ranges::find(seen, value) - seen.begin());
    if (place == seen.size()) {
        seen.push_back(value);
    }
    return place;
}

}  // namespace

template <typename Name>
void Fingerprint::rename(Name& name) {
    name = Name{place_in(names_, static_cast<std::uint64_t>(name))};
}

// A new ring number is recorded with its rank among the earlier ones, which gives the whole order.
void Fingerprint::renumber(std::uint64_t& epoch) {
    const std::uint64_t ring = epoch / kEpochsPerRingNumber;
    const std::size_t known = ring_numbers_.size();
    epoch = place_in(ring_numbers_, ring) * kEpochsPerRingNumber + epoch % kEpochsPerRingNumber;
    if (ring_numbers_.size() != known) {
        const auto is_lower = [ring](std::uint64_t other) { return other < ring; };
        add({static_cast<std::uint64_t>(std::ranges::count_if(ring_numbers_, is_lower))});
    }
}

void Fingerprint::renumber(EarlierVotes& earlier) {
    EarlierVotes::Entry opened = earlier.opened();
    std::vector<EarlierVotes::Entry> entries = earlier.entries();
    renumber(opened.epoch);
    for (EarlierVotes::Entry& each : entries) {
        renumber(each.epoch);
    }
    earlier = {std::move(opened), std::move(entries)};
}

void Fingerprint::add_ring_number(std::uint64_t number) {
    std::uint64_t epoch = number * kEpochsPerRingNumber;
    renumber(epoch);
    add({epoch});
}

void Fingerprint::rename(Digest& digest) {
    digest = {{digest.words.front()}};
    rename(digest.words.front());
}

void Fingerprint::rename(Point& point) {
    renumber(point.position.epoch);
    rename(point.state);
}

void Fingerprint::rename(WriteMark& write) {
    rename(write.epoch);
    renumber(write.position.epoch);
}

// The votes never change here, so there is one succession, and its name is a constant.
void Fingerprint::rename(Lineage& lineage) {
    for (Lineage::Succession& each : lineage.successions) {
        renumber(each.last.epoch);
        renumber(each.last_write.epoch);
    }
    for (Lineage::Override& each : lineage.overrides) {
        rename(each.epoch);
        renumber(each.last_write.epoch);
    }
    renumber(lineage.changes.last.epoch);
    rename(lineage.run);
}

void Fingerprint::rename(HistoryChoice& choice) {
    renumber(choice.epoch);
    rename(choice.kept);
    for (WriteMark& each : choice.dropped) {
        rename(each);
    }
}

void Fingerprint::add_bytes(std::span<const std::byte> bytes) {
    bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
}

void Fingerprint::add(std::initializer_list<std::uint64_t> numbers) {
    add_bytes(std::as_bytes(std::span(numbers.begin(), numbers.size())));
}

void Fingerprint::add(const Disk& disk) {
    Store::Loaded loaded = disk.database.load();
    renumber(loaded.promise.epoch);
    add({disk.files, disk.saved, disk.imported, loaded.promise.epoch, loaded.image.records.size()});
    for (Record& record : loaded.image.records) {
        if (record.outcome.error != Errno::kOk) {
            continue;  // of a long run
        }
        rename(record.state);
        renumber(record.position.epoch);
        add({record.position.epoch, record.kind, record.time, record.outcome.version,
             record.state.words.front()});
        if (with_senders_) {
            rename(record.id.life);
            add({raw(record.id.node), static_cast<std::uint64_t>(record.id.life)});
        }
    }
    for (Floor& floor : loaded.image.floors) {
        rename(floor.life);
        add({raw(floor.node), static_cast<std::uint64_t>(floor.life), floor.index});
    }
    auto record = decode_promise_record(loaded.promise.record);
    TOTEM_CHECK(record.has_value());
    rename(record->epoch);
    renumber(record->earlier);
    rename(record->origin);
    rename(record->terms.name);
    rename(record->lineage);
    rename(record->choice);
    if (record->branch) {
        rename(*record->branch);
    }
    if (record->lost) {
        renumber(record->lost->epoch);
    }
    add_bytes(encode(*record));
}

void Fingerprint::add(Hello hello) {
    hello.view = {};
    renumber(hello.promised);
    renumber(hello.earlier);
    rename(hello.history.last);
    if (hello.history.branch) {
        renumber(hello.history.branch->epoch);
    }
    if (hello.claims.details) {
        renumber(hello.claims.details->serving_since);
    }
    rename(hello.history.origin);
    rename(hello.history.lineage);
    rename(hello.choice);
    add_bytes(encode(Message{std::move(hello)}));
}

std::uint64_t Fingerprint::value() const {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): std::hash takes no bytes
    const std::string_view text(reinterpret_cast<const char*>(bytes_.data()), bytes_.size());
    return std::hash<std::string_view>{}(text);
}

}  // namespace cfs::explorer
