#include "totemd/report/forming_report.h"

namespace totem::daemon {

namespace {

bool after_timeout(GatherReason reason) {
    return reason == GatherReason::kConsensusTimeout || reason == GatherReason::kConsensusExpired ||
           reason == GatherReason::kTokenLostCommit || reason == GatherReason::kTokenLostRecovery;
}

}  // namespace

std::string FormingReport::on_gather(Instant now, GatherReason reason, const NodeStats& stats) {
    if (stats.continuous_gather <= 1) {
        failed_ = 0;
        commits_lost_ = stats.commit_token_lost;
    }
    failed_ += after_timeout(reason) ? 1 : 0;
    if (failed_ <= kGathersMax || (told_ && now - *told_ < kQuiet)) {
        return {};
    }
    told_ = now;
    // Joins go to everybody; the commit token is the first frame that goes to one node alone.
    const bool agreed = stats.commit_token_lost != commits_lost_;
    return std::string(
               "Totem is unable to form a cluster because of an operating system or network fault "
               "(reason: totem is continuously in gather state). The most common cause of this "
               "message is that the local firewall is configured improperly. ") +
           (agreed ? "The nodes agree on the membership, but the commit token gets lost: is "
                     "unicast UDP between the nodes allowed?"
                   : "The nodes do not agree on the membership: some can send but do not receive "
                     "from all others.");
}

}  // namespace totem::daemon
