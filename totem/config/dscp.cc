#include "totem/config/dscp.h"

#include "totem/core/parse_number.h"

namespace totem::config {

namespace {

std::optional<std::uint8_t> number_in(std::string_view text, int base, unsigned least,
                                      unsigned most) {
    const auto value = totem::parse_number<unsigned>(text, base);
    if (!value || *value < least || *value > most) {
        return std::nullopt;
    }
    return static_cast<std::uint8_t>(*value);
}

}  // namespace

std::optional<std::uint8_t> parse_dscp(std::string_view text) {
    constexpr std::uint8_t kExpeditedForwarding = 46;
    constexpr unsigned kMax = 63;
    if (text == "ef") {
        return kExpeditedForwarding;
    }
    if (text.starts_with("cs") && text.size() == 3) {
        const auto precedence = number_in(text.substr(2), 10, 0, 7);
        return precedence ? std::optional<std::uint8_t>(*precedence * 8) : std::nullopt;
    }
    if (text.starts_with("af") && text.size() == 4) {
        const auto group = number_in(text.substr(2, 1), 10, 1, 4);
        const auto drop = number_in(text.substr(3), 10, 1, 3);
        return group && drop ? std::optional<std::uint8_t>(*group * 8 + *drop * 2) : std::nullopt;
    }
    if (text.starts_with("0x") || text.starts_with("0X")) {
        return number_in(text.substr(2), 16, 0, kMax);
    }
    return number_in(text, text.starts_with('0') ? 8 : 10, 0, kMax);
}

}  // namespace totem::config
