#include "sim/checkers/path_health.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/trace/promise_record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// The link layer's documented times. They are not taken from its code, which is under test.
constexpr std::chrono::milliseconds kBurstMax{50};
constexpr std::chrono::seconds kHoldDownLeast{2};
constexpr std::uint32_t kHoldDownDoublings = 3;
constexpr int kHeartbeatsRemembered = 64;
constexpr std::chrono::milliseconds kRoundWaitLeast{5};
constexpr std::uint32_t kMissesForBackup = 2;
// Telling a burst from a dead path takes time that does not shrink with the token timeout.
constexpr std::chrono::milliseconds kDetectionLeast{200};

constexpr std::chrono::milliseconds kCheckEvery{5};

bool is_out(PathCondition condition) { return condition >= PathCondition::kDead; }

}  // namespace

PathHealth::PathHealth(Findings& findings, const Options& options)
    : Conditional("path-health", findings),
      token_(options.ring.token),
      latency_(options.latency.least),
      detection_(std::max<Duration>(token_ / 2, kDetectionLeast)),
      memory_(token_ / 10 * kHeartbeatsRemembered),
      priorities_(options.networks.priorities),
      heeds_priorities_(!options.networks.knet ||
                        options.networks.knet->mode == totem::knet::LinkMode::kPassive),
      heal_at_(options.heal_at),
      preferred_(options.nodes),
      copies_(options.networks.knet &&
              options.networks.knet->mode == totem::knet::LinkMode::kActive),
      directions_(all_directions(options.networks.count, options.nodes)),
      state_(options.networks.count, options.nodes),
      history_(options.networks.count, options.nodes),
      down_(options.quorum.unlisted),
      last_token_(options.nodes) {}

std::string PathHealth::name_of(Direction path) {
    return totem::text("network {} from node {} to node {}", path.network, path.from + 1,
                       path.to + 1);
}

// ---- what really happens ------------------------------------------------------------------------

// The node knows nothing yet about these networks.
void PathHealth::restart(Instant now, std::uint32_t node, NetworkMask networks) {
    for (const Direction path : directions_) {
        if ((networks >> path.network & 1U) != 0 && (path.from == node || path.to == node)) {
            History& history = history_[path];
            history.since = now;
            (path.from == node ? history.by_sender : history.by_receiver) = {};
        }
    }
}

void PathHealth::on(const Started& event) {
    preferred_[event.where.node].reset();
    restart(event.where.at, event.where.node, ~NetworkMask{0});
    for (const Direction path : directions_) {
        if (event.where.life > 1 &&
            (path.from == event.where.node || path.to == event.where.node)) {
            history_[path].detached_until = event.where.at;
        }
    }
    down_ &= ~mask_of(event.where.node);
    follow_pairs(event.where.at);
}

void PathHealth::on(const Failed& event) {
    down_ |= mask_of(event.where.node);
    follow_pairs(event.where.at);
}

// The nodes may have seen any path fail, and hold it down for the longest time.
void PathHealth::on_resume(Instant now) {
    for (const Direction path : directions_) {
        history_[path].outages += kHoldDownDoublings + 1;
        history_[path].detached_until = now;
    }
    on_backup_.clear();
    pairs_work_since_.reset();
    follow_pairs(now);
}

void PathHealth::follow_pairs(Instant now) {
    const bool work = down_ == 0 && state_.every_pair_works();
    pairs_work_since_ = work ? std::optional(pairs_work_since_.value_or(now)) : std::nullopt;
}

void PathHealth::on(const FaultChanged& event) {
    const auto* const prefer = event.fault->as<fault::PreferNetwork>();
    for (std::uint32_t node = 0; prefer != nullptr && node < state_.nodes; ++node) {
        if (heeds_priorities_ && (prefer->nodes & mask_of(node)) != 0) {
            preferred_[node] = event.begins ? prefer->network : std::nullopt;
        }
    }
}

std::uint8_t PathHealth::priority(Instant now, Direction path) const {
    return now < heal_at_ && preferred_[path.from] == path.network ? fault::PreferNetwork::kPriority
                                                                   : priorities_.at(path.network);
}

void PathHealth::change(Instant now, Direction path, PathCondition next) {
    History& history = history_[path];
    const PathCondition before = state_.paths[path];
    if (!works(before)) {
        history.faulty_until = may_be_faulty(now, path) ? std::optional(now) : history.faulty_until;
        history.troubled_until = now;
    } else if (!works(next)) {
        ++history.outages;
    }
    if (before == PathCondition::kDetached) {
        history.detached_until = now;
    }
    history.bursts_only = next == PathCondition::kDead &&
                          (!history.troubled_until || now - *history.troubled_until > token_);
    history.lossy = history.lossy || (next != PathCondition::kClean && !is_out(next));
    history.since = now;
    if (is_out(next) || next == PathCondition::kClean) {
        applies(is_out(next) ? "N4" : "N6");
    }
}

void PathHealth::on(const NetworksChanged& event) {
    const Instant now = event.where.at;
    const NetworkState& next = *event.state;
    check_deadlines(now);
    for (const Direction path : directions_) {
        if (next.paths[path] != state_.paths[path]) {
            change(now, path, next.paths[path]);
        }
    }
    for (std::uint32_t node = 0; node < next.nodes; ++node) {
        restart(now, node, next.configured[node] ^ state_.configured[node]);
    }
    state_ = next;
    follow_pairs(now);
}

// Jitter alone can make a clean path miss rounds.
void PathHealth::on(const LinkFrameArrived& event) {
    History& history = history_[event.path];
    if (std::exchange(history.round, event.sent_at) != event.sent_at &&
        !std::exchange(history.round_late, false)) {
        history.late_rounds = 0;
    }
    const bool late = event.where.at - event.sent_at >= latency_ + kRoundWaitLeast;
    history.late_rounds += late && !std::exchange(history.round_late, true) ? 1 : 0;
    if (history.late_rounds >= kMissesForBackup) {
        history.doubted_at = event.where.at;
        std::erase_if(on_backup_, [&](const DatagramSent& sent) {
            return event.sent_at + kRoundWaitLeast <= sent.where.at && !is_needless(sent);
        });
    }
}

// ---- what nodes say -----------------------------------------------------------------------------

bool PathHealth::may_be_faulty(Instant now, Direction path) const {
    const History& history = history_[path];
    const bool burst = history.bursts_only && now - history.since <= kBurstMax;
    const auto lately = [&](Instant when) { return now - when <= memory_; };
    // A peer that is not heard at all is reported on every network, in both directions.
    const bool cut_off =
        !pairs_work_since_ || (*pairs_work_since_ != Instant{} && lately(*pairs_work_since_));
    return (!works(state_.paths[path]) && !burst) || cut_off ||
           (history.faulty_until && lately(*history.faulty_until));
}

void PathHealth::take_report(const Where& where, Direction path, Report& report,
                             totem::link::Fault fault) {
    using totem::link::Fault;
    const History& history = history_[path];
    if (report.fault == Fault::kNone && fault != Fault::kNone && !may_be_faulty(where.at, path)) {
        violate(
            where, "N5",
            "reports " + name_of(path) + " as " + std::string(to_string(fault)) + ", but it works");
    }
    // Either report can be up to half a token timeout late, and a reload or restart starts afresh.
    const Duration held = where.at - report.since;
    const bool reloaded =
        history.detached_until && *history.detached_until + detection_ >= report.since;
    if (report.fault == Fault::kDead && fault == Fault::kNone && !reloaded &&
        held < std::max<Duration>(kHoldDownLeast - detection_, kHoldDownLeast / 2)) {
        miss(where, "N6",
             "reports " + name_of(path) + " as healthy only " + text(held) +
                 " after reporting it dead");
    }
    report.since = report.fault == fault ? report.since : where.at;
    report.fault = fault;
}

void PathHealth::on(const PathReported& event) {
    const totem::link::PathStatus& status = event.status;
    const Direction out{static_cast<std::uint32_t>(status.link), event.where.node,
                        totem::raw(status.peer) - 1};
    Report& sending = history_[out].by_sender;
    Report& receiving = history_[out.reversed()].by_receiver;
    take_report(event.where, out, sending, status.out.fault);
    take_report(event.where, out.reversed(), receiving, status.in.fault);
    sending.down = receiving.down = status.state == totem::link::PathState::kDown;
}

// ---- what nodes use -----------------------------------------------------------------------------

// The repeat of an overdue token may take any network.
void PathHealth::on(const TokenSent& event) {
    const std::pair token{event.token->ring, event.token->token_seq};
    if (std::exchange(last_token_[event.where.node], token) != token) {
        passing_token_ |= mask_of(event.where.node);
    }
}

// A backup is not passed over when the token takes a better path that still delivers.
void PathHealth::count_token(Instant now, Direction used) {
    for (std::uint32_t network = 0; network < state_.networks; ++network) {
        History& history = history_[{network, used.from, used.to}];
        const bool in_order = network == used.network ||
                              (priority(now, {network, used.from, used.to}) < priority(now, used) &&
                               !is_out(state_.paths[used]));
        history.used_at = in_order ? now : history.used_at;
        history.tokens_elsewhere = in_order ? 0 : history.tokens_elsewhere + 1;
    }
}

bool PathHealth::is_backup(Instant now, Direction path) const {
    for (std::uint32_t network = 0; network < state_.networks; ++network) {
        const Direction better{network, path.from, path.to};
        if (priority(now, better) <= priority(now, path) || !pairs_work_since_) {
            continue;
        }
        const std::optional<Instant> recovered = recovered_by(better);
        const std::optional<Instant>& doubted = history_[better].doubted_at;
        const bool up = history_[better].by_sender.fault == totem::link::Fault::kNone;
        if (up && recovered && now > *recovered && (!doubted || now - *doubted > token_)) {
            return true;
        }
    }
    return false;
}

bool PathHealth::is_needless(const DatagramSent& event) const {
    const std::uint32_t from = event.where.node;
    const NodeMask receivers =
        ~mask_of(from) &
        (event.to == totem::kNoNode ? all_nodes(state_.nodes) : mask_of(totem::raw(event.to) - 1));
    bool needless = receivers != 0;
    for (std::uint32_t to = 0; needless && to < state_.nodes; ++to) {
        needless =
            (receivers & mask_of(to)) == 0 || is_backup(event.where.at, {event.network, from, to});
    }
    return needless;
}

void PathHealth::check_priority(const DatagramSent& event) {
    if (is_needless(event)) {
        on_backup_.push_back(event);
    }
}

void PathHealth::on(const DatagramSent& event) {
    if (suspended()) {
        return;
    }
    const Instant now = event.where.at;
    const std::uint32_t node = event.where.node;
    if (event.kind == totem::FrameType::kOrfToken && (passing_token_ & mask_of(node)) != 0) {
        passing_token_ &= ~mask_of(node);
        count_token(now, {event.network, node, totem::raw(event.to) - 1});
        check_priority(event);
        passed_ = event.where;
    } else if (event.kind == totem::FrameType::kOrfToken && copies_ && passed_.node == node &&
               passed_.at == now) {
        History& history = history_[{event.network, node, totem::raw(event.to) - 1}];
        history.used_at = now;
        history.tokens_elsewhere = 0;
    } else if (event.kind == totem::FrameType::kData) {
        check_priority(event);
    }
    if (!on_backup_.empty() && now - on_backup_.front().where.at > kBurstMax) {
        violate(on_backup_.front().where, "N14",
                totem::text("sends over network {} although one of higher priority works",
                            on_backup_.front().network));
        on_backup_.clear();
    }
    if (now >= next_check_) {
        check_deadlines(now);
    }
}

// ---- deadlines ----------------------------------------------------------------------------------

void PathHealth::check_deadlines(Instant now) {
    next_check_ = now + kCheckEvery;
    if (!pairs_work_since_ || suspended()) {
        return;
    }
    for (const Direction path : directions_) {
        if (is_out(state_.paths[path])) {
            check_noticed(now, path, path.from, history_[path].by_sender);
            check_noticed(now, path, path.to, history_[path].by_receiver);
        } else {
            check_recovered(now, path);
        }
    }
}

// A path that was late or lossy before may keep that name for another token timeout.
void PathHealth::check_noticed(Instant now, Direction path, std::uint32_t node,
                               const Report& report) {
    const Duration dead_for = now - std::max(history_[path].since, *pairs_work_since_);
    const bool flagged = report.fault != totem::link::Fault::kNone;
    const bool late =
        (dead_for > detection_ && !flagged) || (dead_for > detection_ + token_ && !report.down);
    if (late && (state_.configured[node] >> path.network & 1U) != 0) {
        miss(Where{now, node, 1}, "N4",
             "has not reported " + name_of(path) + (flagged ? " as down" : "") +
                 ", which has been dead for " + text(dead_for));
    }
}

std::optional<Instant> PathHealth::recovered_by(Direction path) const {
    const History& history = history_[path];
    if (state_.paths[path] != PathCondition::kClean) {
        return std::nullopt;
    }
    // A lossy path may fail several times within one outage, and its losses must first age out.
    const std::uint32_t repeats = std::max(history.outages, 1U) - 1 + (history.lossy ? 1 : 0);
    const Duration hold_down = kHoldDownLeast * (1U << std::min(repeats, kHoldDownDoublings));
    return std::max(history.since, *pairs_work_since_) + (repeats > 0 ? memory_ : Duration{}) +
           hold_down + token_;
}

void PathHealth::check_recovered(Instant now, Direction path) {
    // Nodes alternate over their healthy networks, but skip one for a moment when it is late.
    constexpr std::uint32_t kTokensElsewhere = 100;
    constexpr std::chrono::seconds kUnusedMax{2};
    const auto deadline = recovered_by(path);
    History& history = history_[path];
    if (!deadline || now <= *deadline) {
        history.used_at = now;
        history.tokens_elsewhere = 0;
        return;
    }
    const bool by_sender = history.by_sender.fault != totem::link::Fault::kNone;
    if (by_sender || history.by_receiver.fault != totem::link::Fault::kNone) {
        miss(Where{now, by_sender ? path.from : path.to, 1}, "N6",
             "still reports " + name_of(path) + " as faulty, which has been clean for " +
                 text(now - history.since));
    }
    if (history.tokens_elsewhere > kTokensElsewhere && now - history.used_at > kUnusedMax) {
        miss(Where{now, path.from, 1}, "N6",
             "sends no tokens over " + name_of(path) + ", which has been clean for " +
                 text(now - history.since));
    }
}

}  // namespace sim
