// The faults of one run, drawn from its seed within what its profile allows.
#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/config_faults.h"
#include "sim/model/draw_group.h"
#include "sim/model/file_faults.h"
#include "sim/model/migration.h"
#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_faults.h"
#include "sim/model/random.h"
#include "sim/model/single_faults.h"
#include "sim/model/sleep_faults.h"
#include "sim/model/slow_line.h"
#include "sim/model/timers.h"
#include "sim/model/untidy_faults.h"
#include "totem/core/codec.h"
#include "totem/core/trace.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Span {
    std::uint32_t token_ms;
    std::uint32_t chaos_ms;
};

// Times around the protocol's own: a fraction of the token timeout up to a few of them.
Duration draw_while(Draws& draws, const Span& span) {
    const std::uint32_t part =
        draws.pick(std::array<std::uint32_t, 6>{2, 50, 400, 950, 1500, 4000});
    const std::uint64_t ms = std::uint64_t{span.token_ms} * part / 1000 + 1;
    return milliseconds{ms} + microseconds{draws.below(1000)};
}

// A fault of the same kind as `like`, which must have a draw().
FaultKind draw_like(const FaultKind& like, Draws& draws, const Options& options) {
    fault::FaultDraws with{draws, options, find_profile(options.profile)->disk_fates};
    return std::visit(
        [&with]<typename Kind>(const Kind& same) -> FaultKind {
            if constexpr (requires { Kind::draw(with); }) {
                return Kind::draw(with);
            } else {
                static_assert(kPlace<Kind> >= kDrawnKinds && !requires { &Kind::drawn_in; });
                return same;
            }
        },
        like);
}

Fault draw_times(Draws& draws, const Span& span) {
    // One draw per statement: the order of operands is the compiler's choice.
    Duration at = milliseconds{draws.below(span.chaos_ms)};
    at += microseconds{draws.below(1000)};
    return {at, draw_while(draws, span), {}};
}

// Each kind with a drawn_in() has its own draws, so that a new one leaves all other faults alone.
void draw_unnamed_kinds(const Options& options, const Span& span, Schedule& schedule) {
    const auto is_drawn = [&options]<typename Kind>(const Kind& /*kind*/) {
        if constexpr (requires { &Kind::drawn_in; }) {
            return Kind::drawn_in(options);
        }
        return false;
    };
    for (const FaultKind& kind : fault_kinds()) {
        Draws draws(options.seed, Purpose::kSchedule, kind.index());
        for (auto left = std::visit(is_drawn, kind) ? draws.below(3) : 0; left > 0; --left) {
            schedule.push_back(draw_times(draws, span));
            schedule.back().kind = draw_like(kind, draws, options);
        }
    }
}

// No message from `from` reaches `to`.
fault::DropKind no_messages(NodeMask from, NodeMask to) {
    return {{from, to}, totem::FrameType::kData, fault::DropKind::kAll};
}

// Some of the crashes that lose the ring id file damage it instead.
void draw_flips(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFlip);
    for (Fault& fault : schedule) {
        auto* const crash = fault.as<fault::Crash>();
        if (draws.chance(500) && crash != nullptr && crash->disk == DiskFate::kLost) {
            crash->disk = DiskFate::kFlipped;
        }
    }
}

// Half of the pauses are the host's: its clients stand still as well.
void draw_host_pauses(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kHostPause);
    for (Fault& fault : schedule) {
        if (fault.is<fault::Pause>() && draws.chance(500)) {
            fault.kind = fault::HostPause{fault.nodes()};
        }
    }
}

// Wall clocks are set back, by a little or to 1970. Their nodes keep their ring id files then: who
// has neither cannot know which numbers it used (protocol.md, "Start, and ring numbers"). Only
// `hostile-disk` asks for both.
void draw_clocks(const Options& options, Schedule& schedule) {
    const bool hostile = options.profile == "hostile-disk";
    Draws draws(options.seed, Purpose::kWallClock);
    const bool disks = find_profile(options.profile)->disk_fates == kDrawnDiskFates;
    if (!disks || (!hostile && !draws.chance(300))) {
        return;
    }
    const NodeMask wrong = draw_group(draws, options.nodes);
    for (Fault& fault : schedule) {
        auto* const crash = fault.as<fault::Crash>();
        if (crash != nullptr && forgets_numbers(crash->disk) && (crash->nodes & wrong) != 0 &&
            !hostile) {
            crash->disk = DiskFate::kPowerCut;
        }
    }
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    schedule.push_back(
        {milliseconds{draws.below(chaos_ms)},
         {},
         fault::ClockBack{wrong, milliseconds{draws.pick(std::array{10, 3000, 2'000'000'000})}}});
}

// A node hears tokens and no messages for so long that the ring has to go on without it (R12). That
// takes hundreds of rotations, which the faults that are drawn one by one hardly ever last.
void draw_deafness(const Options& options, Schedule& schedule) {
    constexpr std::uint32_t kSoon = 200;
    Draws draws(options.seed, Purpose::kSchedule, 1);
    if (options.nodes < 2 || options.ring.fail_recv_const > kSoon || !draws.chance(500)) {
        return;
    }
    const NodeMask deaf = mask_of(draws.below(options.nodes));
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    schedule.push_back({milliseconds{draws.below(chaos_ms / 2)},
                        4 * Duration{options.ring.token} + seconds{4},
                        no_messages(all_nodes(options.nodes) & ~deaf, deaf)});
}

// Frames travel in pieces only while no network carries them whole. Some pieces then arrive twice.
void draw_repeated_pieces(const Options& options, const Span& span, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kSchedule, kPlace<fault::Mtu>);
    if (options.networks.link_layer != all_nodes(options.nodes) || !draws.chance(150)) {
        return;
    }
    const fault::Paths paths{draw_group(draws, options.nodes), all_nodes(options.nodes)};
    const milliseconds at{draws.below(span.chaos_ms)};
    const milliseconds lasts{2 * span.token_ms + 2000};
    schedule.push_back({at, lasts, fault::Mtu{paths, 576}});
    schedule.push_back({at, lasts, fault::Duplicate{paths, 200, microseconds{100}}});
}

// The last words of a node are lost to all others, who speak behind the gap; then it dies, and
// another one while they recover from that. Who has shown by then that all of it is held must
// deliver what is behind the gap, whatever ring comes next (M11).
void add_last_words(Draws& draws, const Options& options, Duration at, Schedule& schedule) {
    const NodeMask one = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~one;
    const NodeMask next = mask_of(draws.below(options.nodes));
    const Duration away = 4 * Duration{options.ring.token};
    schedule.push_back({at, milliseconds{200}, no_messages(one, others)});
    schedule.push_back({at, {}, fault::Burst{one, 2}});
    schedule.push_back({at + milliseconds{20}, {}, fault::Burst{others, 1}});
    schedule.push_back({at + milliseconds{60 + draws.below(60)}, away, fault::Crash{one}});
    schedule.push_back({at + milliseconds{50}, away,
                        fault::Ambush{next, totem::State::kRecovery, draws.between(4, 40)}});
}

void draw_last_words(const Options& options, Schedule& schedule) {
    constexpr std::uint32_t kTimes = 4;
    Draws draws(options.seed, Purpose::kSchedule, 2);
    const auto span = static_cast<std::uint32_t>(options.heal_at / milliseconds{kTimes});
    for (std::uint32_t i = 0; i < kTimes; ++i) {
        add_last_words(draws, options, milliseconds{i * span + draws.below(span)}, schedule);
    }
}

// Whatever else is drawn, twice a node is away for longer than the others wait for it: each time
// its leaving and its return are two rings, or three.
void draw_absences(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kSchedule, 3);
    const auto quarter_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{4});
    for (const std::uint32_t quarter : {1U, 2U}) {
        const Duration at = milliseconds{quarter * quarter_ms + draws.below(quarter_ms)};
        schedule.push_back({at, 4 * Duration{options.ring.token},
                            fault::Crash{mask_of(draws.below(options.nodes))}});
    }
}

// A member misses all messages while everybody sends as much as the ring carries; then another one
// dies. Each of the rest has to send again what was missed, together more than one forming ring can
// take.
void draw_flood(const Options& options, Schedule& schedule) {
    constexpr std::uint32_t kMessages = 1000;  // what a client keeps that its daemon does not take
    Draws draws(options.seed, Purpose::kFlood, 1);
    const std::uint32_t deaf = draws.below(options.nodes);
    const NodeMask everybody = all_nodes(options.nodes);
    // Before any absence.
    const auto eighth_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{8});
    const Duration at = milliseconds{eighth_ms + draws.below(eighth_ms)};
    const Duration missed = milliseconds{draws.between(400, 800)};
    schedule.push_back({at, {}, fault::Burst{everybody, kMessages}});
    schedule.push_back({at, missed, no_messages(everybody & ~mask_of(deaf), mask_of(deaf))});
    schedule.push_back({at + missed, 4 * Duration{options.ring.token},
                        fault::Crash{mask_of((deaf + 1) % options.nodes)}});
}

// An administrator who has lowered the expected votes often edits corosync.conf next.
void draw_reloads(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kReload, 1);
    for (const Fault& fault : Schedule(schedule)) {
        const Duration at = fault.at + milliseconds{draws.between(20, 300)};
        if (fault.is<fault::Expect>() && at < options.heal_at && draws.chance(500)) {
            schedule.push_back({at, {}, fault::Reload{fault.nodes()}});
        }
    }
}

// The nodes do not reload at the same moment. Short timers leave no room for a lower token.
void draw_token_change(const Options& options, const Span& span, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kSchedule, kPlace<fault::SetToken>);
    if (options.timers != Timers::kShipped || options.nodes < 2 || !draws.chance(250)) {
        return;
    }
    const NodeMask early = draw_group(draws, options.nodes);
    const std::uint32_t percent = draws.between(50, 90);
    Duration at = milliseconds{draws.below(span.chaos_ms)};
    for (const NodeMask nodes : {early, all_nodes(options.nodes) & ~early}) {
        if (at < options.heal_at) {
            schedule.push_back(
                {at, milliseconds{span.chaos_ms / 4}, fault::SetToken{nodes, percent}});
        }
        at += draw_while(draws, span);
    }
}

void draw_key_changes(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kSchedule, kPlace<fault::ChangeKey>);
    const auto quarter_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{4});
    const bool has_key = options.sealed && options.layer == Layer::kStack;
    for (std::uint32_t quarter = 0; has_key && quarter < 2; ++quarter) {
        const milliseconds at{(quarter + 1) * quarter_ms + draws.below(quarter_ms / 2 + 1)};
        const milliseconds lasts{draws.pick(std::array{1, 20, 500})};
        schedule.push_back({at, lasts, fault::ChangeKey{draw_group(draws, options.nodes)}});
    }
}

void draw_ring_episodes(const Options& options, const Span& span, Schedule& schedule) {
    if ((find_profile(options.profile)->kinds & kBits<fault::Corrupt>) != 0) {
        draw_deafness(options, schedule);
        draw_repeated_pieces(options, span, schedule);
        draw_token_change(options, span, schedule);
    }
    if (options.flood) {
        draw_flood(options, schedule);
    }
}

void draw_config_episodes(const Options& options, Schedule& schedule) {
    if (draw_untidy_faults(options, schedule)) {
        return;
    }
    if (Draws(options.seed, Purpose::kConfig, 4).chance(400)) {
        draw_quorum_faults(options, schedule);
    }
    draw_config_faults(options, schedule);
}

// The times of faults are multiples of the timeout that excludes a node.
Span span_of(const Options& options) {
    const bool shipped = options.timers == Timers::kShipped;
    return {
        static_cast<std::uint32_t>((shipped ? shipped_detection() : options.ring.token).count()),
        static_cast<std::uint32_t>(options.heal_at / milliseconds{1})};
}

// Swarm: each kind is in with three chances of five; none left means all.
std::vector<FaultKind> draw_kinds(Draws& draws, KindMask possible) {
    KindMask enabled = 0;
    for (std::uint32_t kind = 0; kind < kDrawnKinds; ++kind) {
        enabled |= draws.chance(600) ? KindMask{1} << kind : 0;
    }
    enabled = (enabled & possible) == 0 ? possible : enabled & possible;
    std::vector<FaultKind> kinds;
    for (std::uint32_t kind = 0; kind < kDrawnKinds; ++kind) {
        if ((enabled >> kind & 1U) != 0) {
            kinds.push_back(fault_kinds().at(kind));
        }
    }
    return kinds;
}

}  // namespace

Schedule draw_schedule(const Options& options) {
    const Profile& profile = *find_profile(options.profile);
    Draws draws(options.seed, Purpose::kSchedule);
    const std::vector<FaultKind> kinds = draw_kinds(draws, profile.kinds);
    Schedule schedule = draw_lone_stall(options);
    if (!schedule.empty()) {
        return schedule;
    }
    if (kinds.empty()) {
        draw_single_faults(options, schedule);
        draw_slow_line(options, schedule);
        draw_sleep_faults(options, schedule);
        draw_migration(options, schedule);
        draw_key_changes(options, schedule);
        return schedule;
    }
    const Span span = span_of(options);
    const std::uint32_t count = draws.between(profile.faults_least, profile.faults_most);
    for (std::uint32_t i = 0; i < count; ++i) {
        const FaultKind& kind = kinds.at(draws.below(static_cast<std::uint32_t>(kinds.size())));
        Fault fault = draw_times(draws, span);
        // A failure during the recovery from a failure: soon after the last one began, or ended.
        if (!schedule.empty() && draws.chance(300)) {
            const Fault& last = schedule.back();
            const Duration soon = draw_while(draws, {60, 0}) / 4;
            const Duration from = draws.chance(500) ? last.at + last.lasts : last.at;
            // Whole microseconds, as scenario files have them.
            fault.at = std::chrono::duration_cast<microseconds>(
                std::min<Duration>(from + soon, options.heal_at - milliseconds{1}));
        }
        fault.kind = draw_like(kind, draws, options);
        schedule.push_back(fault);
    }
    if (options.files.on) {
        draw_file_faults(options, schedule);
    }
    draw_ring_episodes(options, span, schedule);
    if (runs_config(options)) {
        draw_config_episodes(options, schedule);
    } else if (draws_quorum(options.profile)) {
        draw_quorum_faults(options, schedule);
        draw_reloads(options, schedule);
    } else if (profile.kinds == kEverything && !options.files.on) {
        draw_absences(options, schedule);
    }
    if (profile.kinds == kAmbushes && options.nodes > 2) {
        draw_last_words(options, schedule);
    }
    draw_key_changes(options, schedule);
    draw_flips(options, schedule);
    draw_host_pauses(options, schedule);
    draw_clocks(options, schedule);
    draw_unnamed_kinds(options, span, schedule);
    std::ranges::stable_sort(schedule, {}, &Fault::at);
    return schedule;
}

}  // namespace sim
