#include "cfs/daemon/catch_up_wait.h"

#include "totem/core/text.h"

namespace cfs {

namespace {

bool is_catching_up(const Status& status) {
    return !status.in_sync &&
           (status.obstacle == Obstacle::kStarting || status.obstacle == Obstacle::kExchange ||
            status.obstacle == Obstacle::kStalled || status.obstacle == Obstacle::kBehind);
}

}  // namespace

bool CatchUpWait::goes_on(Instant now, const Status& status, const ClusterInfo& cluster) {
    over_ = over_ || !is_catching_up(status);
    const bool silent = status.obstacle == Obstacle::kStarting && cluster.nodes.empty();
    const std::chrono::seconds limit = silent ? kAnswerAtMost : kAtMost;
    if (!over_ && now >= began_ + limit) {
        over_ = true;
        warn_(
            totem::text("this node has not caught up within {} s; until it has, its files may be "
                        "older than before the start",
                        limit.count()));
    }
    return !over_;
}

}  // namespace cfs
