// KeptChange: a copy of a change with all its names and bytes, small enough to keep for a whole
// run.
//
// Callers write a ticket, and then zeros or bytes that count up. Of such bytes it keeps the rule,
// and any others as they are, so nothing is lost.
#pragma once

#include <deque>
#include <string>
#include <variant>

#include "cfs/core/tree/operation.h"

namespace sim {

class KeptChange {
  public:
    // What the views of an unpacked change point into.
    using Room = std::deque<std::string>;

    explicit KeptChange(cfs::Change change);

    [[nodiscard]] cfs::Change unpack(Room& room) const;
    [[nodiscard]] bool is_put() const { return std::holds_alternative<cfs::Put>(bare_); }

  private:
    cfs::Change bare_;    // its views are empty
    std::string packed_;  // for each view, a rule and the bytes before that applies
};

}  // namespace sim
