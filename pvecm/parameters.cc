#include "pvecm/parameters.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "totem/config/address.h"
#include "totem/core/check.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

bool is_letter_or_digit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// Labels as node names, with dots between them.
bool is_host_name(std::string_view text) {
    while (true) {
        const auto dot = text.find('.');
        if (!is_node_name(text.substr(0, dot))) {
            return false;
        }
        if (dot == std::string_view::npos) {
            return true;
        }
        text.remove_prefix(dot + 1);
    }
}

bool is_address(std::string_view text) {
    return totem::config::IpAddress::parse(text) || is_host_name(text);
}

bool has_word(std::string_view words, std::string_view word) {
    for (;;) {
        const auto bar = words.find('|');
        if (words.substr(0, bar) == word) {
            return true;
        }
        if (bar == std::string_view::npos) {
            return false;
        }
        words.remove_prefix(bar + 1);
    }
}

constexpr std::string_view kYes = "1|yes|on|true";
constexpr std::string_view kNo = "0|no|off|false";

std::string not_of_type(std::string_view type, const std::string& value) {
    return "type check ('" + std::string{type} + "') failed - got '" + value + '\'';
}

std::string not_like(std::string_view what) {
    return "invalid format - value does not look like a valid " + std::string{what};
}

totem::Result<void> check_integer(const Parameter& parameter, const std::string& value) {
    const bool negative = value.starts_with('-');
    const std::string digits = value.substr(negative ? 1 : 0);
    if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos) {
        return std::unexpected{not_of_type("integer", value)};
    }
    const auto number = totem::parse_number<std::int64_t>(value);  // absent if it does not fit
    if (number ? *number < parameter.minimum : negative) {
        return std::unexpected{
            totem::text("value must have a minimum value of {}", parameter.minimum)};
    }
    if (!number || *number > parameter.maximum) {
        return std::unexpected{
            totem::text("value must have a maximum value of {}", parameter.maximum)};
    }
    return {};
}

totem::Result<void> check_cluster_name(const std::string& value) {
    constexpr std::size_t kClusterNameMax = 15;
    if (!is_node_name(value)) {
        return std::unexpected{not_like("node name")};
    }
    return value.size() <= kClusterNameMax
               ? totem::Result<void>{}
               : std::unexpected{"value may only be 15 characters long"};
}

totem::Result<void> check(const Parameter& parameter, const std::string& value) {
    switch (parameter.format) {
        case Format::kText:
            return value.empty() ? std::unexpected{"value must not be empty"}
                                 : totem::Result<void>{};
        case Format::kInteger:
            return check_integer(parameter, value);
        case Format::kFlag:
            return has_word(kYes, value) || has_word(kNo, value)
                       ? totem::Result<void>{}
                       : std::unexpected{not_of_type("boolean", value)};
        case Format::kNodeName:
            return is_node_name(value) ? totem::Result<void>{}
                                       : std::unexpected{not_like("node name")};
        case Format::kClusterName:
            return check_cluster_name(value);
        case Format::kAddress:
            return is_address(value) ? totem::Result<void>{} : std::unexpected{not_like("address")};
        case Format::kLink:
            return parse_link(value).address.empty()
                       ? std::unexpected{not_like("link") + ": ADDRESS[,priority=0..255]"}
                       : totem::Result<void>{};
        case Format::kWord:
            break;
    }
    std::string words{parameter.words};
    std::replace(words.begin(), words.end(), '|', ' ');
    return has_word(parameter.words, value)
               ? totem::Result<void>{}
               : std::unexpected{"value '" + value + "' is none of: " + words};
}

// Options apart from arguments, before any value is looked at.
class Splitter {
  public:
    explicit Splitter(const Parameters& parameters) : parameters_(parameters) {
        std::transform(parameters.options.begin(), parameters.options.end(),
                       std::back_inserter(names_), [](const auto& option) { return option.name; });
    }

    void take(std::span<const std::string> words) {
        while (!words.empty()) {
            const std::string& word = words.front();
            words = words.subspan(1);
            if (word == "--") {
                arguments.insert(arguments.end(), words.begin(), words.end());
                return;
            }
            if (word.size() < 2 || word.front() != '-') {
                arguments.push_back(word);
            } else {
                words = option(std::string_view{word}.substr(word[1] == '-' ? 2 : 1), words);
            }
        }
    }

    std::string complaints;
    std::vector<std::string> arguments;
    Values values;

  private:
    // The words that are left behind the option and its value.
    std::span<const std::string> option(std::string_view word, std::span<const std::string> left) {
        const auto equals = word.find('=');
        const auto* known = find(word.substr(0, equals));
        if (known == nullptr) {
            return left;
        }
        // Elsewhere the last value wins. Here it would answer for one node of two.
        if (known->name == "without" && values.find(known->name) != nullptr) {
            complaints += "Option without may be given only once\n";
        }
        if (equals != std::string_view::npos) {
            values.set(known->name, std::string{word.substr(equals + 1)});
            return left;
        }
        if (known->format == Format::kFlag) {
            const bool valued =
                !left.empty() && (has_word(kYes, left.front()) || has_word(kNo, left.front()));
            values.set(known->name, valued ? left.front() : "1");
            return left.subspan(valued ? 1 : 0);
        }
        if (left.empty()) {
            complaints += "Option " + std::string{known->name} + " requires an argument\n";
            return left;
        }
        values.set(known->name, left.front());
        return left.subspan(1);
    }

    const Parameter* find(std::string_view word) {
        auto found = candidates(word, names_);
        if (found.size() > 1) {
            std::erase(found,
                       "token-coefficient");  // scripts abbreviate the older -transport to -t
        }
        if (found.size() == 1) {
            return &*std::find_if(parameters_.options.begin(), parameters_.options.end(),
                                  [&](const auto& one) { return one.name == found.front(); });
        }
        if (found.empty()) {
            complaints += "Unknown option: " + std::string{word} + '\n';
            return nullptr;
        }
        complaints +=
            "Option " + std::string{word} + " is ambiguous (" + totem::joined(found) + ")\n";
        return nullptr;
    }

    const Parameters& parameters_;
    std::vector<std::string_view> names_;
};

void check_into(const Parameter& parameter, const Values& values, std::string& wrong) {
    const auto* value = values.find(parameter.name);
    if (const auto fit = value == nullptr ? totem::Result<void>{} : check(parameter, *value);
        !fit) {
        wrong += std::string{parameter.name} + ": " + fit.error() + '\n';
    }
}

// Adds `words`, the values of a repeated argument, to Values::rest().
void repeat_into(const Parameter& parameter, std::span<const std::string> words, Values& values,
                 std::string& wrong) {
    for (const std::string& word : words) {
        // The first value is checked with the other arguments.
        if (const auto fit = values.rest().empty() ? totem::Result<void>{} : check(parameter, word);
            !fit) {
            wrong += std::string{parameter.name} + ": " + fit.error() + '\n';
        }
        values.add_rest(word);
    }
}

}  // namespace

const std::string* Values::find(std::string_view name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? nullptr : &found->second;
}

const std::string& Values::text(std::string_view name) const {
    const auto* found = find(name);
    TOTEM_CHECK(found != nullptr);
    return *found;
}

std::uint32_t Values::number(std::string_view name, std::uint32_t if_absent) const {
    const auto* found = find(name);
    return found != nullptr ? totem::leading_number<std::uint32_t>(*found).value_or(if_absent)
                            : if_absent;
}

bool Values::flag(std::string_view name) const {
    const auto* found = find(name);
    return found != nullptr && has_word(kYes, *found);
}

bool is_node_name(std::string_view text) {
    return !text.empty() && is_letter_or_digit(text.front()) && is_letter_or_digit(text.back()) &&
           std::all_of(text.begin(), text.end(),
                       [](char c) { return is_letter_or_digit(c) || c == '-'; });
}

LinkOption parse_link(std::string_view text) {
    constexpr std::string_view kAddress = "address=";
    constexpr std::string_view kPriority = "priority=";
    LinkOption link;
    if (const auto comma = text.find(','); comma != std::string_view::npos) {
        std::string_view priority = text.substr(comma + 1);
        text = text.substr(0, comma);
        if (text.starts_with(kPriority)) {
            std::swap(text, priority);
        }
        if (!priority.starts_with(kPriority)) {
            return {};
        }
        link.priority = totem::parse_number<std::uint8_t>(priority.substr(kPriority.size()));
        if (!link.priority) {
            return {};
        }
    }
    text.remove_prefix(text.starts_with(kAddress) ? kAddress.size() : 0);
    link.address = text;
    return is_address(text) ? link : LinkOption{};
}

std::vector<std::string_view> candidates(std::string_view word,
                                         std::span<const std::string_view> names) {
    if (std::find(names.begin(), names.end(), word) != names.end()) {
        return {word};
    }
    std::vector<std::string_view> found;
    std::copy_if(names.begin(), names.end(), std::back_inserter(found),
                 [&](const auto name) { return !word.empty() && name.starts_with(word); });
    return found;
}

totem::Result<Values, ParameterError> read_words(const Parameters& parameters,
                                                 std::span<const std::string> words) {
    Splitter split{parameters};
    split.take(words);
    if (!split.complaints.empty()) {
        return std::unexpected{ParameterError{split.complaints + "400 unable to parse option\n"}};
    }
    const auto needed = parameters.arguments.size();
    if (split.arguments.size() < needed) {
        return std::unexpected{ParameterError{"400 not enough arguments\n"}};
    }
    if (split.arguments.size() > needed && parameters.rest.empty() && !parameters.last_repeats) {
        return std::unexpected{ParameterError{"400 too many arguments\n"}};
    }
    for (std::size_t i = 0; i < split.arguments.size(); ++i) {
        if (i < needed) {
            split.values.set(parameters.arguments[i].name, split.arguments[i]);
        } else if (!parameters.last_repeats) {
            split.values.add_rest(split.arguments[i]);
        }
    }
    std::string wrong;
    if (parameters.last_repeats) {
        repeat_into(parameters.arguments.back(), std::span{split.arguments}.subspan(needed - 1),
                    split.values, wrong);
    }
    for (const auto* list : {&parameters.arguments, &parameters.options}) {
        for (const Parameter& parameter : *list) {
            check_into(parameter, split.values, wrong);
        }
    }
    if (!wrong.empty()) {
        return std::unexpected{
            ParameterError{"400 Parameter verification failed.\n" + std::move(wrong)}};
    }
    return std::move(split.values);
}

}  // namespace pvecm
