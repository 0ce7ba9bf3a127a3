#include "sim/scenario/seed_result.h"

#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "totem/core/check.h"

namespace sim {

namespace {

// Packs and unpacks by the same lists of fields. Those are structured bindings, so a new field
// does not compile until it is listed.
class ResultBytes {
  public:
    ResultBytes() = default;
    explicit ResultBytes(std::string_view packed) : unread_(packed) {}

    [[nodiscard]] const std::string& packed() const { return packed_; }

    void field(SeedResult& result) {
        auto& [options, length, faults, commands] = result.played;
        fields(length, faults, commands);
        auto& [hash, rings, changes, deliveries, events, datagrams, failures, torn, torn_rings,
               after_heal, formed, coverage, tally, miss, files, violation, evidence] =
            result.outcome;
        fields(hash, rings, changes, deliveries, events, datagrams, failures, torn, torn_rings,
               after_heal, formed, coverage, tally, miss, files, violation, evidence);
    }

  private:
    template <typename... Fields>
    void fields(Fields&... each) {
        (field(each), ...);
    }

    void bytes(void* place, std::size_t size) {
        if (!unread_) {
            packed_.append(static_cast<const char*>(place), size);
            return;
        }
        TOTEM_CHECK(size <= unread_->size());
        std::memcpy(place, unread_->data(), size);
        unread_->remove_prefix(size);
    }

    std::size_t count(std::size_t size) {
        field(size);
        return size;
    }

    template <typename Plain>
    requires std::is_trivially_copyable_v<Plain>
    void field(Plain& value) { bytes(&value, sizeof value); }

    void field(std::string& text) {
        text.resize(count(text.size()));
        bytes(text.data(), text.size());
    }

    void field(std::vector<std::string>& lines) {
        lines.resize(count(lines.size()));
        for (std::string& line : lines) {
            field(line);
        }
    }

    template <typename Value>
    void field(std::map<std::string_view, Value>& map) {
        static std::set<std::string> names;  // they must last like the literals that they were
        std::vector<std::string> keys;
        keys.reserve(map.size());
        for (const auto& entry : map) {
            keys.emplace_back(entry.first);
        }
        field(keys);
        for (const std::string& key : keys) {
            field(map[*names.insert(key).first]);
        }
    }

    void field(std::optional<Violation>& found) {
        if (count(found ? 1 : 0) != 0) {
            auto& [checker, property, evidence, where] = found ? *found : found.emplace();
            fields(checker, property, evidence, where);
        }
    }

    void field(Occasions& occasions) {
        auto& [checked, excused, seeds, missed] = occasions;
        fields(checked, excused, seeds, missed);
    }

    void field(Played::Kind& kind) {
        auto& [played, example, refused] = kind;
        fields(played, example, refused);
    }

    std::string packed_;
    std::optional<std::string_view> unread_;  // absent while it packs
};

}  // namespace

std::string pack(SeedResult result) {
    ResultBytes bytes;
    bytes.field(result);
    return bytes.packed();
}

SeedResult unpack(std::string_view bytes) {
    SeedResult result;
    ResultBytes(bytes).field(result);
    return result;
}

}  // namespace sim
