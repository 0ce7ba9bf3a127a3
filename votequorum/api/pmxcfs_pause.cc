#include "votequorum/api/pmxcfs_pause.h"

#include "totem/core/pmxcfs_groups.h"

namespace votequorum {

using totem::group::Outbox;

PmxcfsPause::PmxcfsPause(const totem::group::CpgService& groups, totem::ipc::WithheldEvents& events,
                         QuorumService& quorum, QuorumDoor& door)
    : groups_(&groups), events_(&events), quorum_(&quorum), door_(&door) {
    quorum_->listen_to_standing(this);
}

PmxcfsPause::~PmxcfsPause() { quorum_->listen_to_standing(nullptr); }

// Quorum that has returned is reported to all clients right after this.
void PmxcfsPause::on_standing(Standing standing, Outbox& out) {
    if (standing == Standing::kSuspended && phase_ == Phase::kOff) {
        pause(out);
    } else if (standing == Standing::kInquorate && phase_ == Phase::kPaused) {
        enter(Phase::kReadsLoss, out);
        notify(out);
    } else if (standing == Standing::kQuorate &&
               (phase_ == Phase::kPaused || (phase_ == Phase::kReadsLoss && !events_->has_own()))) {
        enter(Phase::kOff, out);
    }
}

void PmxcfsPause::on_wake(Outbox& out) {
    if (phase_ == Phase::kPaused && events_->bytes() > kBytesMax) {
        on_standing(Standing::kInquorate, out);
    } else if (phase_ == Phase::kPaused) {
        enter(Phase::kPaused, out);
    } else if (phase_ == Phase::kReadsLoss) {
        enter(events_->has_own() ? Phase::kReadsEvents : Phase::kOff, out);
    } else if (phase_ == Phase::kReadsEvents) {
        enter(Phase::kOff, out);
        notify(out);
    }
}

void PmxcfsPause::pause(Outbox& out) {
    const totem::group::GroupName group(totem::kPmxcfsGroup);
    pids_.clear();
    for (const totem::group::CpgProcess& process : groups_->table().members(group)) {
        if (process.node == groups_->self()) {
            pids_.push_back(process.pid);
        }
    }
    if (!pids_.empty()) {
        events_->begin(group);
        enter(Phase::kPaused, out);
    }
}

void PmxcfsPause::enter(Phase phase, Outbox& out) {
    phase_ = phase;
    if (phase == Phase::kOff) {
        door_->pin({}, false);
    } else {
        door_->pin(pids_, phase == Phase::kPaused);
        out.wake_at(quorum_->id(), out.now() + kReadTime);
    }
    if (phase == Phase::kOff || phase == Phase::kReadsEvents) {
        events_->release(out);
    }
}

void PmxcfsPause::notify(Outbox& out) const {
    for (const std::uint32_t pid : pids_) {
        door_->notify(pid, out);
    }
}

}  // namespace votequorum
