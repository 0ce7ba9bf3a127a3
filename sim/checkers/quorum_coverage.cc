#include "sim/checkers/quorum_coverage.h"

#include <utility>

namespace sim {

void QuorumCoverage::on(const Failed& event) {
    if ((overridden_ & mask_of(event.where.node)) != 0) {
        recorder_->cover(Feature::kRestartAfterOverride);
    }
    overridden_ &= ~mask_of(event.where.node);
    nodes_[event.where.node] = {};
}

void QuorumCoverage::on(const ConfigLoaded& event) {
    const ClusterConfig& before = votes_.of(event.where.node);
    if (event.reload && (event.config.listed & ~before.listed) != 0) {
        recorder_->cover(Feature::kNodeAdded);
    } else if (event.reload && event.config.listed != before.listed) {
        recorder_->cover(Feature::kNodeRemoved);
    } else if (event.reload) {
        recorder_->cover(event.config.total() != before.total() ? Feature::kVotesChanged
                                                                : Feature::kReload);
    }
    votes_.on(event);
}

void QuorumCoverage::on(const QuorumInput& event) {
    asked_ |= event.kind == QuorumInput::Kind::kOverride ? mask_of(event.where.node) : 0;
}

void QuorumCoverage::on(const QuorumView& event) {
    const NodeMask self = mask_of(event.where.node);
    const QuorumView before = std::exchange(nodes_[event.where.node], event);
    const ClusterConfig& config = votes_.of(event.where.node);
    asked_ &= before.node_ring == event.node_ring ? asked_ : ~self;
    overridden_ &= event.quorate && event.expected < config.total() ? overridden_ : ~self;
    if (!event.quorate || event.synchronising) {
        return;
    }
    const std::uint32_t votes = config.votes_of(event.members);
    if ((asked_ & self) != 0 && !before.quorate && event.expected < config.total()) {
        overridden_ |= self;
        recorder_->cover(Feature::kOverride);
    } else if (2 * votes <= event.expected && config.device_votes != 0) {
        recorder_->cover(Feature::kDeviceDecides);
    } else if (2 * votes <= event.expected) {
        recorder_->cover(breaks_ties(options_, config) ? Feature::kTieBreaker : Feature::kTwoNode);
    } else if (event.expected == config.total() &&
               2 * count_of(event.members) <= count_of(config.listed)) {
        recorder_->cover(Feature::kUnevenVotes);
    }
}

}  // namespace sim
