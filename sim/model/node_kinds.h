// The kinds of fault that hit a node, its disks or its clients. See schedule.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "sim/model/disk_fate.h"
#include "sim/model/fault_fields.h"
#include "sim/model/payload.h"
#include "totem/client/messages.h"
#include "totem/core/trace.h"

namespace sim::fault {

struct Crash {
    static constexpr std::string_view kName = "crash";
    static constexpr std::string_view kSentence = "totemd crashes on {nodes}";
    NodeMask nodes = 0;
    DiskFate disk = DiskFate::kKept;
    std::uint32_t after_effects = 0;  // 0: at once, else in the middle of a step

    Fields fields() {
        return {{"nodes", nodes}, {"disk", disk, kDiskFateNames}, {"after_effects", after_effects}};
    }
    static Crash draw(FaultDraws& with) {
        return {
            with.some_nodes(),
            static_cast<DiskFate>(with.draws.chance(600) ? 0 : with.draws.below(with.disk_fates)),
            with.draws.chance(500) ? 0 : with.draws.between(1, 6)};
    }
};

struct Leave {
    static constexpr std::string_view kName = "leave";
    static constexpr std::string_view kSentence = "totemd stops on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
    static Leave draw(FaultDraws& with) { return {with.one_node()}; }
};

struct Pause {
    static constexpr std::string_view kName = "pause";
    static constexpr std::string_view kSentence = "totemd is paused on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
    static Pause draw(FaultDraws& with) { return {with.some_nodes()}; }
};

struct HostPause {
    static constexpr std::string_view kName = "host-pause";
    static constexpr std::string_view kSentence = "the hosts {nodes} stand still";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct Slow {
    static constexpr std::string_view kName = "slow";
    static constexpr std::string_view kSentence = "each step takes {step} on {nodes}";
    NodeMask nodes = 0;
    Duration step{};

    Fields fields() { return {{"nodes", nodes}, {"step", step}}; }
    static Slow draw(FaultDraws& with) {
        return {with.one_node(), std::chrono::microseconds{with.one_of(100, 500, 2000, 10000)}};
    }
};

struct ClockJump {
    static constexpr std::string_view kName = "clock-jump";
    static constexpr std::string_view kSentence = "the clock jumps {by} ahead on {nodes}";
    NodeMask nodes = 0;
    Duration by{};

    Fields fields() { return {{"nodes", nodes}, {"by", by}}; }
    static ClockJump draw(FaultDraws& with) {
        return {with.one_node(), std::chrono::milliseconds{with.one_of(5, 100, 1000, 10000)}};
    }
};

// For good.
struct ClockBack {
    static constexpr std::string_view kName = "clock-back";
    static constexpr std::string_view kSentence = "the wall clock is set back by {by} on {nodes}";
    NodeMask nodes = 0;
    Duration by{};

    Fields fields() { return {{"nodes", nodes}, {"by", by}}; }
};

struct SlowDisk {
    static constexpr std::string_view kName = "slow-disk";
    static constexpr std::string_view kSentence = "a disk write takes {sync} on {nodes}";
    NodeMask nodes = 0;
    Duration sync{};

    Fields fields() { return {{"nodes", nodes}, {"sync", sync}}; }
    static SlowDisk draw(FaultDraws& with) {
        return {with.one_node(), std::chrono::milliseconds{with.one_of(5, 100, 1000, 10000)}};
    }
};

// It crashes the first time that it has come so far, and starts again when the fault ends.
struct Ambush {
    static constexpr std::string_view kName = "ambush";
    static constexpr std::string_view kSentence =
        "totemd crashes on {nodes} in step {step} of the state {state}";
    NodeMask nodes = 0;
    totem::State state{};
    std::uint32_t step = 0;

    Fields fields() {
        return {{"nodes", nodes},
                {"state", state, "operational, gather, commit, recovery"},
                {"step", step}};
    }
    static Ambush draw(FaultDraws& with) {
        using totem::State;
        return {with.one_node(),
                with.draws.pick(
                    std::array{State::kRecovery, State::kRecovery, State::kCommit, State::kGather}),
                with.draws.between(1, 24)};
    }
};

struct Burst {
    static constexpr std::string_view kName = "burst";
    static constexpr std::string_view kSentence = "{messages} messages are sent at once on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t messages = 0;

    Fields fields() { return {{"nodes", nodes}, {"messages", messages}}; }
    static Burst draw(FaultDraws& with) { return {with.one_node(), with.one_of(20, 100, 400)}; }
};

struct LargeMessage {
    static constexpr std::string_view kName = "large-message";
    static constexpr std::string_view kSentence = "a message of {bytes} bytes is sent on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t bytes = kPayloadMin;

    Fields fields() {
        return {{"nodes", nodes}, {"bytes", bytes, kPayloadMin, totem::client::kMessageMax}};
    }
};

struct ClientCrash {
    static constexpr std::string_view kName = "client-crash";
    static constexpr std::string_view kSentence = "client {client} crashes on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t client = 0;         // modulo their number
    DiskFate disk = DiskFate::kKept;  // of a cfsd's store

    Fields fields() {
        return {{"nodes", nodes}, {"client", client}, {"disk", disk, kDiskFateNames}};
    }
    static ClientCrash draw(FaultDraws& with) {
        return {with.one_node(), with.draws.below(with.options.clients)};
    }
};

struct ClientPause {
    static constexpr std::string_view kName = "client-pause";
    static constexpr std::string_view kSentence = "client {client} is paused on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t client = 0;  // modulo their number

    Fields fields() { return {{"nodes", nodes}, {"client", client}}; }
    static ClientPause draw(FaultDraws& with) {
        return {with.one_node(), with.draws.below(with.options.clients)};
    }
};

// ---- of nodes with a cfsd

struct DiskFull {
    static constexpr std::string_view kName = "disk-full";
    static constexpr std::string_view kSentence = "the disk is full on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct RunFull {
    static constexpr std::string_view kName = "run-full";
    static constexpr std::string_view kSentence = "/run has no room for a backlog on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct DiskFails {
    static constexpr std::string_view kName = "disk-fails";
    static constexpr std::string_view kSentence = "the next sync fails on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// A running cfsd rewrites it with its next commit. One that starts has lost its content.
struct DiskDamage {
    static constexpr std::string_view kName = "disk-damage";
    static constexpr std::string_view kSentence = "the database is damaged on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct Foreign {
    static constexpr std::string_view kName = "foreign";
    static constexpr std::string_view kSentence =
        "another configuration filesystem runs on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// They only read and use locks, even beyond a heal.
struct Idle {
    static constexpr std::string_view kName = "idle";
    static constexpr std::string_view kSentence = "the callers on {nodes} write nothing";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct AddFiles {
    static constexpr std::string_view kName = "add-files";
    static constexpr std::string_view kSentence =
        "a program on {nodes} writes {files} files of {bytes} bytes";
    NodeMask nodes = 0;
    std::uint32_t files = 0;
    std::uint32_t bytes = 1;

    Fields fields() {
        return {{"nodes", nodes}, {"files", files, 0, 100'000}, {"bytes", bytes, 1, 100'000}};
    }
};

struct WriteBurst {
    static constexpr std::string_view kName = "write-burst";
    static constexpr std::string_view kSentence =
        "the callers on {nodes} make {calls} calls without a pause";
    NodeMask nodes = 0;
    std::uint32_t calls = 0;

    Fields fields() { return {{"nodes", nodes}, {"calls", calls, 0, 1000}}; }
};

struct Churn {
    static constexpr std::string_view kName = "churn";
    static constexpr std::string_view kSentence =
        "a program on {nodes} makes more operations than the history keeps, and no write";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// While it lasts, it hits each of its nodes once, like a strike. Only seed files have it.
struct Trap {
    static constexpr std::string_view kName = "trap";
    static constexpr std::string_view kSentence =
        "each of {nodes} suffers a {effect} of {down} at the moment {moment}";
    enum class Moment : std::uint8_t { kConfigStored, kConfigConfirmed, kDonating };
    enum class Effect : std::uint8_t { kPowerCut, kCut, kPause };
    NodeMask nodes = 0;
    Moment moment{};
    Effect effect{};
    Duration down{};

    Fields fields() {
        return {{"nodes", nodes},
                {"moment", moment, "config-stored, config-confirmed, donating"},
                {"effect", effect, "power-cut, cut, pause"},
                {"down", down}};
    }
};

}  // namespace sim::fault
