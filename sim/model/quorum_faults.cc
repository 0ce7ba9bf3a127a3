#include "sim/model/quorum_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"
#include "totem/client/messages.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// One of `nodes`, which must not be empty.
NodeMask draw_one(Draws& draws, NodeMask nodes) {
    for (std::uint32_t skip = draws.below(count_of(nodes)); skip > 0; --skip) {
        nodes &= nodes - 1;
    }
    return nodes & ~(nodes - 1);
}

NodeMask highest_of(NodeMask nodes) {
    while (count_of(nodes) > 1) {
        nodes &= nodes - 1;
    }
    return nodes;
}

NodeMask draw_some(Draws& draws, NodeMask nodes, std::uint32_t count) {
    NodeMask some = 0;
    while (count_of(some) < std::min(count, count_of(nodes))) {
        some |= draw_one(draws, nodes & ~some);
    }
    return some;
}

votequorum::TieBreaker draw_tie_breaker(Draws& draws, std::uint32_t nodes) {
    using Kind = votequorum::TieBreaker::Kind;
    votequorum::TieBreaker tie_breaker{
        draws.pick(std::array{Kind::kLowest, Kind::kLowest, Kind::kHighest, Kind::kList})};
    if (tie_breaker.kind == Kind::kList) {
        const std::uint32_t first = draws.below(nodes);
        tie_breaker.list = {id_of(first), id_of((first + 1) % nodes)};
    }
    return tie_breaker;
}

// The option that a seed is mainly about. Others join it now and then.
enum class Theme : std::uint8_t { kPlain, kTwoNode, kLastMan, kTieBreaker, kDownscale, kDevice };

std::uint32_t draw_cluster_size(Draws& draws, Theme theme, std::uint32_t nodes) {
    if (nodes <= 2 || theme == Theme::kTwoNode || (theme == Theme::kDevice && draws.chance(500))) {
        return std::min(nodes, 2U);
    }
    if (theme == Theme::kTieBreaker && draws.chance(600)) {
        return nodes / 2 * 2;
    }
    return draws.chance(600) ? nodes : draws.between(2, nodes);
}

void draw_uneven_votes(Draws& draws, Options& options) {
    const NodeMask listed = first_config(options).listed;
    const NodeMask heavy = draw_one(draws, listed);
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        if ((listed & mask_of(node)) != 0) {
            options.votes.give(node, heavy == mask_of(node) ? draws.between(2, 3) : draws.below(3));
        }
    }
}

void draw_options_without_device(Draws& draws, Theme theme, Options& options) {
    const auto with = [&](Theme option) { return theme == option || draws.chance(150); };
    QuorumOptions& quorum = options.quorum;
    options.two_node = with(Theme::kTwoNode);
    if (with(Theme::kTieBreaker)) {
        quorum.tie_breaker = draw_tie_breaker(draws, options.nodes);
    }
    if (with(Theme::kLastMan)) {
        quorum.last_man_standing = milliseconds{draws.pick(std::array{200, 1000, 2000})};
        options.wait_for_all = draws.chance(750);
    } else if (theme != Theme::kTwoNode && draws.chance(theme == Theme::kPlain ? 500 : 200)) {
        draw_uneven_votes(draws, options);
    }
    if (with(Theme::kDownscale)) {
        quorum.downscale_to = std::min(3U, first_config(options).total());
    }
    quorum.never_wait = !options.wait_for_all && draws.chance(200);
    if (!check_quorum_options(options)) {
        options.wait_for_all = true;
        quorum.never_wait = false;
    }
}

class QuorumFaults {
  public:
    QuorumFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kQuorum, 1),
          config_(first_config(options)),
          size_(count_of(config_.listed)),
          pace_(failover_time(options) + options.quorum.last_man_standing +
                (config_.device_votes != 0 ? options_->quorum.arbiter_timeout() : milliseconds{0}) +
                milliseconds{600}) {}

    void draw() {
        for (Duration at = some_time() / 8 + pace_; size_ > 1 && at < options_->heal_at;) {
            at = add_episode(at) + pace_;
            at += some_time() / 8;
        }
        add_edits();
        add_commands();
        add_device_faults();
        add_large_messages();
        add_slow_ring_id_writes();
        std::erase_if(*schedule_,
                      [&](const Fault& fault) { return fault.at >= options_->heal_at; });
    }

  private:
    void add(const Fault& fault) { schedule_->push_back(fault); }
    void add_cut(Duration at, Duration lasts, NodeMask side) {
        add({at, lasts, fault::Cut{{side, all_nodes(options_->nodes) & ~side}, true}});
    }
    // A multiple of eight microseconds, so that its parts are whole ones, as in a scenario file.
    Duration some_time() {
        return microseconds{8} *
               draws_.below(static_cast<std::uint32_t>(options_->heal_at / microseconds{8}));
    }
    Duration soon_after_a_fault() {
        const Fault& fault =
            schedule_->at(draws_.below(static_cast<std::uint32_t>(schedule_->size())));
        const Duration from = draws_.chance(500) ? fault.at : fault.at + fault.lasts;
        return from + microseconds{draws_.below(50'000)};
    }
    Duration some_moment() {
        return !schedule_->empty() && draws_.chance(500) ? soon_after_a_fault() : some_time();
    }
    NodeMask one_listed() { return draw_one(draws_, config_.listed); }

    // The same split again, at some point of the last round of the merged ring's synchronisation.
    Duration add_split_in_sync(Duration at, NodeMask side) {
        const Latency& hop = options_->latency;
        const auto rotation =
            static_cast<std::uint32_t>((hop.least + hop.scale) * size_ / microseconds{1});
        add({at, 2 * pace_,
             fault::CutAtRecord{side, all_nodes(options_->nodes) & ~side,
                                microseconds{draws_.below(rotation + 1)}, true}});
        return at + 2 * pace_;
    }

    // Each episode returns the time at which it ends.
    Duration add_episode(Duration at) {
        const QuorumOptions& quorum = options_->quorum;
        const bool shrinks = quorum.last_man_standing.count() != 0 || quorum.downscale_to != 0;
        if (draws_.chance(shrinks ? 600 : 150)) {
            return add_losses_one_by_one(at);
        }
        if (draws_.chance(quorum.tie_breaker.on() || config_.device_votes != 0 ? 600 : 200)) {
            return add_even_split(at);
        }
        return draws_.chance(waits_for_all(*options_) ? 650 : 100) ? add_loss_of_new_quorum(at)
                                                                   : add_override(at);
    }

    // Nodes go one at a time, and all come back at once.
    Duration add_losses_one_by_one(Duration at) {
        const std::uint32_t losses = draws_.between(size_ / 2, size_ - 1);
        const Duration end = at + pace_ * losses;
        const bool from_the_top = draws_.chance(500);
        NodeMask left = config_.listed;
        for (std::uint32_t loss = 0; loss < losses; ++loss, at += pace_) {
            const NodeMask node = from_the_top ? highest_of(left) : draw_one(draws_, left);
            left &= ~node;
            if (draws_.chance(options_->quorum.downscale_to != 0 ? 850 : 200)) {
                add({at, end - at, fault::Leave{node}});
            } else if (draws_.chance(600)) {
                add({at, end - at, fault::Crash{node}});
            } else {
                add_cut(at, end - at, node);
            }
        }
        return draws_.chance(700) ? add_split_in_sync(end, left) : end;
    }

    // At once, or while a node that was down is joining.
    Duration add_even_split(Duration at) {
        const NodeMask half = draw_some(draws_, config_.listed, size_ / 2);
        if (draws_.chance(400)) {
            add_cut(at, 2 * pace_, half);
            return at + 2 * pace_;
        }
        const NodeMask decider = mask_of(tie_break_node(*options_, config_));
        add({at, pace_, fault::Crash{draws_.chance(600) ? decider : one_listed()}});
        return add_split_in_sync(at + pace_, half);
    }

    // All nodes but one restart. That one regains quorum with them, and loses it before it can say
    // so: a minority is cut off, and the others restart again.
    Duration add_loss_of_new_quorum(Duration at) {
        const NodeMask node = one_listed();
        const NodeMask others = config_.listed & ~node;
        add({at, pace_, fault::Crash{others}});
        add({at + pace_, 2 * pace_,
             fault::CutAtRecord{
                 node,
                 draw_some(draws_, others, draws_.between(1, std::max(1U, (size_ - 1) / 2)))}});
        return at + 3 * pace_;
    }

    // A minority is told to go on. A node restarts just before that, or some time after it.
    Duration add_override(Duration at) {
        const NodeMask side = draw_some(draws_, config_.listed, draws_.between(1, size_ / 2));
        const NodeMask node = draw_one(draws_, side);
        const Duration asked = at + pace_;
        add({asked,
             {},
             fault::Expect{node, std::max(1U, config_.votes_of(side)) + config_.device_votes}});
        if (side != node && draws_.chance(500)) {
            add({asked - milliseconds{20}, pace_, fault::Crash{draw_one(draws_, side & ~node)}});
            add_cut(at, pace_ + milliseconds{1}, side);
            return asked + pace_;
        }
        const Duration lasts = milliseconds{draws_.between(1, 2000)};
        add({asked + pace_ / 2, lasts, fault::Crash{draws_.chance(600) ? node : one_listed()}});
        add_cut(at, 3 * pace_, side);
        return at + 3 * pace_;
    }

    // Each edit changes the total by one vote at most, so majorities before and after it overlap.
    void add_edits() {
        const QuorumOptions& quorum = options_->quorum;
        const bool last_man = quorum.last_man_standing.count() != 0;
        const bool needs_even = last_man && quorum.tie_breaker.on() && !waits_for_all(*options_);
        if (quorum.downscale_to != 0 || quorum.device_votes > 1 || needs_even ||
            !draws_.chance(600)) {
            return;
        }
        if (!last_man && draws_.chance(250)) {
            const NodeMask node = one_listed();
            const std::uint32_t votes = config_.votes_of(node);
            add({some_time(), 4 * pace_, fault::SetVotes{node, votes < 2 ? votes + 1 : votes - 1}});
            return;
        }
        NodeMask listed = config_.listed;
        Duration at{};
        for (std::uint32_t left = draws_.between(1, 4); left > 0; --left) {
            const NodeMask node = mask_of(draws_.below(options_->nodes));
            const bool removes = (listed & node) != 0;
            at += some_time() / 4;
            if (config_.votes.of_all(node) <= 1 && (!removes || count_of(listed) > 2)) {
                add({at, 4 * pace_,
                     removes ? FaultKind{fault::RemoveNode{node}} : fault::AddNode{node}});
                listed ^= node;
            }
        }
    }

    void add_commands() {
        for (std::uint32_t left = draws_.below(4); left > 0; --left) {
            add({some_moment(),
                 {},
                 fault::Reload{draws_.chance(700) ? all_nodes(options_->nodes) : one_listed()}});
        }
        if (waits_for_all(*options_) && draws_.chance(200)) {
            add({some_time(), {}, fault::CancelWait{one_listed()}});
        }
    }

    void add_device_faults() {
        const std::array<FaultKind, 5> kinds = {fault::DeviceSlow{}, fault::DeviceCut{},
                                                fault::DeviceCrash{}, fault::ArbiterCrash{},
                                                fault::HostPause{}};
        for (std::uint32_t left = config_.device_votes != 0 ? draws_.below(6) : 0; left > 0;
             --left) {
            Fault fault{.kind = draws_.pick(kinds)};
            fault.at = some_moment();
            fault.lasts = milliseconds{draws_.pick(std::array{300, 1200, 3000, 8000})};
            fault.set_nodes(draws_.chance(300) ? config_.listed : one_listed());
            if (auto* const slow = fault.as<fault::DeviceSlow>()) {
                slow->period = milliseconds{draws_.pick(std::array{200, 600, 1200, 2000})};
            }
            add(fault);
        }
    }

    // Early enough for a slow ring to have sent them by the first heal.
    void add_large_messages() {
        constexpr std::array<std::uint32_t, 4> kSizes = {20'000, 70'000, 400'000,
                                                         totem::client::kMessageMax};
        for (std::uint32_t left = draws_.chance(400) ? draws_.between(1, 2) : 0; left > 0; --left) {
            const Duration at = std::max<Duration>(some_moment() - milliseconds{100}, {});
            if (at < options_->heal_at * 3 / 4) {
                add({at, {}, fault::LargeMessage{one_listed(), draws_.pick(kSizes)}});
            }
        }
    }

    // A node that boots starts far above all ring numbers, so the others must store a new bound.
    // Here one of them has not stored the first when the next is due.
    void add_slow_ring_id_writes() {
        if (size_ < 2 || !draws_.chance(250)) {
            return;
        }
        const NodeMask slow = one_listed();
        Duration at = some_time();
        add({at, std::chrono::seconds{2},
             fault::SlowDisk{slow, milliseconds{draws_.pick(std::array{1000, 4000})}}});
        for (std::uint32_t left = draws_.between(2, 3); left > 0; --left) {
            at += milliseconds{draws_.between(50, 400)};
            add({at, milliseconds{10},
                 fault::Crash{draw_one(draws_, config_.listed & ~slow), DiskFate::kPowerCut}});
        }
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    ClusterConfig config_;
    std::uint32_t size_;  // of the first node list
    Duration pace_;       // enough for a ring to form, and for its expected votes to follow
};

}  // namespace

void draw_quorum_options(Options& options) {
    Draws draws(options.seed, Purpose::kQuorum);
    const Theme theme = draws.pick(std::array{
        Theme::kPlain, Theme::kTwoNode, Theme::kLastMan, Theme::kLastMan, Theme::kTieBreaker,
        Theme::kTieBreaker, Theme::kDownscale, Theme::kDevice, Theme::kDevice});
    const NodeMask everybody = all_nodes(options.nodes);
    const std::uint32_t size = draw_cluster_size(draws, theme, options.nodes);
    options.votes = {};
    options.two_node = false;
    options.wait_for_all = draws.chance(300);
    options.quorum.unlisted = everybody & ~draw_some(draws, everybody, size);
    options.quorum.tracks_votes = draws.chance(100);
    if (theme == Theme::kDevice) {
        options.quorum.device_votes = size > 2 && draws.chance(400) ? size - 1 : 1;
    } else {
        draw_options_without_device(draws, theme, options);
    }
    options.load.every *= options.files.on ? 1 : 4;  // these runs are about membership
    options.files.acknowledger_stays_down =
        options.files.acknowledger_stays_down && !waits_for_all(options);
}

void draw_quorum_faults(const Options& options, Schedule& schedule) {
    QuorumFaults(options, schedule).draw();
}

}  // namespace sim
