// The faults of one run, drawn from its seed within what its profile allows.
#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/file_faults.h"
#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_faults.h"
#include "sim/model/random.h"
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

void draw_link_fault(Draws& draws, std::uint32_t nodes, Fault& fault) {
    const bool everywhere = draws.chance(400);
    fault.from = everywhere ? all_nodes(nodes) : draw_group(draws, nodes);
    fault.to = everywhere ? all_nodes(nodes) : draw_group(draws, nodes);
    switch (fault.kind) {
        case FaultKind::kLoss:
            fault.value = draws.pick(std::array<std::uint32_t, 4>{20, 100, 300, 700});
            return;
        case FaultKind::kDuplicate:
        case FaultKind::kReorder:
            fault.value = draws.pick(std::array<std::uint32_t, 3>{20, 100, 200});
            fault.extra = draws.pick(std::array<std::uint32_t, 4>{1, 5, 30, 500});
            return;
        case FaultKind::kLatency:
            fault.value = draws.pick(std::array<std::uint32_t, 3>{1000, 10000, 100000});
            return;
        case FaultKind::kBandwidth:
            fault.value = draws.pick(std::array<std::uint32_t, 3>{50, 500, 5000});
            fault.extra = draws.pick(std::array<std::uint32_t, 3>{3000, 30000, 200000});
            return;
        case FaultKind::kCorrupt:
        case FaultKind::kReplay:
            fault.value = draws.pick(std::array<std::uint32_t, 3>{10, 50, 200});
            fault.extra = draws.pick(std::array<std::uint32_t, 3>{1, 4, 15});
            return;
        case FaultKind::kDropKind:
            fault.value = draws.below(6);
            // A few of them, or all: a node that hears everything but messages must go (R12).
            fault.extra = draws.chance(150) ? 1'000'000 : draws.between(1, 4);
            return;
        default:
            break;
    }
    if (fault.kind == FaultKind::kCut) {
        fault.from = draw_group(draws, nodes);
        fault.to = draws.chance(700) ? all_nodes(nodes) & ~fault.from : draw_group(draws, nodes);
        fault.value = draws.chance(600) ? 1 : 0;
    }
}

void draw_node_fault(Draws& draws, const Options& options, std::uint32_t disk_fates, Fault& fault) {
    fault.from = mask_of(draws.below(options.nodes));
    switch (fault.kind) {
        case FaultKind::kCrash:
            fault.from = draws.chance(150) ? draw_group(draws, options.nodes) : fault.from;
            fault.value = draws.chance(600) ? 0 : draws.below(disk_fates);
            fault.extra = draws.chance(500) ? 0 : draws.between(1, 6);
            return;
        case FaultKind::kAmbush:
            fault.value = static_cast<std::uint32_t>(draws.pick(
                std::array<totem::State, 4>{totem::State::kRecovery, totem::State::kRecovery,
                                            totem::State::kCommit, totem::State::kGather}));
            fault.extra = draws.between(1, 24);
            return;
        case FaultKind::kPause:
            fault.from = draws.chance(150) ? draw_group(draws, options.nodes) : fault.from;
            return;
        case FaultKind::kSlow:
            fault.value = draws.pick(std::array<std::uint32_t, 4>{100, 500, 2000, 10000});
            return;
        case FaultKind::kClockJump:
            fault.value = draws.pick(std::array<std::uint32_t, 4>{5, 100, 1000, 10000});
            return;
        case FaultKind::kSlowDisk:
            fault.value = draws.pick(std::array<std::uint32_t, 4>{5, 100, 1000, 10000});
            return;
        case FaultKind::kBurst:
            fault.value = draws.pick(std::array<std::uint32_t, 3>{20, 100, 400});
            return;
        case FaultKind::kClientCrash:
        case FaultKind::kClientPause:
            fault.extra = draws.below(options.clients);
            return;
        default:
            return;
    }
}

// Some of the crashes that lose the ring id file damage it instead.
void draw_flips(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFlip);
    for (Fault& fault : schedule) {
        const bool lost = fault.kind == FaultKind::kCrash &&
                          fault.value == static_cast<std::uint32_t>(DiskFate::kLost);
        if (draws.chance(500) && lost) {
            fault.value = static_cast<std::uint32_t>(DiskFate::kFlipped);
        }
    }
}

// Half of the pauses are the host's: its clients stand still as well.
void draw_host_pauses(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kHostPause);
    for (Fault& fault : schedule) {
        if (fault.kind == FaultKind::kPause && draws.chance(500)) {
            fault.kind = FaultKind::kHostPause;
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
        const bool forgets =
            fault.kind == FaultKind::kCrash && forgets_numbers(static_cast<DiskFate>(fault.value));
        if (forgets && (fault.from & wrong) != 0 && !hostile) {
            fault.value = static_cast<std::uint32_t>(DiskFate::kPowerCut);
        }
    }
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    schedule.push_back(
        {.kind = FaultKind::kClockBack,
         .at = milliseconds{draws.below(chaos_ms)},
         .from = wrong,
         .value = draws.pick(std::array<std::uint32_t, 3>{10, 3000, 2'000'000'000})});
}

// A node hears tokens and no messages for so long that the ring has to go on without it (R12). That
// takes hundreds of rotations, which the faults that are drawn one by one hardly ever last.
void draw_deafness(const Options& options, Schedule& schedule) {
    constexpr std::uint32_t kSoon = 200;
    Draws draws(options.seed, Purpose::kSchedule, 1);
    if (options.nodes < 2 || options.ring.fail_recv_const > kSoon || !draws.chance(150)) {
        return;
    }
    const NodeMask deaf = mask_of(draws.below(options.nodes));
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    schedule.push_back({.kind = FaultKind::kDropKind,
                        .at = milliseconds{draws.below(chaos_ms / 2)},
                        .lasts = 4 * Duration{options.ring.token} + seconds{4},
                        .from = all_nodes(options.nodes) & ~deaf,
                        .to = deaf,
                        .value = static_cast<std::uint32_t>(totem::FrameType::kData),
                        .extra = 1'000'000});
}

// The last words of a node are lost to all others, who speak behind the gap; then it dies, and
// another one while they recover from that. Who has shown by then that all of it is held must
// deliver what is behind the gap, whatever ring comes next (M11).
void add_last_words(Draws& draws, const Options& options, Duration at, Schedule& schedule) {
    const NodeMask one = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~one;
    const NodeMask next = mask_of(draws.below(options.nodes));
    const Duration away = 4 * Duration{options.ring.token};
    schedule.push_back({.kind = FaultKind::kDropKind,
                        .at = at,
                        .lasts = milliseconds{200},
                        .from = one,
                        .to = others,
                        .value = static_cast<std::uint32_t>(totem::FrameType::kData),
                        .extra = 1'000'000});
    schedule.push_back({.kind = FaultKind::kBurst, .at = at, .from = one, .value = 2});
    schedule.push_back(
        {.kind = FaultKind::kBurst, .at = at + milliseconds{20}, .from = others, .value = 1});
    schedule.push_back({.kind = FaultKind::kCrash,
                        .at = at + milliseconds{60 + draws.below(60)},
                        .lasts = away,
                        .from = one});
    schedule.push_back({.kind = FaultKind::kAmbush,
                        .at = at + milliseconds{50},
                        .lasts = away,
                        .from = next,
                        .value = static_cast<std::uint32_t>(totem::State::kRecovery),
                        .extra = draws.between(4, 40)});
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
        schedule.push_back({.kind = FaultKind::kCrash,
                            .at = at,
                            .lasts = 4 * Duration{options.ring.token},
                            .from = mask_of(draws.below(options.nodes))});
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
    schedule.push_back(
        {.kind = FaultKind::kBurst, .at = at, .from = everybody, .value = kMessages});
    schedule.push_back({.kind = FaultKind::kDropKind,
                        .at = at,
                        .lasts = missed,
                        .from = everybody & ~mask_of(deaf),
                        .to = mask_of(deaf),
                        .value = static_cast<std::uint32_t>(totem::FrameType::kData),
                        .extra = 1'000'000});
    schedule.push_back({.kind = FaultKind::kCrash,
                        .at = at + missed,
                        .lasts = 4 * Duration{options.ring.token},
                        .from = mask_of((deaf + 1) % options.nodes)});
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
            kinds.push_back(static_cast<FaultKind>(kind));
        }
    }
    return kinds;
}

}  // namespace

Schedule draw_schedule(const Options& options) {
    const Profile& profile = *find_profile(options.profile);
    Draws draws(options.seed, Purpose::kSchedule);
    const std::vector<FaultKind> kinds = draw_kinds(draws, profile.kinds);
    Schedule schedule;
    if (kinds.empty()) {
        return schedule;
    }
    const Span span{static_cast<std::uint32_t>(options.ring.token.count()),
                    static_cast<std::uint32_t>(options.heal_at / milliseconds{1})};
    const std::uint32_t count = draws.between(profile.faults_least, profile.faults_most);
    for (std::uint32_t i = 0; i < count; ++i) {
        Fault fault;
        fault.kind = kinds.at(draws.below(static_cast<std::uint32_t>(kinds.size())));
        // One draw per statement: the order of operands is the compiler's choice.
        fault.at = milliseconds{draws.below(span.chaos_ms)};
        fault.at += microseconds{draws.below(1000)};
        fault.lasts = draw_while(draws, span);
        // A failure during the recovery from a failure: soon after the last one began, or ended.
        if (!schedule.empty() && draws.chance(300)) {
            const Fault& last = schedule.back();
            const Duration soon = draw_while(draws, {60, 0}) / 4;
            const Duration from = draws.chance(500) ? last.at + last.lasts : last.at;
            // Whole microseconds, as scenario files have them.
            fault.at = std::chrono::duration_cast<microseconds>(
                std::min<Duration>(from + soon, options.heal_at - milliseconds{1}));
        }
        if (is_link_fault(fault.kind)) {
            draw_link_fault(draws, options.nodes, fault);
        } else {
            draw_node_fault(draws, options, profile.disk_fates, fault);
        }
        schedule.push_back(fault);
    }
    if (options.files.on) {
        draw_file_faults(options, schedule);
    }
    if ((profile.kinds & bit(FaultKind::kCorrupt)) != 0) {
        draw_deafness(options, schedule);
    }
    if (options.flood) {
        draw_flood(options, schedule);
    }
    if (draws_quorum(options.profile)) {
        draw_quorum_faults(options, schedule);
    } else if (profile.kinds == kEverything && !options.files.on) {
        draw_absences(options, schedule);
    }
    if (profile.kinds == kAmbushes && options.nodes > 2) {
        draw_last_words(options, schedule);
    }
    draw_flips(options, schedule);
    draw_host_pauses(options, schedule);
    draw_clocks(options, schedule);
    std::ranges::stable_sort(schedule, {}, &Fault::at);
    return schedule;
}

}  // namespace sim
