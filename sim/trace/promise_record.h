// Events for the checkers that judge a run by what users were promised. They are no part of the
// trace.
#pragma once

#include "sim/model/schedule.h"
#include "sim/trace/file_record.h"

namespace sim {

// A fault of the schedule begins or ends. No node's event.
struct FaultChanged {
    Where where;
    const Fault* fault = nullptr;  // valid while the event is published
    bool begins = false;
};

// A fault that has begun was a command, which has ended without changing anything.
struct CommandRefused {
    Where where;
    const Fault* fault = nullptr;  // valid while the event is published
};

// From now on, readers on this node see the state at `place`.
struct FilesShown {
    Where where;
    FilePlace place;
};

}  // namespace sim
