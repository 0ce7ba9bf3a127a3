#include "totem/rejoin/version_check.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace totem::rejoin {

// The time is part of the nonce, so an answer shows its own age and no question is stored.
std::uint64_t VersionCheck::nonce(Instant now) const {
    return seed_ + static_cast<std::uint64_t>(now.time_since_epoch().count());
}

std::optional<Instant> VersionCheck::asked_at(Instant now, std::uint64_t echo) const {
    const std::uint64_t age = nonce(now) - echo;
    if (age >= static_cast<std::uint64_t>(kAnswerLife.count())) {
        return std::nullopt;
    }
    return now - Duration(static_cast<Duration::rep>(age));
}

void VersionCheck::on_message(Instant now, const Endpoint& from, const Message& message) {
    if (setup_.node_at(from) == kNoNode) {
        return;
    }
    if (const auto* query = std::get_if<Query>(&message.body)) {
        prompted_ = prompted_ || !started_ || (!finding_ && query->version > setup_.version);
        return;
    }
    const auto asked = asked_at(now, message.nonce);
    if (!asked) {
        return;
    }
    const auto* piece = std::get_if<Piece>(&message.body);
    if (piece != nullptr && download_ && download_->donor() == from) {
        download_->add(now, *piece);
    }
    const auto* status = std::get_if<Status>(&message.body);
    const auto known = answers_.find(from);
    if (status != nullptr && (known == answers_.end() || known->second.asked < *asked)) {
        answers_.insert_or_assign(from, Answer{*asked, *status});
        answered_ = true;
        start_at_ = earlier(start_at_, now + kSettle);
    }
}

void VersionCheck::on_ring_frame(Instant now) {
    prompted_ = true;
    start_at_ = earlier(start_at_, now + kGrace);
}

Instant VersionCheck::step(Instant now, const RingState& ring, Effects& out) {
    if (setup_.version == 0 || (ring.donor && ring.met_others)) {
        started_ = true;
        answers_.clear();
        finding_.reset();
        report_at_.reset();
        download_.reset();
        return now + kAskEvery;
    }
    forget(now);
    finish_start(now);
    report(now, assess(ring), out);
    fetch(now, out);
    ask(now, ring, out);
    Instant next = next_question();
    next = std::min(next, report_at_.value_or(next));
    next = std::min(next, started_ ? next : start_at_.value_or(next));
    return download_ ? std::min(next, download_->deadline()) : next;
}

// A donor's word that this node was removed holds while the donor is away, so that removed nodes
// do not form a ring of their own then.
void VersionCheck::forget(Instant now) {
    std::erase_if(answers_, [&](const Answers::value_type& entry) {
        const Status& status = entry.second.status;
        const bool lasts =
            status.donor && status.listing != Listing::kListed && status.version > setup_.version;
        return setup_.node_at(entry.first) == kNoNode ||
               (!lasts && now - entry.second.asked >= kAnswerLife);
    });
}

void VersionCheck::finish_start(Instant now) {
    const auto has_answered = [this](const ListedNode& node) {
        return node.id == setup_.self ||
               std::ranges::any_of(node.endpoints,
                                   [this](const Endpoint& at) { return answers_.contains(at); });
    };
    started_ = started_ || (start_at_ && now >= *start_at_) ||
               std::ranges::all_of(setup_.nodes, has_answered);
}

// The answer with the highest version above ours. A node whose address has changed on one network
// is still listed on the others.
const VersionCheck::Answers::value_type* VersionCheck::newest(bool donors_only) const {
    const auto rank = [this](const Answers::value_type& entry) {
        const Status& status = entry.second.status;
        return std::tuple(status.version, status.listing == Listing::kListed,
                          entry.first != failed_donor_);
    };
    const Answers::value_type* best = nullptr;
    for (const auto& entry : answers_) {
        const Status& status = entry.second.status;
        if (status.version > setup_.version && (status.donor || !donors_only) &&
            (best == nullptr || rank(entry) > rank(*best))) {
            best = &entry;
        }
    }
    return best;
}

Notice::Kind VersionCheck::remedy(const Status& status) const {
    if (status.listing != Listing::kListed) {
        return Notice::Kind::kRemoved;
    }
    if (!setup_.sealed) {
        return Notice::Kind::kNotSealed;
    }
    if (!status.donor) {
        return Notice::Kind::kNoDonor;
    }
    return status.size > kTextMax ? Notice::Kind::kTooLarge : Notice::Kind::kFetching;
}

// A node that meets others for the first time must not be older than any of them, or the ring's
// own comparison stops it. Later it may be, and is a nuisance only to a ring with members that it
// does not know: they can never agree on a membership.
std::optional<Notice> VersionCheck::assess(const RingState& ring) const {
    const Answers::value_type* newer = newest(true);
    if (newer == nullptr && !ring.met_others) {
        newer = newest(false);
    }
    if (newer == nullptr) {
        return std::nullopt;
    }
    const Status& status = newer->second.status;
    const bool offered = status.donor && status.listing == Listing::kListed;
    const bool knows_members = std::ranges::all_of(
        status.members, [this](NodeId member) { return setup_.find(member) != nullptr; });
    if (offered && ring.met_others && knows_members) {
        return std::nullopt;
    }
    // A file that was edited on one machine does not outrank a quorate ring that runs with ours.
    const bool in_use = std::ranges::any_of(answers_, [this](const Answers::value_type& entry) {
        return entry.second.status.donor && entry.second.status.version == setup_.version;
    });
    if (!offered && in_use) {
        return std::nullopt;
    }
    return Notice{remedy(status), setup_.node_at(newer->first), newer->first, status.version,
                  status.listing};
}

// Waits for the other answers first, which may change the finding.
void VersionCheck::report(Instant now, const std::optional<Notice>& finding, Effects& out) {
    const bool same = finding && finding_ && finding->kind == finding_->kind &&
                      finding->version == finding_->version;
    finding_ = finding;
    if (!finding || finding->kind == Notice::Kind::kFetching) {
        report_at_.reset();
    } else if (!same) {
        report_at_ = now + kSettle;
    } else if (report_at_ && now >= *report_at_) {
        report_at_ = now + kRemindEvery;
        out.notices.push_back(*finding);
    }
}

void VersionCheck::fetch(Instant now, Effects& out) {
    const bool wanted = finding_ && finding_->kind == Notice::Kind::kFetching;
    if (download_ && download_->failed(now)) {
        failed_donor_ = download_->donor();
        download_.reset();
        return;  // the next step chooses among the donors again
    }
    if (download_ && (!wanted || finding_->version != download_->version())) {
        download_.reset();
    }
    if (!download_ && wanted) {
        const Status& offer = answers_.find(finding_->endpoint)->second.status;
        if (fetched_at_ && fetched_digest_ == offer.digest && now - *fetched_at_ < kFetchAgain) {
            return;
        }
        download_.emplace(now, finding_->endpoint, offer);
        out.notices.push_back(*finding_);
    }
    if (!download_) {
        return;
    }
    if (const Fetched* file = download_->result()) {
        out.fetched = *file;
        fetched_digest_ = download_->digest();
        fetched_at_ = now;
        download_.reset();
    } else if (auto request = download_->request(now)) {
        request->name = setup_.own_name();
        out.send.push_back({download_->donor(), {setup_.self, nonce(now), std::move(*request)}});
    }
}

Instant VersionCheck::next_question() const {
    if (!last_asked_) {
        return {};
    }
    if (finding_ && finding_->kind == Notice::Kind::kRemoved) {
        return *last_asked_ + kAskWhenRemoved;
    }
    return *last_asked_ + (prompted_ || (!started_ && start_at_) ? kAskSoon : kAskEvery);
}

void VersionCheck::ask(Instant now, const RingState& ring, Effects& out) {
    if (now < next_question()) {
        return;
    }
    last_asked_ = now;
    prompted_ = false;
    const Message query{setup_.self, nonce(now),
                        Query{digest_of(setup_.cluster_name), setup_.version, setup_.own_name()}};
    for (const ListedNode& node : setup_.nodes) {
        if (node.id == setup_.self || std::ranges::count(ring.members, node.id) != 0) {
            continue;
        }
        for (const Endpoint& endpoint : node.endpoints) {
            out.send.push_back({endpoint, query});
        }
    }
}

}  // namespace totem::rejoin
