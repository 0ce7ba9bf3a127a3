// CatchUpWait: how long a cfsd that has just started keeps its readers waiting.
//
// Its last run may have shown, and even acknowledged, changes that only other nodes had stored. So
// until it has caught up, its own files can be older than what a reader has already seen.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "cfs/fuse/files.h"

namespace cfs {

class CatchUpWait {
  public:
    // Then old files are better than none.
    static constexpr std::chrono::seconds kAtMost{10};
    // For a ring daemon that has not even named the cluster's nodes.
    static constexpr std::chrono::seconds kAnswerAtMost{2};

    using Warn = std::function<void(const std::string&)>;
    CatchUpWait(Instant now, Warn warn) : began_(now), warn_(std::move(warn)) {}

    // False once the node has caught up, cannot do so for a lasting reason, or has taken too long.
    [[nodiscard]] bool goes_on(Instant now, const Status& status, const ClusterInfo& cluster);

  private:
    Instant began_;
    Warn warn_;
    bool over_ = false;
};

}  // namespace cfs
