#include "tests/cfs/explorer/fingerprint.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "cfs/core/replica/promise_record.h"
#include "totem/core/check.h"

namespace cfs::explorer {

template <typename Name>
void Fingerprint::rename(Name& name) {
    const auto value = static_cast<std::uint64_t>(name);
    const auto place =
        static_cast<std::uint64_t>(std::ranges::find(names_, value) - names_.begin());
    if (place == names_.size()) {
        names_.push_back(value);
    }
    name = Name{place};
}

void Fingerprint::rename(Digest& digest) {
    digest = {{digest.words.front()}};
    rename(digest.words.front());
}

// The votes never change here, so there is one succession, and its name is a constant.
void Fingerprint::rename(Lineage& lineage) {
    for (Lineage::Override& each : lineage.overrides) {
        rename(each.epoch);
    }
    rename(lineage.run);
}

void Fingerprint::rename(HistoryChoice& choice) {
    rename(choice.kept.epoch);
    for (WriteMark& each : choice.dropped) {
        rename(each.epoch);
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
    add({disk.files, disk.saved, disk.imported, loaded.promise.epoch, loaded.image.records.size()});
    for (Record& record : loaded.image.records) {
        if (record.outcome.error != Errno::kOk) {
            continue;  // of a long run
        }
        rename(record.state);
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
    rename(record->origin);
    rename(record->terms.name);
    rename(record->lineage);
    rename(record->choice);
    if (record->branch) {
        rename(record->branch->state);
    }
    add_bytes(encode(*record));
}

void Fingerprint::add(Hello hello) {
    hello.view = {};
    rename(hello.history.last.state);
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
