// Event: one observation of one node, of any kind, and its encoding as a line of text.
//
// The same lines are stored in the records file, sent to other members and read by pvecm.
// docs/reference/wire-format.md describes the format.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "health/event_kinds.h"

namespace health {

struct Stamp {
    NodeId node = kNoNode;  // the observer
    std::int64_t id = 0;    // grows with each event of the observer
    Millis time = 0;        // on the clock of the node that holds the record
};

// An event whose kind is known.
template <typename K>
struct Stamped : Stamp, K {};

template <typename... Ks>
struct KindList {
    using Variant = std::variant<Stamped<Ks>...>;
    static constexpr std::size_t kCount = sizeof...(Ks);

    // kCount if K is not in the list.
    template <typename K>
    static constexpr std::size_t index() {
        constexpr std::array kSame{std::is_same_v<K, Ks>...};
        return static_cast<std::size_t>(std::ranges::find(kSame, true) - kSame.begin());
    }
    static std::array<Variant, kCount> one_of_each() { return {Stamped<Ks>{}...}; }
};

using EventKinds = KindList<Started, Stopped, Membership, Quorum, Lost, Paused, Disk, Interface,
                            Path, Relay, Withdrawn, ContactLost, Key, DuplicateId, StaleConfig,
                            Firewall, Killed, Margin, Offload, Invariant, Peer>;

template <typename K>
concept EventKind = (EventKinds::index<K>() != EventKinds::kCount);

// The kind of an event, as a value.
enum class Kind : std::uint8_t {};

template <EventKind... Ks>
[[nodiscard]] bool is(Kind kind) {
    return ((static_cast<std::size_t>(kind) == EventKinds::index<Ks>()) || ...);
}

// kNoNode for a kind that has none.
template <typename K>
[[nodiscard]] NodeId peer_of(const Stamped<K>& event) {
    if constexpr (requires { event.peer; }) {
        return event.peer;
    }
    return kNoNode;
}

struct Event {
    EventKinds::Variant typed;

    Event() = default;
    template <EventKind K>
    Event(Stamped<K> event) : typed(std::in_place_type<Stamped<K>>, std::move(event)) {}
    template <EventKind K>
    Event(K fields, const Stamp& at = {}) : Event(Stamped<K>{at, std::move(fields)}) {}

    // Null if it is of another kind.
    template <EventKind K>
    [[nodiscard]] const Stamped<K>* as() const {
        return std::get_if<Stamped<K>>(&typed);
    }
    template <EventKind... Ks>
    [[nodiscard]] bool is() const {
        return health::is<Ks...>(kind());
    }
    [[nodiscard]] Kind kind() const { return static_cast<Kind>(typed.index()); }

    [[nodiscard]] const Stamp& stamp() const;
    [[nodiscard]] Stamp& stamp();
    // Both are empty for a kind that has none.
    [[nodiscard]] NodeId peer() const;
    [[nodiscard]] Number network() const;

    // Whether both have the same line.
    bool operator==(const Event& other) const;
};

[[nodiscard]] std::string_view to_string(Kind kind);

// One line with its line end. Characters that a word may not contain become '_'.
[[nodiscard]] std::string encode(Event event);
[[nodiscard]] std::string encode(const std::vector<Event>& events);
// Skips lines that are malformed, unfinished or of an unknown kind, and ignores unknown fields.
[[nodiscard]] std::vector<Event> decode(std::string_view lines);

// Frames from the peer arrive.
[[nodiscard]] bool hears(const Contact& contact);
// The same, but the peer has stopped receiving the observer's frames.
[[nodiscard]] bool one_way(const Contact& contact);
[[nodiscard]] Relay relay_of(const Contact& contact);

[[nodiscard]] bool contains(const Nodes& nodes, NodeId node);
void insert(Nodes& nodes, NodeId node);

}  // namespace health
