#include "cfs/core/replica/saves.h"

#include <algorithm>

namespace cfs::replication {

void Saves::note(std::uint64_t save, const Record& step, std::uint64_t turn) {
    unsafe_[save] = {step, turn};
}

bool Saves::is_lost(std::uint64_t save, const History& history) const {
    const auto step = unsafe_.find(save);
    return step != unsafe_.end() && history.known(step->second.record.id) == History::Known::kNew;
}

// A save that is safe needs no quorum any more.
void Saves::await(const AwaitSave& input) {
    if (unsafe_.contains(input.save)) {
        waiters_.push_back({input, context_->now(), TimeLimit(context_->now())});
    } else {
        reply(input, Refusal::kNone);
    }
}

void Saves::abandon(std::uint64_t caller) {
    for (Waiter& waiter : waiters_) {
        waiter.abandoned = waiter.abandoned || waiter.call.caller == caller;
    }
}

void Saves::end_epoch() {
    for (auto& [save, step] : unsafe_) {
        step.turn = 0;
    }
}

bool Saves::need_renewal() const {
    return std::ranges::any_of(waiters_, [this](const Waiter& waiter) {
        const auto step = unsafe_.find(waiter.call.save);
        return step != unsafe_.end() && step->second.turn == 0;
    });
}

void Saves::answer_safe(const Epoch& epoch, const History& history) {
    if (!epoch.is_following()) {
        return;
    }
    for (auto& [save, step] : unsafe_) {
        if (step.turn == 0 && !is_lost(save, history)) {
            step.turn = epoch.renewed();
        }
    }
    std::erase_if(unsafe_, [&](const auto& each) {
        return each.second.turn != 0 && each.second.turn <= epoch.turns().on_disks();
    });
    std::erase_if(waiters_, [&](const Waiter& each) { return answers(each, epoch, history); });
}

bool Saves::answers(const Waiter& waiter, const Epoch& epoch, const History& history) {
    const bool lost = is_lost(waiter.call.save, history);
    if (const auto found = unsafe_.find(waiter.call.save); found != unsafe_.end() && !lost) {
        const LastStep& step = found->second;
        if (step.turn == 0 || !epoch.turns().settled(step.turn) ||
            waits_->waits(
                {&step.record, step.turn, waiter.since, waiter.call.process, waiter.abandoned},
                epoch.turns())) {
            return false;
        }
    }
    reply(waiter.call, Refusal::kNone, lost ? Errno::kStale : Errno::kOk);
    return true;
}

void Saves::fail_overdue(bool writable, std::chrono::milliseconds limit) {
    for (Waiter& waiter : waiters_) {
        const auto step = unsafe_.find(waiter.call.save);
        waiter.limit.follow(context_->now(),
                            writable && step != unsafe_.end() && step->second.turn != 0);
    }
    std::erase_if(waiters_, [&](const Waiter& waiter) {
        const bool over = waiter.limit.is_over(*context_, limit);
        if (over) {
            reply(waiter.call, Refusal::kUncertain);
        }
        return over;
    });
}

void Saves::fail_all() {
    for (const Waiter& waiter : waiters_) {
        reply(waiter.call, Refusal::kUncertain);
    }
    waiters_.clear();
}

void Saves::reply(const AwaitSave& call, Refusal refusal, Errno error) {
    context_->out().answers.push_back({call.ticket, refusal, {error}});
}

}  // namespace cfs::replication
