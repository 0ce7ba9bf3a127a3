#include "totem/link/probation.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/core/mutant.h"

namespace totem::link {

namespace {

constexpr int kIsolationsToWithdraw = 3;
// In contact timeouts:
constexpr int kIsolationsWithin = 10;
constexpr int kRelapseWithin = 30;
constexpr int kHoldMax = 8;

constexpr Duration kOutMax = std::chrono::seconds{15};
constexpr Duration kStay = std::chrono::seconds{30};

// Keeps the start of a condition, and says whether it has lasted for `period`.
bool lasts(std::optional<Instant>& since, bool holds, Instant now, Duration period) {
    since = holds ? std::optional(since.value_or(now)) : std::nullopt;
    return since && now - *since >= period;
}

Trace withdrawn(NodeId node, Withdrawal reason, Duration hold) {
    return {.kind = TraceKind::kWithdrawn,
            .peer = node,
            .ring = {},
            .a = static_cast<std::uint64_t>(reason),
            .b = static_cast<std::uint64_t>(hold.count())};
}

}  // namespace

void Probation::on_isolated(Instant now, std::vector<Trace>& traces) {
    // Until the ring sends its join, the detector finds the same cut again.
    const bool same = isolations_ != 0 && now - isolated_at_ < settings_->timing.contact;
    if (withdrawal_ != Withdrawal::kNone || same) {
        return;
    }
    const bool again = now - isolated_at_ < settings_->timing.contact * kIsolationsWithin;
    isolations_ = again && !TOTEM_MUTANT(isolations_not_counted) ? isolations_ + 1 : 1;
    isolated_at_ = now;
    if (isolations_ >= kIsolationsToWithdraw) {
        withdraw(now, Withdrawal::kFlapping, traces);
    }
}

void Probation::withdraw(Instant now, Withdrawal reason, std::vector<Trace>& traces) {
    const Duration timeout = settings_->timing.contact;
    const bool relapse = returned_at_ && now - *returned_at_ < timeout * kRelapseWithin;
    hold_ = std::min({relapse ? 2 * hold_ : timeout, timeout * kHoldMax, kOutMax / 3});
    return_by_ = now + kOutMax;
    withdrawal_ = reason;
    good_since_.reset();
    needed_since_.reset();
    table_->announce(reason, false);
    traces.push_back(withdrawn(settings_->config.self, reason, hold_));
}

Probation::Survey Probation::survey(Instant now) const {
    Survey survey;
    for (const Contact& contact : table_->contacts()) {
        if (contact.judged() && !table_->lapsed(now, contact)) {
            const bool answers =
                contact.echoed_at && now - *contact.echoed_at < settings_->timing.contact;
            survey.all_poor = survey.all_poor && contact.poor();
            survey.any_good = survey.any_good || (table_->recent(now, contact) && contact.good());
            survey.any_answers = survey.any_answers || answers;
            survey.any_steady = survey.any_steady || (answers && contact.steady);
        } else if (!contact.judged()) {
            // It has other settings or is another program, and will never report this node's
            // return.
            const Instant heard = contact.capable ? contact.their_time_at : contact.reset_at;
            survey.any_answers = survey.any_answers ||
                                 (heard != Instant{} && now - heard < settings_->timing.contact);
        }
    }
    return survey;
}

void Probation::review(Instant now, bool allowed, std::vector<Trace>& traces) {
    trace_peers(traces);
    const Survey peers = survey(now);
    if (withdrawal_ == Withdrawal::kNone) {
        if (allowed && peers.all_poor && peers.any_steady && now >= stays_until_) {
            withdraw(now, Withdrawal::kUnresponsive, traces);
        }
        return;
    }
    const bool recovered = lasts(good_since_, peers.any_good, now, hold_);
    const bool needed = lasts(needed_since_, peers.any_answers && !peers.any_steady, now,
                              settings_->timing.contact / 2);
    const bool over = recovered || now >= return_by_;
    if ((over && !TOTEM_MUTANT(withdrawn_for_good)) ||
        (needed && !TOTEM_MUTANT(withdrawn_though_needed)) || !allowed) {
        withdrawal_ = Withdrawal::kNone;
        returned_at_ = now;
        stays_until_ = over ? now + kStay : now;
        isolations_ = 0;
        table_->forget_lateness();
        traces.push_back(withdrawn(settings_->config.self, withdrawal_, {}));
    }
}

void Probation::trace_peers(std::vector<Trace>& traces) {
    std::vector<NodeId> peers;
    for (const Contact& contact : table_->contacts()) {
        const bool out = contact.withdrawal != Withdrawal::kNone;
        if (out) {
            peers.push_back(contact.node);
        }
        if (out != std::ranges::binary_search(withdrawn_peers_, contact.node)) {
            traces.push_back(withdrawn(contact.node, contact.withdrawal, {}));
        }
    }
    withdrawn_peers_ = std::move(peers);
}

}  // namespace totem::link
