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
    Kind kind{};
    NodeId node = kNoNode;
    NodeId peer = kNoNode;
    Period period{};
    std::string_view what{};  // empty: any
};

class Timeline {
  public:
    // `records` must outlive the timeline and all pointers that it returns.
    explicit Timeline(const Records& records) : records_(&records) {}

    [[nodiscard]] NodeId self() const { return records_->self; }
    [[nodiscard]] const std::vector<Event>& events() const { return records_->events; }

    // An event with a duration of its own (kPaused, kDisk) matches if it overlaps the period.
    [[nodiscard]] std::vector<const Event*> all(const Query& query) const;
    // Null if there is none.
    [[nodiscard]] const Event* first(const Query& query) const;
    [[nodiscard]] const Event* last(const Query& query) const;

    // The last membership with an id below `before` in which `peer` left.
    [[nodiscard]] const Event* departure(NodeId peer, std::int64_t before) const;
    // The first membership, from `change` on, in which `peer` joined.
    [[nodiscard]] const Event* arrival(NodeId peer, const Event& change) const;

  private:
    const Records* records_;
};

}  // namespace health
