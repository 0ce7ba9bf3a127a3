#include "reconfig/rejoin/executor.h"

#include <utility>

#include "totem/core/check.h"

namespace reconfig::rejoin {

Installation plan_installation(const HostFile& present, const Fetched& file) {
    const bool as_new = present.version >= file.version;
    if (present.text == file.text || (present.changed && as_new)) {
        return Installation::kKeep;
    }
    return file.replaces_rival || as_new ? Installation::kSaveAndReplace : Installation::kReplace;
}

Instant Executor::step(Instant now, const RingState& ring, Effects effects) {
    const Instant next = core_->step(now, ring, effects);
    for (const Outgoing& outgoing : effects.send) {
        host_->send(outgoing);
    }
    for (const Notice& notice : effects.notices) {
        host_->report(notice);
    }
    write_origin();
    if (effects.resets_expected) {
        host_->reset_expected();
    }
    if (effects.former_votes_changed) {
        host_->set_former_votes(core_->former_votes());
    }
    const Setup& setup = core_->setup();
    if (effects.fetched) {
        waiting_ = std::move(effects.fetched);
    } else if (!waiting_ && !installing_ && setup.version_on_disk && now >= store_again_at_) {
        waiting_ = Fetched{{}, setup.version, setup.text, rival_on_disk_};
    }
    if (waiting_ && !std::exchange(installing_, true)) {
        host_->install(*std::exchange(waiting_, std::nullopt));
    }
    return next;
}

// The origin is stored only beside its file: after a restart an older file would void it.
void Executor::write_origin() {
    const Origin& origin = core_->origin();
    if (origin == written_ || !core_->standing().stored || core_->setup().version == 0) {
        return;
    }
    if (origin.confirmed && origin.forks.empty() &&
        (origin.confirmed != written_.confirmed || !written_.forks.empty())) {
        host_->write(Record::kConfirmed, encode(*origin.confirmed));
    }
    host_->write(Record::kOrigin, encode(origin));
    written_ = origin;
}

bool Executor::on_installed(Instant now, const Fetched& file, Outcome outcome) {
    TOTEM_CHECK(installing_);
    installing_ = false;
    store_again_at_ = now + kStoreAgain;
    const Setup& setup = core_->setup();
    if (outcome != Outcome::kStored && setup.version_on_disk && setup.text == file.text) {
        return false;
    }
    if (outcome == Outcome::kRefused) {
        core_->on_refused();
    } else {
        rival_on_disk_ = outcome == Outcome::kInMemory && (rival_on_disk_ || file.replaces_rival);
    }
    return true;
}

}  // namespace reconfig::rejoin
