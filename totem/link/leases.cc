#include "totem/link/leases.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/link/exclusion_time.h"

namespace totem::link {

namespace {

using std::chrono::milliseconds;

// Twenty times the longest interval between heartbeats, so no peer needs more.
constexpr milliseconds kRequestMax{20'000};
constexpr int kAnswersMax = 2;

std::uint64_t stamp_of(Instant instant) {
    return static_cast<std::uint64_t>(instant.time_since_epoch().count());
}

}  // namespace

Leases::Leases(Instant now, const Settings& settings, Router& router, Relay& relay, FramePool& pool)
    : settings_(&settings), router_(&router), relay_(&relay), pool_(&pool) {
    reconfigure(now);
    for (Entry& entry : entries_) {
        entry.inherited_until = now + with_margin(settings.config.detection);
        entry.owed_until = now + settings.config.detection;
    }
}

Leases::Entry* Leases::find(NodeId node) {
    const auto found = std::ranges::lower_bound(entries_, node, {}, &Entry::node);
    return found != entries_.end() && found->node == node ? &*found : nullptr;
}

// ---- membership ---------------------------------------------------------------------------------

void Leases::reconfigure(Instant now) {
    const Config& config = settings_->config;
    const Instant owed = owed_until();
    for (Entry& entry : entries_) {
        entry.listed = std::ranges::find(config.nodes, entry.node) != config.nodes.end();
        entry.held_until =
            std::min<Instant>(entry.held_until, now + std::max(kRequestMax, config.detection));
    }
    // A member may be listed again. If it then counted as one without leases, a quorum that has
    // ended would return.
    std::erase_if(entries_, [now](const Entry& entry) {
        return !entry.listed && !entry.member_since && !entry.candidate &&
               std::max(entry.granted_until, entry.inherited_until) <= now;
    });
    for (const NodeId node : config.nodes) {
        if (node != config.self && find(node) == nullptr) {
            Entry entry;
            entry.node = node;
            // The joins of a member that was not listed have been missed.
            entry.support = follow_ring(entry) ? Support::kNo : Support::kUnknown;
            entries_.insert(std::ranges::lower_bound(entries_, node, {}, &Entry::node), entry);
        }
    }
    changed_ = true;
    note(now, {},
         first_broken({{owed <= std::max(now, owed_until()), "a reload has dropped a grant"}}));
}

bool Leases::follow_ring(Entry& entry) const {
    const bool member = std::ranges::binary_search(members_, entry.node);
    if (member == entry.member_since.has_value()) {
        return false;
    }
    entry.member_since = member ? std::optional(ring_seq_) : std::nullopt;
    entry.released_at = entry.sent_at;
    entry.held_until = {};
    entry.granted_until = std::max(entry.granted_until, std::exchange(entry.inherited_until, {}));
    return true;
}

void Leases::on_ring(Instant now, std::uint64_t ring_seq, std::span<const NodeId> members,
                     std::vector<Datagram>& out) {
    note(now, {}, first_broken({{ring_seq >= ring_seq_, "the ring number went back"}}));
    ring_seq_ = ring_seq;
    members_.assign(members.begin(), members.end());
    installed_at_ = now;
    was_in_force_ = changed_ = true;
    needed_from_ = {};
    set_candidates(members);
    for (Entry& entry : entries_) {
        const bool due = follow_ring(entry) || (entry.member_since && ends_soon(now, entry));
        // If a node that has left is back with leases, it asks first, and is asked in the answer.
        if (due && !(entry.member_since && entry.left)) {
            send(now, entry, out);
        }
    }
}

// No heartbeat will repeat the release, so it is sent twice.
void Leases::leave(Instant now, std::vector<Datagram>& out) {
    members_.clear();
    for (Entry& entry : entries_) {
        if (follow_ring(entry)) {
            send(now, entry, out);
            send(now, entry, out);
        }
    }
}

void Leases::set_candidates(std::span<const NodeId> nodes) {
    for (Entry& entry : entries_) {
        entry.candidate = std::ranges::binary_search(nodes, entry.node);
    }
}

// ---- arrivals -----------------------------------------------------------------------------------

void Leases::set_support(NodeId node, bool supported) {
    if (Entry* entry = find(node)) {
        const Support before =
            std::exchange(entry->support, supported ? Support::kYes : Support::kNo);
        changed_ = changed_ || (entry->member_since && before != entry->support);
    }
}

// A corosync that replaces a crashed member is not that member. If it switched the leases of the
// installed ring off, a quorum that has ended would return. The next ring's announcements do that.
void Leases::on_introduction(const Introduction& introduction) {
    Entry* entry = find(introduction.sender);
    if (entry == nullptr) {
        return;
    }
    entry->left = introduction.leaves;
    if (introduction.marked || !entry->member_since || entry->support != Support::kYes) {
        set_support(introduction.sender, introduction.leases);
    }
}

void Leases::on_announcement(NodeId node, bool has_leases, bool joins_missed) {
    const Entry* entry = find(node);
    if (entry != nullptr && (!has_leases || joins_missed || entry->support == Support::kUnknown)) {
        set_support(node, has_leases);
        was_in_force_ = true;  // unlike after a reload, the barrier waits for the first grants
    }
}

void Leases::on_report(Instant now, const Origin& origin, const std::optional<LeaseReport>& report,
                       std::vector<Datagram>& out) {
    set_support(origin.from, report.has_value());
    Entry* entry = find(origin.from);
    if (entry == nullptr || !report) {
        return;
    }
    entry->left = entry->left && origin.incarnation == entry->incarnation;
    const Entry before = *entry;
    take_grant(now, *entry, *report);
    const bool newest = take_request(now, *entry, origin.incarnation, *report);
    check_received(now, before, *entry, *report);
    if (newest && report->urgent && entry->member_since && entry->candidate &&
        entry->answers < kAnswersMax) {
        ++entry->answers;
        send(now, *entry, out);
    }
}

void Leases::receive(Instant now, const Received& received, std::vector<Datagram>& out) {
    const auto frame = decode_lease(received.frame.bytes());
    if (frame && (received.source == kNoNode || received.source == frame->origin.from)) {
        on_report(now, frame->origin, frame->report, out);
    }
}

// A report that seems older than the last is believed after a silence, since the last may have been
// damaged. If it really is older, a late release may follow it, which must not end newer grants.
bool Leases::take_request(Instant now, Entry& entry, std::uint64_t incarnation,
                          const LeaseReport& report) const {
    const bool same = incarnation == entry.incarnation;
    const bool older =
        same ? report.sent_at <= entry.their_time : incarnation == entry.previous_incarnation;
    if (same && older && now - entry.their_time_at <= settings_->timing.recent) {
        return false;
    }
    if (older) {
        entry.pinned_until = entry.granted_until;
    }
    if (!same) {
        entry.previous_incarnation = std::exchange(entry.incarnation, incarnation);
    } else if (report.requested.count() == 0 && entry.requested.count() != 0) {
        entry.granted_until = std::min(entry.granted_until, entry.pinned_until);
    } else if (report.bounded) {
        // The long grants of a token timeout that has been lowered since must not delay failover.
        const Instant end = now + with_margin(std::max(kRequestMax, report.requested));
        entry.granted_until = std::min(entry.granted_until, std::max(end, entry.pinned_until));
    }
    entry.their_time = report.sent_at;
    entry.their_time_at = now;
    entry.requested = std::min(report.requested, kRequestMax);
    return true;
}

// A grantor that has left this node out, and has taken it in again, grants only for the newer ring.
void Leases::take_grant(Instant now, Entry& entry, const LeaseReport& report) {
    if (report.granted.count() == 0 || !entry.member_since || report.member_since > ring_seq_ ||
        report.echoed_incarnation != settings_->config.incarnation ||
        report.echoed_time <= entry.released_at || report.echoed_time > entry.sent_at) {
        return;
    }
    const Instant asked{Duration{static_cast<Duration::rep>(report.echoed_time)}};
    const Instant until =
        asked + std::min(report.granted, std::max(kRequestMax, settings_->config.detection));
    if (until > entry.held_until) {
        changed_ = changed_ || ends_soon(now, entry);
        entry.held_until = until;
    }
}

// ---- sending ------------------------------------------------------------------------------------

// A peer with a longer detection time asks more rarely, and so gets longer grants.
LeaseReport Leases::report_for(Instant now, Entry& entry) {
    const Entry before = entry;
    const milliseconds own = settings_->config.detection;
    LeaseReport report;
    report.sent_at = entry.sent_at = std::max(stamp_of(now), entry.sent_at + 1);
    if (entry.member_since) {
        report.requested = own;
        report.bounded = true;
        report.urgent = ends_soon(now, entry);
    }
    if (entry.member_since && entry.candidate && entry.requested.count() != 0) {
        report.granted = std::max(own, entry.requested);
        report.echoed_incarnation = entry.incarnation;
        report.echoed_time = entry.their_time;
        report.member_since = *entry.member_since;
        entry.granted_until =
            std::max(entry.granted_until, entry.their_time_at + with_margin(report.granted));
    }
    check_sent(now, before, entry, report);
    return report;
}

std::optional<LeaseReport> Leases::report(Instant now, NodeId node) {
    Entry* entry = enabled() ? find(node) : nullptr;
    return entry != nullptr ? std::optional(report_for(now, *entry)) : std::nullopt;
}

Datagram Leases::frame_for(Instant now, Entry& entry) {
    const Config& config = settings_->config;
    const LeaseFrame frame{{config.self, config.incarnation, 0}, report_for(now, entry)};
    return {.to = entry.node, .body = encode(*pool_, frame)};
}

// Other programs would log the frame as malformed.
void Leases::send(Instant now, Entry& entry, std::vector<Datagram>& out) {
    if (enabled() && entry.listed && entry.support == Support::kYes) {
        const Datagram datagram = frame_for(now, entry);
        router_->send_control(datagram, out);
        relay_->send(datagram, out);
    }
}

void Leases::tick(Instant now, std::vector<Datagram>& out) {
    changed_ = changed_ || enabled();
    for (Entry& entry : entries_) {
        entry.answers = 0;
        if (enabled() && entry.member_since && entry.support == Support::kYes &&
            relay_->carries(entry.node)) {
            relay_->send(frame_for(now, entry), out);
        }
    }
}

// ---- questions ----------------------------------------------------------------------------------

bool Leases::in_force() const {
    return enabled() && std::ranges::none_of(entries_, [](const Entry& entry) {
               return entry.listed && entry.member_since && entry.support == Support::kNo;
           });
}

bool Leases::ends_soon(Instant now, const Entry& entry) const {
    return entry.held_until <= now + settings_->timing.contact / 2;
}

std::span<const Grant> Leases::take_grants(Instant now) {
    const bool on = in_force();
    if (!std::exchange(was_in_force_, on) && on) {
        needed_from_ = now + settings_->timing.contact;
    }
    changed_ = false;
    const Instant inherited = inherited_until();
    next_end_ = inherited > now ? inherited : Instant::max();
    grants_.clear();
    for (const Entry& entry : entries_) {
        if (on && entry.listed && entry.member_since) {
            const Instant until = std::max(entry.held_until, needed_from_);
            grants_.push_back({entry.node, until});
            next_end_ = until > now ? std::min(next_end_, until) : next_end_;
        }
    }
    check_entries(now);
    return grants_;
}

std::optional<Instant> Leases::deadline() const noexcept {
    return next_end_ != Instant::max() ? std::optional(next_end_) : std::nullopt;
}

// The ring also waits, for a bounded time, until this node holds the grants that its quorum needs.
Instant Leases::barrier_at(Instant now) const {
    Instant at{};
    if (!in_force()) {
        return at;
    }
    for (const Entry& entry : entries_) {
        if (entry.member_since && entry.listed && ends_soon(now, entry)) {
            at = std::max(at, installed_at_ + settings_->timing.contact / 2);
        } else if (!entry.member_since && entry.support != Support::kNo) {
            at = std::max(at, entry.granted_until);
        }
    }
    return at;
}

Instant Leases::inherited_until() const {
    Instant until{};
    for (const Entry& entry : entries_) {
        if (entry.support != Support::kNo) {
            until = std::max(until, entry.inherited_until);
        }
    }
    return in_force() ? until : Instant{};
}

// ---- invariants ---------------------------------------------------------------------------------

void Leases::check_sent(Instant now, const Entry& before, Entry& entry, const LeaseReport& report) {
    const bool grants = report.granted.count() != 0;
    const Instant owed = grants ? entry.their_time_at + report.granted * 11 / 10 : Instant{};
    entry.owed_until = std::max(entry.owed_until, owed);
    note(now, entry,
         first_broken({
             {report.sent_at > before.sent_at, "two requests have the same time"},
             {!grants || (std::ranges::binary_search(members_, entry.node) && entry.candidate),
              "a grant goes to a node that is left out"},
             {!grants || (report.echoed_time == entry.their_time && entry.requested.count() != 0),
              "a grant does not answer the last request"},
             {entry.granted_until >= owed, "a grant binds this node for less than it says"},
             {report.requested.count() != 0 || entry.held_until == Instant{},
              "a grant is released, and still counts"},
         }));
}

// Only the holder can shorten a grant: by a release, or by saying that it counts none for longer
// than kRequestMax. Neither counts in a report that was overtaken.
void Leases::check_received(Instant now, const Entry& before, Entry& entry,
                            const LeaseReport& report) {
    if (entry.incarnation == before.incarnation && report.sent_at > before.their_time &&
        (report.requested.count() == 0 || report.bounded)) {
        const Instant counts = report.requested.count() == 0 ? Instant{} : now + kRequestMax;
        entry.owed_until = std::min(entry.owed_until, std::max(counts, entry.pinned_until));
    }
    const auto granted_ns = static_cast<std::uint64_t>(Duration{report.granted}.count());
    const bool renewed = entry.held_until > before.held_until;
    const bool own_request = report.echoed_incarnation == settings_->config.incarnation &&
                             report.echoed_time <= entry.sent_at;
    note(now, entry,
         first_broken({
             {entry.held_until >= before.held_until, "a report has shortened a grant that is held"},
             {!renewed || own_request, "a grant counts that answers no request of this run"},
             {!renewed || report.echoed_time > entry.released_at, "a released grant counts again"},
             {!renewed || report.member_since <= ring_seq_, "a grant for a later ring counts"},
             {!renewed || stamp_of(entry.held_until) <= report.echoed_time + granted_ns,
              "a grant counts for longer than it was given"},
         }));
}

void Leases::check_entries(Instant now) {
    const bool on = in_force();
    const Instant waited_until = std::max({now, barrier_at(now), inherited_until()});
    for (const Entry& entry : entries_) {
        const bool member = std::ranges::binary_search(members_, entry.node);
        const bool awaited = on && !member && entry.support != Support::kNo;
        const bool counts = on && member && entry.listed && entry.held_until > now;
        note(now, entry,
             first_broken({
                 {member == entry.member_since.has_value(), "the members are not the ring's"},
                 {member || entry.held_until == Instant{}, "a grant of a non-member counts"},
                 {entry.owed_until <= std::max({now, entry.granted_until, entry.inherited_until}),
                  "a grant is forgotten that its holder may still count on"},
                 {!awaited || entry.owed_until <= waited_until,
                  "the ring does not wait for the grant of a non-member to end"},
                 {!counts || next_end_ <= std::max(entry.held_until, needed_from_),
                  "a grant ends before the next deadline"},
             }));
    }
}

Instant Leases::owed_until() const {
    Instant until{};
    for (const Entry& entry : entries_) {
        until = std::max(until, entry.owed_until);
    }
    return until;
}

void Leases::note(Instant now, const Entry& entry, const std::optional<std::string_view>& wrong) {
    if (wrong) {
        broken_.record(*wrong, {{"now_ns", stamp_of(now)},
                                {"ring", ring_seq_},
                                {"members", members_.size()},
                                {"peer", raw(entry.node)},
                                {"member_since", entry.member_since.value_or(0)},
                                {"sent_at", entry.sent_at},
                                {"released_at", entry.released_at},
                                {"held_until", stamp_of(entry.held_until)},
                                {"granted_until", stamp_of(entry.granted_until)},
                                {"inherited_until", stamp_of(entry.inherited_until)},
                                {"owed_until", stamp_of(entry.owed_until)}});
    }
}

}  // namespace totem::link
