// VoteQuorum: the options by which only those that are here are expected. last_man_standing: some
// time after a loss; allow_downscale: as soon as a node says that it leaves. And the way
// back to the votes of the file.
#include <algorithm>

#include "votequorum/core/service.h"

namespace votequorum {

using totem::group::Outbox;

// Only after a loss: those that have not come yet are still expected.
void VoteQuorum::open_window(Outbox& out) {
    somebody_went_ = somebody_went_ && ballot_.quorate();
    if (somebody_went_ && ballot_.last_man_standing()) {
        window_ends_ = out.now() + *ballot_.options().last_man_standing;
        plan_wake(out);
    }
}

void VoteQuorum::close_window(Outbox& out) {
    window_ends_.reset();
    somebody_went_ = ballot_.suspended();  // the window opens again with the quorum
    if (!ballot_.quorate() || !ballot_.last_man_standing()) {
        return;
    }
    const std::uint32_t before = ballot_.self().expected_votes;
    ballot_.expect_only_present();
    decide(Report::kChanges, out);
    if (ballot_.self().expected_votes != before) {
        record_due_ = true;
        send_due(out);
        tell_of_fewer_votes("last_man_standing", before, out);
    }
}

// Its quorum goes before anybody hears of it: a cut may leave it with those who did not.
void VoteQuorum::leave(Outbox& out) {
    if (!ballot_.options().allow_downscale || presence_ != Presence::kStaying) {
        return;
    }
    presence_ = Presence::kLeaving;
    record_due_ = true;
    decide(Report::kChanges, out);
    send_due(out);
}

void VoteQuorum::scale_down(Outbox& out) {
    const std::uint32_t before = ballot_.self().expected_votes;
    ballot_.scale_down();
    if (ballot_.self().expected_votes != before) {
        tell_of_fewer_votes("allow_downscale", before, out);
    }
}

void VoteQuorum::give_up_override(Outbox& out) {
    restore_own_votes();
    restore_expected();
    send_due(out);
}

void VoteQuorum::restore_own_votes() {
    record_due_ = record_due_ || own_votes_ != ballot_.options().votes;
    own_votes_ = ballot_.options().votes;
}

// Whether a reload has lowered the own votes or raised the expected ones, and its messages have not
// been delivered yet.
bool VoteQuorum::counts_by_replaced_file() const {
    const bool reloading = expected_due_ || pending_.any_from(PendingCommands::Origin::kReload);
    return ballot_.self().votes > own_votes_ ||
           (reloading && ballot_.expected_by_file() > ballot_.self().expected_votes);
}

// A member's old votes against the new sum would give it a quorum that neither file gives. So a
// node that loses no votes itself leaves it to that member to lower the expected ones.
void VoteQuorum::restore_expected() {
    told_expected_ = ballot_.all_votes();
    const std::uint32_t before = ballot_.self().expected_votes;
    lowering_waits_ = ballot_.expected_by_file() < before && own_votes_ >= ballot_.self().votes &&
                      member_has_old_votes();
    expected_due_ = !lowering_waits_ && (expected_due_ || ballot_.expected_by_file() != before);
}

bool VoteQuorum::member_has_old_votes() const {
    return std::ranges::any_of(ballot_.options().listed_votes, [this](const auto& listed) {
        const auto voter = ballot_.voters().find(listed.first);
        return voter != ballot_.voters().end() && voter->second.state == VoterState::kMember &&
               voter->second.votes > listed.second;
    });
}

// The member may leave the ring before it has loaded the file.
void VoteQuorum::resume_lowering() {
    if (lowering_waits_ && phase_ == Phase::kSettled && !member_has_old_votes()) {
        lowering_waits_ = false;
        expected_due_ = expected_due_ || ballot_.expected_by_file() < ballot_.self().expected_votes;
    }
}

}  // namespace votequorum
