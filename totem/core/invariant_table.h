// Lets a core state its invariants as a table, and keep the first one that breaks.
//
// The daemons evaluate these tables too. They report a broken invariant and go on, whereas
// TOTEM_CHECK aborts. So a row must be cheap, and only a bug may break it.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace totem {

struct Invariant {
    bool holds = true;
    std::string_view otherwise;  // what is wrong if it does not hold
};

[[nodiscard]] inline std::optional<std::string_view> first_broken(
    std::initializer_list<Invariant> invariants) {
    for (const Invariant& each : invariants) {
        if (!each.holds) {
            return each.otherwise;
        }
    }
    return std::nullopt;
}

// The first invariant that broke, with the state at that moment. Later ones mostly follow from it.
class BrokenInvariant {
  public:
    struct Value {
        std::string_view name;
        std::uint64_t number = 0;
    };

    [[nodiscard]] bool exists() const noexcept { return !text_.empty(); }
    // As "what is wrong (name=1 name=2)".
    [[nodiscard]] std::optional<std::string_view> text() const noexcept {
        return exists() ? std::optional<std::string_view>(text_) : std::nullopt;
    }

    void record(std::string_view wrong, std::initializer_list<Value> state) {
        if (exists()) {
            return;
        }
        text_ = wrong;
        std::string_view separator = " (";
        for (const Value& value : state) {
            text_.append(separator).append(value.name).append("=");
            text_.append(std::to_string(value.number));
            separator = " ";
        }
        text_ += ')';
    }

  private:
    std::string text_;
};

}  // namespace totem
