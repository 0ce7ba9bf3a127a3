#include "sim/model/fault_fields.h"

#include <algorithm>
#include <utility>

#include "sim/model/draw_group.h"
#include "totem/core/text.h"

namespace sim::fault {

Field::Field(std::string_view name, NodeMask& nodes)
    : key(name), type(Type::kNodes), get(getter(nodes)), set(setter(nodes)) {}

Field::Field(std::string_view name, bool& flag)
    : key(name), type(Type::kFlag), get(getter(flag)), set(setter(flag)) {}

Field::Field(std::string_view name, std::uint32_t& count, std::uint32_t from, std::uint32_t to)
    : key(name),
      type(Type::kCount),
      get(getter(count)),
      set(setter(count)),
      least(from),
      most(to) {}

Field::Field(std::string_view name, Network& network)
    : key(name),
      type(Type::kNetwork),
      get([&network] { return network ? Value{*network} + 1 : 0; }),
      set([&network](Value value) {
          network = value == 0 ? Network{} : static_cast<std::uint32_t>(value - 1);
      }) {}

Field::Field(std::string_view name, Duration& time, Duration from)
    : key(name),
      type(Type::kTime),
      get([&time] { return static_cast<Value>(time.count()); }),
      set([&time](Value value) { time = Duration{static_cast<Duration::rep>(value)}; }),
      least(static_cast<Value>(from.count())) {}

std::vector<std::string_view> Field::choices() const {
    std::vector<std::string_view> all;
    for (std::size_t at = 0; at < words.size(); at += all.back().size() + 2) {
        all.push_back(words.substr(at, words.find(',', at) - at));
    }
    return all;
}

std::string Field::toml() const {
    const auto number = static_cast<std::int64_t>(get());
    switch (type) {
        case Type::kNodes:
            return nodes_array(get());
        case Type::kNetwork:
            return std::to_string(number - 1);
        case Type::kFlag:
            return number != 0 ? "true" : "false";
        case Type::kTime:
            return '"' + time_text(Duration{number}) + '"';
        case Type::kWord:
            return '"' + std::string(choices().at(static_cast<std::size_t>(number))) + '"';
        case Type::kCount:
            break;
    }
    return std::to_string(number);
}

Fields Paths::fields(const Fields& more) {
    Fields all{{"from", from}, {"to", to}, {"network", network}};
    all.insert(all.end(), more.begin(), more.end());
    return all;
}

NodeMask FaultDraws::one_node() { return mask_of(draws.below(options.nodes)); }

NodeMask FaultDraws::some_nodes() {
    const NodeMask one = one_node();
    return draws.chance(150) ? group() : one;
}

NodeMask FaultDraws::group() { return draw_group(draws, options.nodes); }

Paths FaultDraws::paths() {
    const NodeMask everybody = all_nodes(options.nodes);
    return draws.chance(400) ? Paths{everybody, everybody} : Paths{group(), group()};
}

std::string time_text(Duration time) {
    const std::int64_t ns = time.count();
    const auto in = [ns](std::int64_t unit, const char* name) {
        std::string fraction = std::to_string(unit + ns % unit).replace(0, 1, 1, '.');
        fraction.erase(fraction.find_last_not_of(".0") + 1);
        return totem::text("{}{}{}", ns / unit, fraction, name);
    };
    if (ns == 0 || ns >= 1'000'000'000) {
        return in(1'000'000'000, "s");
    }
    return ns >= 1'000'000 ? in(1'000'000, "ms") : in(1000, "us");
}

std::string nodes_array(NodeMask nodes) {
    std::string out(1, '[');
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((nodes & mask_of(node)) != 0) {
            out.append(out.size() == 1 ? "" : ", ").append(std::to_string(node + 1));
        }
    }
    return out + ']';
}

}  // namespace sim::fault
