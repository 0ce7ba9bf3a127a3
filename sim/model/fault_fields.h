// What each kind of fault is made of: its fields, and the means to draw them.
//
// A kind lists its fields once. Reading, writing, comparing and shrinking a fault go through that
// list, and see each field as a number.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "sim/model/nodes.h"
#include "sim/model/options.h"
#include "sim/model/random.h"

namespace sim::fault {

// Absent: all networks.
using Network = std::optional<std::uint32_t>;

// Refers to one member of a fault, which must outlive it.
struct Field {
    // A set of nodes is its mask, a time its nanoseconds, and a word its place in `words`. A
    // network is its number plus 1, and all networks are 0.
    using Value = NodeMask;
    enum class Type : std::uint8_t { kNodes, kNetwork, kFlag, kCount, kTime, kWord };

    Field(std::string_view name, NodeMask& nodes);
    Field(std::string_view name, Network& network);
    Field(std::string_view name, bool& flag);
    Field(std::string_view name, std::uint32_t& count, std::uint32_t from = 0,
          std::uint32_t to = std::numeric_limits<std::uint32_t>::max());
    Field(std::string_view name, Duration& time, Duration from = {});
    // `names` are those of the values from 0 on, separated by ", ".
    template <typename Enum>
    requires std::is_enum_v<Enum> Field(std::string_view name, Enum& value, std::string_view names)
        : key(name), type(Type::kWord), get(getter(value)), set(setter(value)), words(names) {}

    // For kWord.
    [[nodiscard]] std::vector<std::string_view> choices() const;
    // The value in TOML.
    [[nodiscard]] std::string toml() const;

    std::string_view key;
    Type type{};
    std::function<Value()> get;
    std::function<void(Value)> set;
    Value least = 0;  // a file must give the field if this is not 0
    Value most = 0;   // of kCount
    std::string_view words;

  private:
    template <typename Number>
    static std::function<Value()> getter(const Number& number) {
        return [&number] { return static_cast<Value>(number); };
    }
    template <typename Number>
    static std::function<void(Value)> setter(Number& number) {
        return [&number](Value value) { number = static_cast<Number>(value); };
    }
};

using Fields = std::vector<Field>;

// The ways from each node of `from` to each of `to`.
struct Paths {
    NodeMask from = 0;
    NodeMask to = 0;
    Network network{};

    // Its own fields, and then `more`.
    [[nodiscard]] Fields fields(const Fields& more = {});
};

// What a kind draws its fields with. The elements of a braced list are drawn in their order.
struct FaultDraws {
    Draws& draws;
    const Options& options;
    std::uint32_t disk_fates = 1;  // how many of DiskFate's values, in order, a crash may have

    [[nodiscard]] NodeMask one_node();
    // Mostly one node.
    [[nodiscard]] NodeMask some_nodes();
    [[nodiscard]] NodeMask group();
    [[nodiscard]] Paths paths();
    template <typename... More>
    [[nodiscard]] std::uint32_t one_of(More... numbers) {
        return draws.pick(std::array{static_cast<std::uint32_t>(numbers)...});
    }
};

// Exactly, as parse_duration() reads it: "6.0347s", "30ms".
[[nodiscard]] std::string time_text(Duration time);
// "[1, 3]".
[[nodiscard]] std::string nodes_array(NodeMask nodes);

}  // namespace sim::fault
