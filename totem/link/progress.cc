#include "totem/link/progress.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

constexpr int kFirstWriteRotations = 12;  // the file daemons must first agree on their state
constexpr int kNextWriteRotations = 4;
constexpr int kIdleRotations = 3;  // no work waits, and an idle token is slow

}  // namespace

bool Progress::on_visit(const Visit& visit) {
    if (!visit.working) {
        *this = {};
        seq_ = visit.seq;
        return false;
    }
    if (visit.aru < seq_) {
        return false;
    }
    const bool idle = std::exchange(seq_, visit.seq) == visit.seq;
    idle_ = idle ? std::min(idle_ + 1, kIdleRotations) : 0;
    ++rotations_;
    const int needed = new_ring_ ? kFirstWriteRotations : kNextWriteRotations;
    if (rotations_ < needed && idle_ < kIdleRotations) {
        return false;
    }
    rotations_ = 0;
    new_ring_ = false;
    return true;
}

}  // namespace totem::link
