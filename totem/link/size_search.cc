#include "totem/link/size_search.h"

#include <algorithm>

namespace totem::link {

void SizeSearch::on_arrived(ProbeSize size) {
    if (size.full) {
        *this = {};
    } else if (size.bytes == wanted_) {
        limit_ = limit_ == 0 ? limit_ : std::max(limit_, size.bytes);
        bisect();
    }
}

void SizeSearch::on_missed(ProbeSize size) {
    const bool relied_on = size.bytes > kFloor && (limit_ == 0 || size.bytes <= limit_);
    // A full probe below the wanted size: a reload has made the peer's frames smaller.
    if ((wanted_ == 0 && relied_on) || (size.full && size.bytes < wanted_)) {
        wanted_ = size.bytes;
        misses_ = 0;
        bisecting_ = false;
    }
    if (size.bytes != wanted_) {
        return;
    }
    ++misses_;
    if (relied_on && misses_ >= kMissesForLimit) {
        limit_ = kFloor;
    }
    if (misses_ >= (bisecting_ ? kMissesInSearch : kMissesForProof)) {
        too_large_ = size.bytes;
        bisect();
    }
}

void SizeSearch::bisect() {
    misses_ = 0;
    bisecting_ = limit_ != 0 && too_large_ > limit_ + 1;
    if (bisecting_) {
        wanted_ = static_cast<std::uint16_t>((limit_ + too_large_) / 2);
        return;
    }
    wanted_ = 0;
    proven_ = limit_;
}

}  // namespace totem::link
