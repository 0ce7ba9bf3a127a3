#include "totem/link/failure_detector.h"

#include <algorithm>
#include <utility>

#include "totem/core/mutant.h"

namespace totem::link {

FailureDetector::FailureDetector(const Settings& settings, ContactTable& table,
                                 const QuorumTest& votes)
    : settings_(&settings), table_(&table), votes_(&votes), probation_(settings, table) {}

void FailureDetector::set_candidates(Instant now, std::span<const NodeId> nodes) {
    std::vector<Candidate> candidates;
    for (const NodeId node : nodes) {
        const auto old = std::ranges::lower_bound(candidates_, node, {}, &Candidate::node);
        candidates.push_back(old != candidates_.end() && old->node == node ? *old
                                                                           : Candidate{node, now});
    }
    candidates_ = std::move(candidates);
}

void FailureDetector::on_new_settings(Instant now) {
    for (Candidate& candidate : candidates_) {
        candidate.since = now;
    }
}

void FailureDetector::on_own_pause(Instant now, Duration length) {
    const Timing& timing = settings_->timing;
    const Duration excuse = std::min(length + timing.unit, timing.contact);
    excused_until_ = std::max(excused_until_, now + excuse);
}

bool FailureDetector::in_force(std::span<const NodeId> members) const {
    const Config& config = settings_->config;
    return config.detection.count() != 0 && table_->contacts().size() <= kGossipNodesMax &&
           std::ranges::all_of(members, [&](NodeId node) {
               const Contact* contact = table_->find(node);
               return node == config.self || (contact != nullptr && contact->judged());
           });
}

void FailureDetector::review(Instant now, std::span<const NodeId> members, bool leased,
                             Decisions& out) {
    review_at_.reset();
    const bool on = in_force(members);
    probation_.review(now, on && settings_->config.may_withdraw, out.traces);
    table_->announce(probation_.withdrawal(), on && steady());
    Findings findings;
    for (const Contact& contact : table_->contacts()) {
        if (on && contact.judged()) {
            judge(now, contact, findings);
        } else if (contact.node != settings_->config.self) {
            ++findings.in_contact;
        }
    }
    if (leased && stranded_without(findings.silent)) {
        // It may be a stall, so Totem's timers decide. After one, contacts return one by one.
        excused_until_ = std::max(excused_until_, now + settings_->timing.contact / 2);
        findings.overdue = false;
    }
    decide(now, std::move(findings), out);
}

bool FailureDetector::reached(Instant now, Instant when) {
    review_at_ = when > now ? earlier(review_at_, when) : review_at_;
    return when <= now;
}

// A join can name a node before the news of contact with it has come this far. So a new candidate
// has half of the timeout to be confirmed.
void FailureDetector::judge(Instant now, const Contact& contact, Findings& findings) {
    const Timing& timing = settings_->timing;
    const auto found = std::ranges::lower_bound(candidates_, contact.node, {}, &Candidate::node);
    const bool candidate = found != candidates_.end() && found->node == contact.node;
    const Instant grace = candidate ? found->since + timing.contact / 2 : now;
    const Duration timeout =
        TOTEM_MUTANT(excluded_too_early) ? timing.contact * 3 / 4 : timing.contact;
    const Instant lapse = contact.confirmed_at ? *contact.confirmed_at + timeout : grace;
    if (probation_.withdrawal() != Withdrawal::kNone) {
        if (candidate) {
            findings.silent.push_back(contact.node);
            findings.overdue = true;
        }
    } else if (!reached(now, std::max(lapse, grace))) {
        ++findings.in_contact;
        findings.doubtful = findings.doubtful || (candidate && lapse - now < timing.contact / 2);
        if (candidate && contact.withdrawal != Withdrawal::kNone &&
            contact.echoed_at >= found->since) {
            findings.withdrawn.push_back(contact.node);
        }
    } else if (candidate) {
        findings.silent.push_back(contact.node);
        const Duration wait = TOTEM_MUTANT(excluded_too_late) ? timing.contact : 2 * timing.unit;
        const Instant due = std::max({lapse + wait, grace, excused_until_});
        findings.overdue = reached(now, due) || findings.overdue;
    }
}

// All silent candidates go at once: the two intervals of waiting have let them all lapse. A node
// that is cut off must not accuse them one by one, in case its first join gets through.
void FailureDetector::decide(Instant now, Findings findings, Decisions& out) {
    if (needs_ring_ && findings.silent.empty() && !findings.doubtful) {
        needs_ring_ = false;
        out.for_ring.emplace_back(ForceGather{GatherReason::kQuorumLapsed});
    }
    if (findings.overdue) {
        if (findings.in_contact == 0 && findings.silent.size() > 1 &&
            settings_->config.may_withdraw) {
            probation_.on_isolated(now, out.traces);
        }
        out.for_ring.emplace_back(Exclude{std::move(findings.silent), FailCause::kSilent});
    }
    if (!findings.withdrawn.empty()) {
        out.for_ring.emplace_back(Exclude{std::move(findings.withdrawn), FailCause::kWithdrawn});
    }
}

bool FailureDetector::stranded_without(std::span<const NodeId> silent) const {
    if (silent.empty() || probation_.withdrawal() != Withdrawal::kNone) {
        return false;
    }
    std::vector<NodeId> rest;
    for (const Candidate& candidate : candidates_) {
        if (!std::ranges::binary_search(silent, candidate.node)) {
            rest.push_back(candidate.node);
        }
    }
    return votes_->stranded_with(rest);
}

// Only a peer in trouble reads this, so the votes are not counted while there is none.
bool FailureDetector::steady() const {
    const auto in_trouble = [](const Contact& contact) {
        return contact.poor() || contact.withdrawal != Withdrawal::kNone;
    };
    if (std::ranges::none_of(table_->contacts(), in_trouble)) {
        return false;
    }
    std::vector<NodeId> reliable;
    for (const Contact& contact : table_->contacts()) {
        if (contact.reliable() || contact.node == settings_->config.self) {
            reliable.push_back(contact.node);
        }
    }
    return reliable.size() > 1 && votes_->keeps_quorum(reliable);
}

}  // namespace totem::link
