// R13: what a node keeps is bounded: no queue grows beyond its limit, and a ring that has nothing
// to say keeps nothing (properties.md section 3).
#pragma once

#include <string>

#include "sim/trace/checker.h"
#include "totem/core/text.h"

namespace sim {

class Gauges : public Checker {
  public:
    explicit Gauges(Findings& findings) : Checker("gauges", findings) {}

    using Checker::on;
    void on(const Gauge& event) override {
        if (event.now > event.most) {
            violate(event.where, "R13",
                    totem::text("{}: {}, and {} at most are allowed", event.what, event.now,
                                event.most));
        }
    }
};

}  // namespace sim
