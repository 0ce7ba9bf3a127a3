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
    restore_expected(ballot_.options(), ReloadCause::kAutomatic);
    send_due(out);
}

void VoteQuorum::expect_listed_votes(Outbox& out) {
    if (phase_ == Phase::kSettled && lease_.all_valid(out.now()) &&
        !pending_.any_from(PendingCommands::Origin::kReload)) {
        reset_.on_all_present(ballot_);
        send_due(out);
    }
}

void VoteQuorum::restore_own_votes() {
    record_due_ = record_due_ || own_votes_ != ballot_.options().votes;
    own_votes_ = ballot_.options().votes;
}

// Whether a reload has lowered the own votes or raised the expected ones, and its messages have not
// been delivered yet.
bool VoteQuorum::counts_by_replaced_file() const {
    const bool reloading = reset_.due() || pending_.any_from(PendingCommands::Origin::kReload);
    return ballot_.self().votes > own_votes_ ||
           (reloading && ballot_.expected_by_file() > ballot_.self().expected_votes);
}

void VoteQuorum::restore_expected(const Options& before, ReloadCause cause) {
    told_expected_ = ballot_.all_votes();
    reset_.begin(ballot_, before, cause, pending_.any_from(PendingCommands::Origin::kReload));
}

bool VoteQuorum::send_expected(Outbox& out) {
    if (const auto lowering = reset_.lowering(ballot_)) {
        ballot_.check_request(*lowering);
    }
    const Reconfigure command{ballot_.options().self, reset_.target(ballot_),
                              Reconfigure::Parameter::kExpectedVotes};
    if (multicast_command(command, PendingCommands::Origin::kReload, out) == Outcome::kSent) {
        reset_.on_sent();
    }
    return !reset_.due();
}

}  // namespace votequorum
