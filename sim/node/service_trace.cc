#include "sim/node/service_trace.h"

namespace sim {

namespace {

using totem::group::Notice;

std::optional<Feature> feature_of(const Notice& notice) {
    switch (notice.kind) {
        case Notice::Kind::kWaitingForAll:
            return 2 * notice.a > notice.b ? std::optional(Feature::kWaitForAll) : std::nullopt;
        case Notice::Kind::kWaitForAllCancelled:
            return Feature::kWaitCancelled;
        case Notice::Kind::kCommandDropped:
            return Feature::kCommandDropped;
        case Notice::Kind::kDeviceLost:
            return Feature::kDeviceLost;
        case Notice::Kind::kExpectedFollowed:
            return notice.text == "allow_downscale" ? Feature::kDownscale
                                                    : Feature::kLastManStanding;
        default:
            return std::nullopt;
    }
}

}  // namespace

void ServiceTrace::begin_step(bool synchronising) {
    synchronising_ = synchronising;
    gained_early_ = false;
}

void ServiceTrace::end_step(const Where& where) {
    if (gained_early_) {
        recorder_->report({"services", "Q16", "quorum gained within a synchronisation", where});
    }
}

// Q16: quorum is gained at the end of a synchronisation or outside of one, never within. The last
// service's gain comes before the notice that the synchronisation is complete.
void ServiceTrace::watch_gain(const Where& where, Notice::Kind kind) {
    if (kind == Notice::Kind::kMembershipFormed) {
        end_step(where);
        synchronising_ = true;
    } else if (kind == Notice::Kind::kSyncCompleted) {
        synchronising_ = false;
        gained_early_ = false;
    } else if (kind == Notice::Kind::kQuorumGained) {
        gained_early_ = synchronising_;
    }
}

void ServiceTrace::on_notice(const Where& where, const Notice& notice, NodeMask members) {
    watch_gain(where, notice.kind);
    if (const auto feature = feature_of(notice)) {
        recorder_->cover(*feature);
    }
    if (notice.kind == Notice::Kind::kSyncWaiting) {
        SyncWaits event{where, 0, members, true};
        for (const NodeId id : notice.nodes) {
            std::uint32_t node = 0;
            event.listed = event.listed && index_of(id, nodes_, node);
            event.waiting_for |= event.listed ? mask_of(node) : 0;
        }
        recorder_->publish(event);
    } else if (notice.kind == Notice::Kind::kMalformedMessage ||
               notice.kind == Notice::Kind::kMalformedRequest) {
        recorder_->report({"services", "M15", "called malformed: " + notice.text, where});
    }
}

void ServiceTrace::publish_quorum(const Where& where, const StackMachine& daemon,
                                  const std::optional<Configured>& ring) {
    const auto& votes = daemon.votes();
    const QuorumView view{where,
                          votes.ballot().quorate(),
                          daemon.stack().synchronising(),
                          votes.ring(),
                          ring ? ring->ring : RingId{},
                          ring ? ring->members : 0,
                          votes.ballot().self().expected_votes,
                          daemon.highest_expected(),
                          votes.ballot().suspended()};
    const bool same = view_ && view_->quorate == view.quorate && view_->ring == view.ring &&
                      view_->node_ring == view.node_ring && view_->expected == view.expected &&
                      view_->highest_expected == view.highest_expected &&
                      view_->synchronising == view.synchronising &&
                      view_->suspended == view.suspended;
    if (!same) {
        view_ = view;
        recorder_->publish(view);
    }
}

}  // namespace sim
