#include "sim/model/schedule.h"

#include <algorithm>
#include <utility>

#include "sim/model/moments.h"

namespace sim {

namespace {

using fault::Field;

template <std::size_t... Place>
std::vector<FaultKind> one_of_each(std::index_sequence<Place...> /*places*/) {
    return {FaultKind(std::in_place_index<Place>)...};
}

// "all networks" has no value in a file.
bool given(const Field& field) { return field.type != Field::Type::kNetwork || field.get() != 0; }

// `place` is what stands between the braces of a sentence.
std::string fill(std::string_view place, const fault::Fields& fields) {
    const std::size_t mark = place.find('?');
    const auto field = std::ranges::find(fields, place.substr(0, mark), &Field::key);
    TOTEM_CHECK(field != fields.end());
    if (mark != std::string_view::npos) {
        return std::string(field->get() != 0 ? place.substr(mark + 1) : "");
    }
    std::string text = field->toml();
    std::erase(text, '"');
    return text;
}

// Those of its kind, and then those of its triggers.
fault::Fields all_fields(Fault& fault) {
    fault::Fields fields = fault.fields();
    for (std::size_t place = 0; place < fault.triggers.size(); ++place) {
        std::ranges::copy(fault.triggers[place].fields(place), std::back_inserter(fields));
    }
    return fields;
}

}  // namespace

fault::Fields Trigger::fields(std::size_t place) {
    const bool first = place == 0;
    return {{first ? "on" : "then", moment, kMomentNames},
            {first ? "on_nodes" : "then_nodes", nodes},
            {first ? "on_within" : "then_within", within},
            {first ? "on_delay" : "then_delay", delay}};
}

std::string_view Fault::name() const {
    return std::visit([](const auto& each) { return each.kName; }, kind);
}

fault::Fields Fault::fields() {
    return std::visit([](auto& each) { return each.fields(); }, kind);
}

NodeMask Fault::nodes() const {
    Fault copy = *this;
    const fault::Fields all = copy.fields();
    const auto first = std::ranges::find(all, Field::Type::kNodes, &Field::type);
    return first == all.end() ? 0 : first->get();
}

void Fault::set_nodes(NodeMask nodes) {
    const fault::Fields all = fields();
    if (const auto first = std::ranges::find(all, Field::Type::kNodes, &Field::type);
        first != all.end()) {
        first->set(nodes);
    }
}

bool operator==(const Fault& one, const Fault& other) { return describe(one) == describe(other); }

const std::vector<FaultKind>& fault_kinds() {
    static const std::vector<FaultKind> kKinds =
        one_of_each(std::make_index_sequence<std::variant_size_v<FaultKind>>{});
    return kKinds;
}

Schedule expand_flaps(const Schedule& schedule) {
    Schedule expanded;
    for (const Fault& fault : schedule) {
        const auto* const flap = fault.as<fault::Flap>();
        if (flap == nullptr || !fault.triggers.empty()) {
            expanded.push_back(fault);
            continue;
        }
        const Duration turn = flap->period;
        for (Duration past{}; turn > Duration{} && past < fault.lasts; past += 2 * turn) {
            expanded.push_back({fault.at + past, std::min(turn, fault.lasts - past),
                                fault::Cut{flap->paths, true}});
        }
    }
    return expanded;
}

std::string explain(const Fault& fault) {
    Fault copy = fault;
    const fault::Fields fields = all_fields(copy);
    constexpr std::array<const char*, Trigger::kPerFault + 1> kWhen{
        "", "{on_delay} after {on} on {on_nodes}, ",
        "after {on} on {on_nodes}, and {then_delay} after {then} on {then_nodes}, "};
    std::string out = kWhen.at(fault.triggers.size());
    out += std::visit([](const auto& each) { return each.kSentence; }, fault.kind);
    for (std::size_t open = out.find('{'); open != std::string::npos; open = out.find('{')) {
        const std::size_t length = out.find('}', open) - open;
        out.replace(open, length + 1, fill(out.substr(open + 1, length - 1), fields));
    }
    for (const Field& field : fields) {
        if (field.type == Field::Type::kNetwork && given(field)) {
            out += " on network " + field.toml();
        }
    }
    return out;
}

std::string describe(const Fault& fault) {
    std::string out = "kind = \"" + std::string(fault.name()) + "\"\nat = \"" +
                      fault::time_text(fault.at) + "\"\nfor = \"" + fault::time_text(fault.lasts) +
                      "\"\n";
    Fault copy = fault;
    for (const Field& field : all_fields(copy)) {
        if (given(field)) {
            out += std::string(field.key) + " = " + field.toml() + "\n";
        }
    }
    return out;
}

Fault simplified(Fault fault, const std::function<bool(const Fault&)>& suffices) {
    const auto attempt = [&](const Field& field, Field::Value value) {
        const Field::Value before = field.get();
        field.set(std::max(value, field.least));
        if (field.get() != before && !suffices(fault)) {
            field.set(before);
        }
    };
    for (std::size_t place = fault.triggers.size(); place-- > 0;) {
        Fault sooner = fault;
        sooner.triggers.erase(sooner.triggers.begin() + static_cast<std::ptrdiff_t>(place));
        fault = suffices(sooner) ? sooner : fault;
    }
    fault::Fields fields = all_fields(fault);
    fields.emplace_back("for", fault.lasts);
    for (const Field& field : fields) {
        if (field.type == Field::Type::kNodes) {
            for (std::uint32_t node = 0; node < kNodesMax; ++node) {
                attempt(field, field.get() & ~mask_of(node));
            }
        } else if (field.type != Field::Type::kNetwork && field.words != kMomentNames) {
            attempt(field, 0);
        }
        if (field.type == Field::Type::kCount || field.type == Field::Type::kTime) {
            attempt(field, field.get() / 2);
        }
    }
    return fault;
}

}  // namespace sim
