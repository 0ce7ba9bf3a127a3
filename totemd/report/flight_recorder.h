// The last things that the ring did, for whoever has to find out afterwards why it went wrong.
//
// They are kept as the values that the core gives, without text and without allocating, and only
// made readable when somebody asks: an administrator, or a failed check.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "totem/core/trace.h"
#include "totem/core/types.h"

namespace totem::daemon {

class FlightRecorder {
  public:
    static constexpr std::size_t kTraces = 2048;

    void add(Instant now, const Trace& trace) noexcept;
    // The oldest first: how long ago, what, and its values as trace.h explains them.
    [[nodiscard]] std::vector<std::string> lines(Instant now) const;

  private:
    struct Entry {
        Instant at{};
        Trace trace;
    };

    std::vector<Entry> entries_ = std::vector<Entry>(kTraces);
    std::size_t added_ = 0;  // since the start; the next one's place is its rest by kTraces
};

// What is worth a place. What a healthy token brings at every turn or at rest is not: it would
// leave the recorder with some milliseconds.
[[nodiscard]] TraceMask traces_to_record() noexcept;

}  // namespace totem::daemon
