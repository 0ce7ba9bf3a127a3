// Journal: the most recent events of this node and of the others, within a fixed size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "health/event.h"

namespace health {

// The name of the file in the state directory.
inline constexpr std::string_view kRecordsFile = "totemd_records";
// Keys of the statistics map. They are filled when a client lists exactly kKeyPrefix.
inline constexpr std::string_view kKeyPrefix = "stats.diagnosis.";
inline constexpr std::string_view kRecordsKey = "stats.diagnosis.records";  // as in the file
inline constexpr std::string_view kPresentKey = "stats.diagnosis.present";  // Recorder::present()
inline constexpr std::string_view kTimersKey = "stats.diagnosis.timers";    // a sentence

struct Records {
    NodeId self = kNoNode;
    std::vector<Event> events;  // those of one node in the order of their ids
};

// Empty if `text` does not start with the header of format 1.
[[nodiscard]] std::optional<Records> decode_records(std::string_view text);

class Journal {
  public:
    // For own events, and again for those of others, so that no peer can displace the own ones.
    static constexpr std::size_t kBytesMax = std::size_t{128} * 1024;

    struct Entry {
        Kind kind{};
        NodeId node = kNoNode;
        NodeId peer = kNoNode;
        std::int64_t id = 0;
        std::string line;
    };

    explicit Journal(NodeId self) : self_(self) {}

    // Relates the monotonic clock to the wall clock. Call it before record().
    void set_clock(Instant now, Millis wall);
    [[nodiscard]] Instant now() const { return now_; }
    [[nodiscard]] Millis wall(Instant at) const;

    // Adds an own event, and gives it its node, id and time.
    void record(Event event);
    // Adds an event of an earlier run or of another node, unless it is here already.
    void add(const Event& event);

    [[nodiscard]] NodeId self() const { return self_; }
    [[nodiscard]] const std::deque<Entry>& own() const { return own_.entries; }
    // Grows with each event.
    [[nodiscard]] std::uint64_t revision() const { return revision_; }
    // The content of the records file.
    [[nodiscard]] std::string text() const;

  private:
    struct Queue {
        std::deque<Entry> entries;
        std::size_t bytes = 0;
    };

    NodeId self_;
    Instant now_{};
    Millis wall_ = 0;
    Queue own_;
    Queue others_;
    std::string displaced_start_;  // is kept, since it tells the next run how this one ended
    std::set<std::pair<NodeId, std::int64_t>> held_;  // node and id of each entry
    std::uint64_t revision_ = 0;
};

[[nodiscard]] Millis to_millis(Duration duration);

}  // namespace health
