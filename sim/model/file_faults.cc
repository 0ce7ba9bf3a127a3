#include "sim/model/file_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/moments.h"
#include "sim/model/override_faults.h"
#include "sim/model/profile.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"
#include "totem/core/codec.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

Duration some_while(Draws& draws) {
    constexpr std::array<std::uint32_t, 6> kMost = {2, 20, 200, 1000, 4000, 12000};
    const microseconds part{draws.below(1000)};
    return milliseconds{1 + draws.below(draws.pick(kMost))} + part;
}

Fault power_cut_of_all(Draws& draws, const Options& options) {
    return {{},
            milliseconds{1 + draws.below(3000)},
            fault::Crash{all_nodes(options.nodes), DiskFate::kPowerCut}};
}

// Of the first `fates` of DiskFate.
DiskFate some_fate(Draws& draws, std::uint32_t fates) {
    return static_cast<DiskFate>(draws.below(fates));
}

Fault crash_of_a_cfsd(Draws& draws, const Options& options) {
    const NodeMask node = mask_of(draws.below(options.nodes));
    return {{}, some_while(draws), fault::ClientCrash{node, kCfsd, some_fate(draws, 2)}};
}

fault::Cut cut_off(NodeMask side, const Options& options) {
    return {{side, all_nodes(options.nodes) & ~side}, true};
}

Fault one_fault(Draws& draws, const Options& options) {
    const fault::ClientCrash dies{.client = kCfsd};
    const fault::ClientPause stalls{.client = kCfsd};
    Fault fault{.kind = draws.pick(std::array<FaultKind, 10>{
                    dies, dies, dies, stalls, stalls, fault::Crash{}, fault::Cut{},
                    fault::SlowDisk{}, fault::DiskFull{}, fault::DiskFails{}})};
    NodeMask nodes = mask_of(draws.below(options.nodes));
    fault.lasts = some_while(draws);
    const std::uint32_t effects = fault.is<fault::Crash>() ? draws.below(5) : 0;
    if (draws.chance(150)) {
        nodes |= draw_any_nodes(draws, options.nodes);
    }
    fault.set_nodes(nodes);
    if (auto* const slow = fault.as<fault::SlowDisk>()) {
        slow->sync = milliseconds{draws.pick(std::array{20, 200, 2000, 10000})};
    } else if (fault.is<fault::Cut>()) {
        fault.kind = cut_off(nodes, options);
    } else if (auto* const crash = fault.as<fault::ClientCrash>()) {
        crash->disk = draws.chance(500)
                          ? DiskFate::kKept
                          : some_fate(draws, options.files.stores_forget ? kDrawnDiskFates : 2);
    } else if (fault.is<fault::Crash>()) {
        fault.kind = fault::Crash{nodes, some_fate(draws, 2), effects};
    }
    return fault;
}

// One node stores what was ordered, the others' disks are slow; then these lose their power and go
// on without it. What it has and nobody else is a tail, longer than what comes after it.
void add_tail(Draws& draws, const Options& options, Duration at, Schedule& schedule) {
    const NodeMask one = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~one;
    const Duration slow = milliseconds{50 + draws.below(2000)};
    const Duration away = milliseconds{500 + draws.below(4000)};
    schedule.push_back({at, slow, fault::SlowDisk{others, milliseconds{5000}}});
    schedule.push_back({at + slow, away, cut_off(one, options)});
    schedule.push_back(
        {at + slow, milliseconds{1 + draws.below(50)}, fault::Crash{others, DiskFate::kPowerCut}});
}

// What one node says is lost while its tokens arrive; then it is cut off. It has delivered its own
// operations, the others go on behind the gap: one place in the order, two operations delivered.
void add_gap(Draws& draws, const Options& options, Duration at, std::uint32_t lost_ms_max,
             Schedule& schedule) {
    const NodeMask one = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~one;
    const Duration lost = milliseconds{20 + draws.below(lost_ms_max)};
    const Duration away = milliseconds{500 + draws.below(3000)};
    schedule.push_back(
        {at, lost, fault::DropKind{{one, others}, totem::FrameType::kData, fault::DropKind::kAll}});
    schedule.push_back({at + lost, away, cut_off(one, options)});
}

// A short gap seldom holds an operation of each side, since callers think for up to 600 ms.
void add_long_gaps(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 9);
    if (options.nodes == 1 || !draws.chance(400)) {
        return;
    }
    const auto third_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{3});
    for (const std::uint32_t third : {0U, 1U}) {
        add_gap(draws, options, milliseconds{third * third_ms + draws.below(third_ms)}, 1500,
                schedule);
    }
}

// A node is alone for longer than a caller waits for what it has sent.
Fault long_cut(Draws& draws, const Options& options) {
    const NodeMask one = mask_of(draws.below(options.nodes));
    return {{}, milliseconds{13'000 + draws.below(4000)}, cut_off(one, options)};
}

Fault override_of(Draws& draws, const Options& options) {
    return {.kind = fault::Expect{mask_of(draws.below(options.nodes)),
                                  1 + draws.below(options.votes_of_all() / 2 + 1)}};
}

// A machine is replaced by one that was a cluster of its own.
void add_stranger(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 2);
    if (draws.chance(300)) {
        Fault fault = crash_of_a_cfsd(draws, options);
        std::get<fault::ClientCrash>(fault.kind).disk = DiskFate::kStranger;
        fault.at = milliseconds{
            draws.below(static_cast<std::uint32_t>(options.heal_at / milliseconds{1}))};
        schedule.push_back(fault);
    }
}

// Of three nodes, one misses the last writes of an epoch. After a power cut it meets only a node
// that had them, and whose database is damaged. The two must wait for the third.
void add_damage_beside_one_behind(Draws& draws, const Options& options, Schedule& schedule) {
    const std::uint32_t first = draws.below(3);
    const NodeMask behind = mask_of(first);
    const NodeMask damaged = mask_of((first + draws.between(1, 2)) % 3);
    const NodeMask whole = all_nodes(3) & ~behind & ~damaged;
    const Duration at = milliseconds{options.heal_at / milliseconds{3}};
    const milliseconds pause = std::min(milliseconds{2000}, milliseconds{at / milliseconds{1}});
    // Other faults would end the epoch.
    std::erase_if(schedule, [&](const Fault& other) {
        return other.at < at + pause / 2 && other.at + other.lasts > at - 3 * pause;
    });
    schedule.push_back({at - pause, pause + milliseconds{1}, fault::ClientPause{behind, kCfsd}});
    schedule.push_back({at, milliseconds{6000}, fault::Crash{whole, DiskFate::kPowerCut}});
    schedule.push_back(
        {at, milliseconds{100}, fault::Crash{behind | damaged, DiskFate::kPowerCut}});
    schedule.push_back({at + microseconds{1}, {}, fault::DiskDamage{damaged}});
}

// One node's database is damaged: under its running cfsd, and again while that is down.
void add_damage(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 26);
    if (options.nodes < 3 || options.votes_of_all() != options.nodes) {
        return;
    }
    if (!draws.chance(300)) {
        if (options.nodes == 3 && draws.chance(400)) {
            add_damage_beside_one_behind(draws, options, schedule);
        }
        return;
    }
    const auto half_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{2});
    Fault crash = crash_of_a_cfsd(draws, options);
    crash.at = milliseconds{half_ms + draws.below(half_ms)};
    const fault::DiskDamage damage{std::get<fault::ClientCrash>(crash.kind).nodes};
    schedule.push_back({milliseconds{draws.below(half_ms)}, {}, damage});
    schedule.push_back(crash);
    schedule.push_back({crash.at + microseconds{1}, {}, damage});
}

// A quorate ring lacks a replica quorum for long enough that it goes on without one.
void add_long_shortage(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 32);
    const milliseconds lasts{draws.between(12'000, 22'000)};
    if (options.nodes == 1 || options.heal_at < lasts + milliseconds{3000} || !draws.chance(600)) {
        return;
    }
    const auto room_ms = static_cast<std::uint32_t>((options.heal_at - lasts) / milliseconds{1});
    const milliseconds at{draws.between(2000, room_ms)};
    const NodeMask left =
        mask_of(draws.below(options.nodes)) | mask_of(draws.below(options.nodes / 2));
    const NodeMask others = all_nodes(options.nodes) & ~left;
    if (others == 0) {
        return;
    }
    if (options.quorum.device_votes != 0 && draws.chance(600)) {
        schedule.push_back({at, milliseconds{500}, fault::Crash{left, DiskFate::kPowerCut}});
        schedule.push_back({at, lasts, fault::Crash{others, DiskFate::kPowerCut}});
        return;
    }
    schedule.push_back({at, lasts,
                        draws.pick(std::array<FaultKind, 3>{fault::ClientCrash{others, kCfsd},
                                                            fault::ClientPause{others, kCfsd},
                                                            fault::SlowDisk{others, lasts}})});
}

// While a disk stalls, /run fills up. Or the disk is full when its backlog is to be stored.
void add_backlog_trouble(const Options& options, const Fault& stall, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 1000 + schedule.size());
    const auto length_ms = static_cast<std::uint32_t>(stall.lasts / milliseconds{1});
    const Duration at = stall.at + milliseconds{draws.below(length_ms)};
    const milliseconds lasts{draws.between(500, 4000)};
    if (draws.chance(400)) {
        schedule.push_back({at, lasts, fault::RunFull{stall.nodes()}});
    } else if (draws.chance(500)) {
        schedule.push_back(
            {at, stall.at + stall.lasts - at + lasts, fault::DiskFull{stall.nodes()}});
    }
}

// Disks stall. Meanwhile daemons die, nodes are cut off, the disks fill up or the power fails.
void add_stalls(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 61);
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    const auto some_nodes = [&] {
        const NodeMask one = mask_of(draws.below(options.nodes));
        return draws.chance(300) ? one : one | draw_any_nodes(draws, options.nodes);
    };
    for (std::uint32_t left = draws.between(1, 3); left != 0; --left) {
        const std::uint32_t start = draws.below(chaos_ms);
        const std::uint32_t length = 1 + draws.below(chaos_ms - start);
        const NodeMask stalled = draws.chance(300) ? all_nodes(options.nodes) : some_nodes();
        const Fault stall{milliseconds{start}, milliseconds{length},
                          fault::SlowDisk{stalled, milliseconds{length}}};
        schedule.push_back(stall);
        for (std::uint32_t more = draws.between(1, 3); more != 0; --more) {
            const NodeMask nodes = some_nodes();
            const fault::Crash power_cut{nodes, DiskFate::kPowerCut};
            schedule.push_back({milliseconds{start + draws.below(length)}, some_while(draws),
                                draws.pick(std::array<FaultKind, 5>{
                                    fault::ClientCrash{nodes, kCfsd}, power_cut, power_cut,
                                    cut_off(nodes, options), fault::DiskFull{nodes}})});
        }
        add_backlog_trouble(options, stall, schedule);
    }
}

NodeMask highest_of(NodeMask nodes, std::uint32_t count) {
    while (count_of(nodes) > count) {
        nodes &= nodes - 1;
    }
    return nodes;
}

// Liveness is judged after the faults, when a replica that cannot catch up is seldom needed. So a
// bare majority begins that phase with a member that is behind, and whose donor has hung before.
void add_needed_member_behind(const Options& options, Schedule& schedule) {
    const Duration away = failover_time(options) + milliseconds{1000};
    const Duration hang = milliseconds{3000};
    const Duration back = options.heal_at - away - hang - milliseconds{1000};
    const NodeMask donor = mask_of(0);  // it proposes, unless it is behind
    if (options.nodes < 3 || (options.core & donor) == 0 ||
        count_of(options.core) != options.nodes / 2 + 1 || back < 2 * away ||
        options.timers == Timers::kLegacy) {
        return;
    }
    const NodeMask behind = highest_of(options.core, 1);
    // Other faults would restart that member, or give it another donor.
    for (Fault& other : schedule) {
        other.at = other.at < back - away ? other.at : other.at % (back - away);
        other.lasts = std::min(other.lasts, back - away - other.at);
    }
    schedule.push_back({back - away, away, cut_off(behind, options)});
    schedule.push_back(
        {back, hang, fault::ClientPause{donor, kCfsd}, {{moment("epoch-opened"), donor, away}}});
    schedule.push_back({options.heal_at - away, away, cut_off(behind, options)});
}

// The halves of a cluster with a quorum device take turns, and then one boots alone.
void add_halves_in_turn(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 33);
    const Duration turn = options.heal_at / 5;
    const NodeMask listed = all_nodes(options.nodes) & ~options.quorum.unlisted;
    if (options.quorum.device_votes == 0 || count_of(listed) % 2 != 0 || !draws.chance(500)) {
        return;
    }
    const NodeMask first = highest_of(listed, count_of(listed) / 2);
    const NodeMask second = listed & ~first;
    // Other faults would cost the first half its quorum, or override the votes.
    std::erase_if(schedule, [&](const Fault& other) { return other.at < 4 * turn; });
    schedule.push_back({turn / 2, turn, fault::Crash{second, DiskFate::kPowerCut}});
    schedule.push_back({2 * turn, turn, fault::Crash{first, DiskFate::kPowerCut}});
    schedule.push_back({3 * turn, turn, fault::Crash{second, DiskFate::kPowerCut}});
}

// Large files need a ring that transfers them within the time that a heal may take.
void draw_variety(Options& options) {
    if (runs_config(options)) {
        return;
    }
    Draws draws(options.seed, Purpose::kFiles, 3);
    FileLoad& files = options.files;
    const bool quick = options.ring.max_messages > 5 && options.latency.least < milliseconds{1};
    files.large = draws.chance(600) && quick && !is_healthy_cluster(options.profile);
    files.many = draws.chance(250);
    files.anywhere = draws.chance(400);
}

}  // namespace

Duration file_settling(std::uint32_t nodes) {
    return milliseconds{3000 + 350 * static_cast<std::int64_t>(nodes)};
}

void draw_files(Options& options) {
    Draws draws(options.seed, Purpose::kFiles);
    FileLoad& files = options.files;
    files.stores_forget = options.profile == "hostile-files";
    files.tools = options.profile == "tools-files";
    files.overrides =
        options.profile == "override-files" || options.profile == "quorum-files" || files.tools;
    files.follows_quorum = Draws(options.seed, Purpose::kFiles, 31).chance(500);
    if (options.profile == "stall-files") {
        Draws settings(options.seed, Purpose::kFiles, 62);
        files.follows_quorum = settings.chance(850);
        files.disk_wait = settings.chance(200) ? std::optional(Duration{}) : std::nullopt;
        files.disk_wait = settings.chance(150) ? milliseconds{400} : files.disk_wait;
        if (settings.chance(350)) {
            files.backlog_bytes_max = std::size_t{1024} * settings.pick(std::array{8U, 64U});
        }
    } else if (options.profile == "files" || Draws(options.seed, Purpose::kFiles, 63).chance(600)) {
        files.disk_wait = FileLoad::kDiskWaitLong;  // so that every power cut tests durability
    }
    options.clients = 3;  // the load on the ring, the cfsd, and a foreign one when a fault says so
    options.load.every *= 4;
    files.callers = draws.between(1, 2);
    // Fewer nodes, busier callers.
    files.think = milliseconds{draws.pick(std::array<int, 3>{100, 250, 600})} *
                  std::min(options.nodes, 5U) / 5;
    files.bytes_max = draws.pick(std::array<std::uint32_t, 3>{256, 1024, 8192});
    files.disk_latency = microseconds{draws.pick(std::array<int, 4>{200, 1000, 5000, 30000})};
    for (std::uint32_t node = options.nodes / 2 + 1; node < options.nodes; ++node) {
        files.readers |= draws.chance(200) ? mask_of(node) : 0;
    }
    if (Draws release(options.seed, Purpose::kFiles, 109); release.chance(200)) {
        files.older = mask_of(release.between(0, options.nodes - 1));
    }
    draw_variety(options);
    options.wait_for_all = draws.chance(100);
    files.acknowledger_stays_down =
        draws.chance(500) && options.nodes >= 3 && !options.wait_for_all;
}

bool is_long_stall_run(const Options& options) {
    return options.profile == "stall-files" && options.heal_at > std::chrono::seconds{65};
}

Schedule draw_lone_stall(const Options& options) {
    Draws draws(options.seed, Purpose::kFiles, 64);
    if (!is_long_stall_run(options) || !draws.chance(500)) {
        return {};
    }
    const NodeMask sound = draws.chance(500) ? mask_of(draws.below(options.nodes)) : 0;
    const std::chrono::seconds begins{3};
    const Duration lasts = options.heal_at - begins;
    return {{begins, lasts, fault::SlowDisk{all_nodes(options.nodes) & ~sound, 2 * lasts}}};
}

void draw_file_faults(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kFiles, 1);
    const auto chaos_ms = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    const auto add = [&](Fault fault) {
        fault.at = milliseconds{draws.below(chaos_ms)};
        fault.at += microseconds{draws.below(1000)};
        schedule.push_back(fault);
    };
    const std::uint32_t count = draws.between(1, options.files.overrides ? 4 : 8);
    for (std::uint32_t i = 0; i < count; ++i) {
        add(one_fault(draws, options));
    }
    if (draws.chance(500)) {
        add(power_cut_of_all(draws, options));
    }
    if (draws.chance(250) && options.nodes > 1) {
        add_tail(draws, options, milliseconds{draws.below(chaos_ms)}, schedule);
    }
    if (draws.chance(250) && options.nodes > 1) {
        add_gap(draws, options, milliseconds{draws.below(chaos_ms)}, 150, schedule);
    }
    if (draws.chance(80)) {
        add({{},
             milliseconds{500 + draws.below(4000)},
             fault::Foreign{mask_of(draws.below(options.nodes))}});
    }
    if (options.files.stores_forget && draws.chance(500)) {
        add(override_of(draws, options));
    }
    if (draws.chance(200) && options.nodes > 1 && !options.files.overrides) {
        add(long_cut(draws, options));
    }
    // None is too few to prove anything. Not at the beginning, when it may not have started yet.
    Fault crash = crash_of_a_cfsd(draws, options);
    crash.at = milliseconds{chaos_ms / 2 + draws.below(chaos_ms / 2)};
    schedule.push_back(crash);
    if (options.profile == "files") {
        add_long_gaps(options, schedule);
        add_needed_member_behind(options, schedule);
        add_damage(options, schedule);
    }
    if (options.profile == "stall-files") {
        add_stalls(options, schedule);
    }
    if (options.files.stores_forget) {
        add_stranger(options, schedule);
    }
    if (options.files.overrides) {
        draw_override_faults(options, schedule);
    }
    if (options.files.overrides && options.files.follows_quorum) {
        add_long_shortage(options, schedule);
    }
    if (!runs_config(options)) {
        add_halves_in_turn(options, schedule);
    }
}

}  // namespace sim
