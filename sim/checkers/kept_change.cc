#include "sim/checkers/kept_change.h"

#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <utility>

namespace sim {

namespace {

// The first `head` bytes are given. Each further one is `step` more than the one before it.
struct ByteRule {
    static constexpr std::uint32_t kModulus = 251;  // as in FileCallers::data()

    std::uint32_t size = 0;
    std::uint32_t head = 0;
    std::uint32_t step = 0;

    [[nodiscard]] std::byte after(std::byte before) const {
        return static_cast<std::byte>((std::to_integer<std::uint32_t>(before) + step) % kModulus);
    }
};

ByteRule rule_of(cfs::Bytes bytes) {
    const auto size = static_cast<std::uint32_t>(bytes.size());
    ByteRule rule{size, size, size > 1 && bytes[size - 1] != bytes[size - 2] ? 1U : 0U};
    while (rule.head > 1 && bytes[rule.head - 1] == rule.after(bytes[rule.head - 2])) {
        --rule.head;
    }
    return rule;
}

template <typename Kind, typename Visit>
void visit_views(Kind& change, const Visit& visit) {
    if constexpr (requires { change.name; }) {
        visit(change.name);
    }
    if constexpr (requires { change.new_name; }) {
        visit(change.new_name);
    }
    if constexpr (requires { change.data; }) {
        visit(change.data);
    }
    if constexpr (requires { change.ranges; }) {
        for (cfs::Range& range : change.ranges) {
            visit(range.data);
        }
    }
}

void point_at(std::string_view& view, const std::string& text) { view = text; }
void point_at(cfs::Bytes& view, const std::string& text) { view = std::as_bytes(std::span(text)); }

void append_bytes(std::string& text, cfs::Bytes bytes) {
    for (const std::byte each : bytes) {
        text.push_back(static_cast<char>(each));
    }
}

// Takes the next view's bytes off `packed`.
std::string unpack_view(std::string_view& packed) {
    ByteRule rule;
    std::memcpy(static_cast<void*>(&rule), packed.data(), sizeof(rule));
    std::string text(packed.substr(sizeof(rule), rule.head));
    packed.remove_prefix(sizeof(rule) + rule.head);
    text.resize(rule.size);
    const auto bytes = std::as_writable_bytes(std::span(text));
    for (std::size_t at = rule.head; at < bytes.size(); ++at) {
        bytes[at] = rule.after(bytes[at - 1]);
    }
    return text;
}

}  // namespace

KeptChange::KeptChange(cfs::Change change) : bare_(std::move(change)) {
    const auto pack = [this](auto& view) {
        const cfs::Bytes bytes = std::as_bytes(std::span(view));
        const ByteRule rule = rule_of(bytes);
        append_bytes(packed_, std::as_bytes(std::span(&rule, 1)));
        append_bytes(packed_, bytes.first(rule.head));
        view = {};
    };
    std::visit([&](auto& kind) { visit_views(kind, pack); }, bare_);
}

cfs::Change KeptChange::unpack(Room& room) const {
    cfs::Change change = bare_;
    std::string_view rest = packed_;
    const auto fill = [&](auto& view) { point_at(view, room.emplace_back(unpack_view(rest))); };
    std::visit([&](auto& kind) { visit_views(kind, fill); }, change);
    return change;
}

}  // namespace sim
