#include "totemctl/map_text.h"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "totem/core/text.h"

namespace totemctl {

namespace {

constexpr std::array<std::pair<cmap_value_types_t, std::string_view>, 12> kTypes{{
    {CMAP_VALUETYPE_INT8, "i8"},
    {CMAP_VALUETYPE_UINT8, "u8"},
    {CMAP_VALUETYPE_INT16, "i16"},
    {CMAP_VALUETYPE_UINT16, "u16"},
    {CMAP_VALUETYPE_INT32, "i32"},
    {CMAP_VALUETYPE_UINT32, "u32"},
    {CMAP_VALUETYPE_INT64, "i64"},
    {CMAP_VALUETYPE_UINT64, "u64"},
    {CMAP_VALUETYPE_FLOAT, "flt"},
    {CMAP_VALUETYPE_DOUBLE, "dbl"},
    {CMAP_VALUETYPE_STRING, "str"},
    {CMAP_VALUETYPE_BINARY, "bin"},
}};

std::string_view name_of(cmap_value_types_t type) {
    const auto* found = std::ranges::find(kTypes, type, &decltype(kTypes)::value_type::first);
    return found == kTypes.end() ? "unknown" : found->second;
}

// Calls `visit` with a zero of the type's number; false when the type is none of a number.
template <typename Visit>
bool with_number(cmap_value_types_t type, Visit visit) {
    switch (type) {
        case CMAP_VALUETYPE_INT8:
            visit(std::int8_t{});
            return true;
        case CMAP_VALUETYPE_UINT8:
            visit(std::uint8_t{});
            return true;
        case CMAP_VALUETYPE_INT16:
            visit(std::int16_t{});
            return true;
        case CMAP_VALUETYPE_UINT16:
            visit(std::uint16_t{});
            return true;
        case CMAP_VALUETYPE_INT32:
            visit(std::int32_t{});
            return true;
        case CMAP_VALUETYPE_UINT32:
            visit(std::uint32_t{});
            return true;
        case CMAP_VALUETYPE_INT64:
            visit(std::int64_t{});
            return true;
        case CMAP_VALUETYPE_UINT64:
            visit(std::uint64_t{});
            return true;
        case CMAP_VALUETYPE_FLOAT:
            visit(float{});
            return true;
        case CMAP_VALUETYPE_DOUBLE:
            visit(double{});
            return true;
        case CMAP_VALUETYPE_STRING:
        case CMAP_VALUETYPE_BINARY:
            break;
    }
    return false;
}

template <typename Number>
Number number_in(const MapValue& value) {
    Number number{};
    std::memcpy(&number, value.bytes.data(), std::min(sizeof number, value.bytes.size()));
    return number;
}

template <typename Number>
MapValue value_of(cmap_value_types_t type, Number number) {
    const auto bytes = std::as_bytes(std::span(&number, 1));
    return {type, {bytes.begin(), bytes.end()}};
}

// As the C library reads it; `end` is where it stopped.
template <typename Number>
auto read_number(const char* text, char** end) {
    constexpr int kDecimal = 10;
    if constexpr (std::same_as<Number, float>) {
        return std::strtof(text, end);
    } else if constexpr (std::same_as<Number, double>) {
        return std::strtod(text, end);
    } else if constexpr (std::signed_integral<Number>) {
        return std::strtoll(text, end, kDecimal);
    } else {
        return std::strtoull(text, end, kDecimal);
    }
}

}  // namespace

std::string escaped(std::string_view bytes) {
    std::string text;
    for (const char byte : bytes) {
        if (byte == '\\') {
            text += "\\\\";
        } else if (byte >= ' ' && byte < '\x7f') {
            text += byte;
        } else {
            text += totem::text("\\x{:02X}", static_cast<unsigned>(byte));
        }
    }
    return text;
}

std::string entry_text(const std::string& key, const MapValue& value, const Display& display) {
    const std::string head = display.quiet ? "" : key + " (";
    if (value.type == CMAP_VALUETYPE_BINARY) {  // which is never quite quiet
        return head + "bin)" + (display.binary ? " = " + escaped(content(value)) : "");
    }
    std::string text;
    if (!with_number(value.type, [&](auto number) {
            text = std::to_string(number_in<decltype(number)>(value));
        })) {
        text = content(value);
    }
    return display.quiet ? text : head + std::string{name_of(value.type)} + ") = " + text;
}

nlohmann::ordered_json value_json(const MapValue& value) {
    nlohmann::ordered_json json{{"type", name_of(value.type)}, {"value", nullptr}};
    if (with_number(value.type,
                    [&](auto number) { json["value"] = number_in<decltype(number)>(value); })) {
        return json;
    }
    std::string text = value.type == CMAP_VALUETYPE_STRING ? content(value) : "";
    if (value.type == CMAP_VALUETYPE_BINARY) {
        for (const std::byte byte : value.bytes) {
            text += totem::text("{:02x}", std::to_integer<unsigned>(byte));
        }
    }
    json["value"] = text;
    return json;
}

std::optional<cmap_value_types_t> type_named(std::string_view name) {
    const auto* found = std::ranges::find(kTypes, name, &decltype(kTypes)::value_type::second);
    return found == kTypes.end() ? std::nullopt : std::optional{found->first};
}

totem::Result<MapValue, ValueError> read_value(cmap_value_types_t type, const std::string& text) {
    const std::string name{name_of(type)};
    MapValue value{type, {}};
    std::string complaint;
    const auto read = [&]<typename Number>(Number /*zero*/) {
        char* end = nullptr;
        const auto number = read_number<Number>(text.c_str(), &end);
        bool fits = true;
        if constexpr (std::integral<Number>) {
            fits = std::in_range<Number>(number);
        }
        if (end == text.c_str()) {
            complaint = text + " is not valid " + name + " type value";
        } else if (!fits) {
            complaint = text + " is not valid " + name + " integer";
        } else {
            value = value_of(type, static_cast<Number>(number));
        }
    };
    if (!with_number(type, read)) {
        const auto bytes = std::as_bytes(std::span(text.c_str(), text.size() + 1));
        value.bytes.assign(bytes.begin(), bytes.end());
    }
    return complaint.empty() ? totem::Result<MapValue, ValueError>{std::move(value)}
                             : std::unexpected{ValueError{complaint}};
}

}  // namespace totemctl
