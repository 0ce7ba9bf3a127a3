#include "cfs/daemon/status_log.h"

#include <algorithm>
#include <utility>

namespace cfs {

namespace {

bool passing(const Status& status) {
    if (status.obstacle == Obstacle::kNone) {
        return !status.local && status.synced != status.members;
    }
    return status.obstacle == Obstacle::kExchange;
}

}  // namespace

void StatusLog::drop_brief_lags(Instant now, std::vector<NodeId>& lagging) {
    std::erase_if(lagging_since_,
                  [&](const auto& each) { return std::ranges::count(lagging, each.first) == 0; });
    std::erase_if(lagging, [&](NodeId node) {
        const Instant due = lagging_since_.try_emplace(node, now).first->second + kBriefLag;
        if (now < due) {
            wake_at_ = totem::earlier(wake_at_, std::optional(due));
        }
        return now < due;
    });
}

bool StatusLog::look(Instant now, Status status) {
    wake_at_.reset();
    drop_brief_lags(now, status.lagging);
    if (!passing(status)) {
        passing_since_.reset();
    } else if (!passing_since_) {
        passing_since_ = now;
    }
    if (!worth_a_line(told_, status)) {
        return false;
    }
    if (passing_since_ && now < *passing_since_ + kPassing) {
        wake_at_ = totem::earlier(wake_at_, std::optional(*passing_since_ + kPassing));
        return false;
    }
    told_ = std::move(status);
    return true;
}

}  // namespace cfs
