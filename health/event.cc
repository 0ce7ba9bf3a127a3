#include "health/event.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

namespace health {

namespace {

constexpr std::size_t kWordMax = 64;

// In the order of Kind.
constexpr auto kKindNames = std::to_array<std::string_view>(
    {"started", "stopped",      "membership",   "quorum",   "lost",      "paused",
     "disk",    "interface",    "path",         "relay",    "withdrawn", "contact_lost",
     "key",     "duplicate_id", "stale_config", "firewall", "killed",    "margin",
     "offload", "invariant",    "peer"});
static_assert(kKindNames.size() == static_cast<std::size_t>(Kind::kPeer) + 1);

// Calls `visit` with the name and the member of each optional field.
template <typename AnyEvent, typename Visit>
void for_each_field(AnyEvent& event, const Visit& visit) {
    visit("peer", event.peer);
    visit("via", event.via);
    visit("what", event.what);
    visit("text", event.text);
    visit("in", event.in);
    visit("out", event.out);
    visit("network", event.network);
    visit("duration", event.duration);
    visit("heard", event.heard);
    visit("echoed", event.echoed);
    visit("fresh", event.fresh);
    visit("count", event.count);
    visit("version", event.version);
    visit("newer", event.newer);
    visit("loss_in", event.loss_in);
    visit("loss_out", event.loss_out);
    visit("mtu_in", event.mtu_in);
    visit("mtu_out", event.mtu_out);
    visit("latency_us", event.latency_us);
    visit("members", event.members);
    visit("joined", event.joined);
    visit("left", event.left);
    visit("failed", event.failed);
}

bool fits_word(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == ':' || c == '-';
}

// An absent value is written as an empty string.
std::string written(NodeId node) { return node == kNoNode ? "" : std::to_string(raw(node)); }

std::string written(const Number& number) {
    return number ? std::to_string(std::clamp<std::int64_t>(*number, 0, kNumberMax)) : "";
}

std::string written(const std::string& text) {
    std::string word = text.substr(0, kWordMax);
    std::replace_if(
        word.begin(), word.end(), [](char c) { return !fits_word(c); }, '_');
    return word;
}

std::string written(const Nodes& nodes) {
    std::string list;
    for (const NodeId node : nodes) {
        list += list.empty() ? "" : ",";
        list += written(node);
    }
    return list;
}

// Removes the text up to the first `separator` from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, char separator) {
    const std::string_view first = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(rest.size(), first.size() + 1));
    return first;
}

bool parse_into(std::string_view text, std::int64_t& number) {
    const char* end = text.data() + text.size();
    const auto result = std::from_chars(text.data(), end, number);
    return result.ec == std::errc{} && result.ptr == end && number >= 0 && number <= kNumberMax;
}

bool parse_into(std::string_view text, Number& number) {
    return parse_into(text, number.emplace());
}

bool parse_into(std::string_view text, NodeId& node) {
    std::int64_t number = 0;
    const bool valid = parse_into(text, number) && number != 0 &&
                       number <= std::numeric_limits<std::uint32_t>::max();
    node = NodeId{static_cast<std::uint32_t>(number)};
    return valid;
}

bool parse_into(std::string_view text, std::string& word) {
    word = text;
    return text.size() <= kWordMax && std::ranges::all_of(text, fits_word);
}

bool parse_into(std::string_view text, Nodes& nodes) {
    while (!text.empty()) {
        NodeId node = kNoNode;
        if (!parse_into(take_until(text, ','), node) || nodes.size() == totem::kProcessorsMax) {
            return false;
        }
        insert(nodes, node);
    }
    return true;
}

std::optional<Event> decode_line(std::string_view line) {
    Event event;
    const auto* const kind = std::ranges::find(kKindNames, take_until(line, ' '));
    bool valid = kind != kKindNames.end() && parse_into(take_until(line, ' '), event.node) &&
                 parse_into(take_until(line, ' '), event.id) &&
                 parse_into(take_until(line, ' '), event.time);
    while (valid && !line.empty()) {
        std::string_view value = take_until(line, ' ');
        const std::string_view key = take_until(value, '=');
        for_each_field(event, [&](std::string_view name, auto& field) {
            valid = valid && (name != key || parse_into(value, field));
        });
    }
    event.kind = static_cast<Kind>(kind - kKindNames.begin());
    return valid ? std::optional(std::move(event)) : std::nullopt;
}

}  // namespace

std::string_view to_string(Kind kind) { return kKindNames[static_cast<std::size_t>(kind)]; }

std::string encode(const Event& event) {
    std::string line(to_string(event.kind));
    for (const std::string& word :
         {written(event.node), written(Number(event.id)), written(Number(event.time))}) {
        line.append(1, ' ').append(word);
    }
    for_each_field(event, [&line](std::string_view name, const auto& field) {
        if (const std::string value = written(field); !value.empty()) {
            line.append(1, ' ').append(name).append(1, '=').append(value);
        }
    });
    return line + '\n';
}

std::string encode(const std::vector<Event>& events) {
    std::string lines;
    for (const Event& event : events) {
        lines += encode(event);
    }
    return lines;
}

std::vector<Event> decode(std::string_view lines) {
    std::vector<Event> events;
    while (lines.find('\n') != std::string_view::npos) {
        if (auto event = decode_line(take_until(lines, '\n'))) {
            events.push_back(std::move(*event));
        }
    }
    return events;
}

bool hears(const Event& event) {
    return event.heard && event.fresh && *event.heard <= *event.fresh;
}

// Heavy loss in both directions starves the echoes too. The recorder marks that in `in`.
bool one_way(const Event& event) {
    return hears(event) && event.in != "lossy" && event.echoed &&
           *event.echoed > *event.heard + *event.fresh;
}

Event relay_of(const Event& peer) {
    const char* what = one_way(peer) ? "one_way" : "lossy";
    return {.kind = Kind::kRelay,
            .node = peer.node,
            .time = peer.time,
            .peer = peer.peer,
            .via = peer.via,
            .what = hears(peer) ? what : "cut"};
}

bool contains(const Nodes& nodes, NodeId node) { return std::ranges::binary_search(nodes, node); }

void insert(Nodes& nodes, NodeId node) {
    const auto place = std::ranges::lower_bound(nodes, node);
    if (place == nodes.end() || *place != node) {
        nodes.insert(place, node);
    }
}

}  // namespace health
