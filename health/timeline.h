// Timeline: looks up events by observer, kind and time.
#pragma once

#include <limits>
#include <vector>

#include "health/journal.h"

namespace health {

// Both ends are included.
struct Period {
    Millis from = 0;
    Millis to = std::numeric_limits<Millis>::max();
};

// kNoNode matches every node.
struct Query {
    NodeId node = kNoNode;
    NodeId peer = kNoNode;
    Period period{};
};

// A further condition for a query: that a field has this value.
template <typename K, typename Enum>
[[nodiscard]] auto having(Word<Enum> K::*field, Enum value) {
    return [field, value](const K& event) { return event.*field == value; };
}

class Timeline {
  public:
    // `records` must outlive the timeline and all pointers that it returns.
    explicit Timeline(const Records& records) : records_(&records) {}

    [[nodiscard]] NodeId self() const { return records_->self; }
    [[nodiscard]] const std::vector<Event>& events() const { return records_->events; }

    // An event with a duration (Paused, Disk) matches if it overlaps the period.
    template <EventKind K, typename... Condition>
    [[nodiscard]] std::vector<const Stamped<K>*> all(const Query& query,
                                                     const Condition&... holds) const {
        std::vector<const Stamped<K>*> found;
        for (const Event& each : events()) {
            const Stamped<K>* event = each.as<K>();
            if (event != nullptr && matches(query, *event) && (holds(*event) && ...)) {
                found.push_back(event);
            }
        }
        return found;
    }
    // Null if there is none.
    template <EventKind K, typename... Condition>
    [[nodiscard]] const Stamped<K>* first(const Query& query, const Condition&... holds) const {
        const auto found = all<K>(query, holds...);
        return found.empty() ? nullptr : found.front();
    }
    template <EventKind K, typename... Condition>
    [[nodiscard]] const Stamped<K>* last(const Query& query, const Condition&... holds) const {
        const auto found = all<K>(query, holds...);
        return found.empty() ? nullptr : found.back();
    }

    // The last membership with an id below `before` in which `peer` left.
    [[nodiscard]] const Stamped<Membership>* departure(NodeId peer, std::int64_t before) const;
    // The first membership, from `change` on, in which `peer` joined.
    [[nodiscard]] const Stamped<Membership>* arrival(NodeId peer,
                                                     const Stamped<Membership>& change) const;

  private:
    template <typename K>
    static bool matches(const Query& query, const Stamped<K>& event) {
        Millis began = event.time;
        if constexpr (requires { event.duration; }) {
            began -= event.duration.value_or(0);
        }
        return (query.node == kNoNode || event.node == query.node) &&
               (query.peer == kNoNode || peer_of(event) == query.peer) &&
               event.time >= query.period.from && began <= query.period.to;
    }

    const Records* records_;
};

}  // namespace health
