#include "health/journal.h"

#include <algorithm>
#include <chrono>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace health {

namespace {

// The node id follows.
constexpr std::string_view kHeader = "quorate-records 1 ";

}  // namespace

Millis to_millis(Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

std::optional<Records> decode_records(std::string_view text) {
    const std::size_t end = text.find('\n');
    if (!text.starts_with(kHeader) || end == std::string_view::npos) {
        return std::nullopt;
    }
    const std::string_view digits = text.substr(kHeader.size(), end - kHeader.size());
    const std::uint32_t self = totem::parse_number<std::uint32_t>(digits).value_or(0);
    if (self == 0) {
        return std::nullopt;
    }
    Records records{NodeId{self}, decode(text.substr(end + 1))};
    std::ranges::sort(records.events, {}, [](const Event& event) { return event.stamp().id; });
    return records;
}

void Journal::set_clock(Instant now, Millis wall) {
    now_ = now;
    wall_ = wall;
}

Millis Journal::wall(Instant at) const { return wall_ + to_millis(at - now_); }

// Ids follow the clock, so that they also grow after the file has been lost.
void Journal::record(Event event) {
    constexpr std::int64_t kIdsPerMillisecond = 1000;
    const std::int64_t next = own().empty() ? 1 : own().back().id + 1;
    event.stamp() = {self_, std::max(wall_ * kIdsPerMillisecond, next), wall_};
    add(event);
}

void Journal::add(const Event& event) {
    const Stamp& stamp = event.stamp();
    if (!held_.emplace(stamp.node, stamp.id).second) {
        return;
    }
    Queue& queue = stamp.node == self_ ? own_ : others_;
    queue.entries.push_back({event.kind(), stamp.node, event.peer(), stamp.id, encode(event)});
    queue.bytes += queue.entries.back().line.size();
    while (queue.bytes > kBytesMax) {
        const Entry& oldest = queue.entries.front();
        if (oldest.node == self_ && is<Started>(oldest.kind)) {
            displaced_start_ = oldest.line;
        }
        queue.bytes -= oldest.line.size();
        held_.erase({oldest.node, oldest.id});
        queue.entries.pop_front();
    }
    ++revision_;
}

std::string Journal::text() const {
    std::string text = totem::text("{}{}\n{}", kHeader, raw(self_), displaced_start_);
    text.reserve(text.size() + own_.bytes + others_.bytes);
    for (const Queue* queue : {&own_, &others_}) {
        for (const Entry& entry : queue->entries) {
            text += entry.line;
        }
    }
    return text;
}

}  // namespace health
