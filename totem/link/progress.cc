#include "totem/link/progress.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace totem::link {

namespace {

constexpr int kFirstWriteRotations = 12;  // the file daemons must first agree on their state
constexpr int kNextWriteRotations = 4;
constexpr int kIdleRotations = 3;  // no work waits, and an idle token is slow
// Behind queued messages, the first write takes longer. After so long a wait, HA has no time left
// for a ring that only seemed to serve.
constexpr Duration kLongWait = std::chrono::seconds{25};
constexpr int kSureWriteRotations = 16;

}  // namespace

bool Progress::on_visit(const Visit& visit, Duration waited) {
    if (!visit.working) {
        rotations_ = idle_ = 0;
        new_ring_ = true;
        seq_ = visit.seq;
        return false;
    }
    if (visit.aru < seq_) {
        return false;
    }
    const bool idle = std::exchange(seq_, visit.seq) == visit.seq;
    idle_ = idle ? std::min(idle_ + 1, kIdleRotations) : 0;
    ++rotations_;
    const int first = starting_ || waited < kLongWait ? kFirstWriteRotations : kSureWriteRotations;
    const int needed = new_ring_ ? first : kNextWriteRotations;
    if (rotations_ < needed && idle_ < kIdleRotations) {
        return false;
    }
    rotations_ = 0;
    new_ring_ = starting_ = false;
    return true;
}

}  // namespace totem::link
