// The kinds of fault that hit networks. See schedule.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "sim/model/fault_fields.h"
#include "totem/core/codec.h"

namespace sim::fault {

struct Loss {
    static constexpr std::string_view kName = "loss";
    static constexpr std::string_view kSentence =
        "{per_mille} per mille of the frames from {from} to {to} are lost";
    Paths paths;
    std::uint32_t per_mille = 0;

    Fields fields() { return paths.fields({{"per_mille", per_mille, 0, 1000}}); }
    static Loss draw(FaultDraws& with) { return {with.paths(), with.one_of(20, 100, 300, 700)}; }
};

struct Duplicate {
    static constexpr std::string_view kName = "duplicate";
    static constexpr std::string_view kSentence =
        "{per_mille} per mille of the frames from {from} to {to} arrive twice, up to {delay} apart";
    Paths paths;
    std::uint32_t per_mille = 0;
    Duration delay{};

    Fields fields() { return paths.fields({{"per_mille", per_mille, 0, 1000}, {"delay", delay}}); }
    static Duplicate draw(FaultDraws& with) {
        return {with.paths(), with.one_of(20, 100, 200),
                std::chrono::milliseconds{with.one_of(1, 5, 30, 500)}};
    }
};

struct Reorder {
    static constexpr std::string_view kName = "reorder";
    static constexpr std::string_view kSentence =
        "{per_mille} per mille of the frames from {from} to {to} are up to {delay} late";
    Paths paths;
    std::uint32_t per_mille = 0;
    Duration delay{};

    Fields fields() { return paths.fields({{"per_mille", per_mille, 0, 1000}, {"delay", delay}}); }
    static Reorder draw(FaultDraws& with) {
        return {with.paths(), with.one_of(20, 100, 200),
                std::chrono::milliseconds{with.one_of(1, 5, 30, 500)}};
    }
};

struct Latency {
    static constexpr std::string_view kName = "latency";
    static constexpr std::string_view kSentence = "frames from {from} to {to} take {delay} longer";
    Paths paths;
    Duration delay{};

    Fields fields() { return paths.fields({{"delay", delay}}); }
    static Latency draw(FaultDraws& with) {
        return {with.paths(), std::chrono::milliseconds{with.one_of(1, 10, 100)}};
    }
};

struct Bandwidth {
    static constexpr std::string_view kName = "bandwidth";
    static constexpr std::string_view kSentence = "{nodes} can send {bytes_per_ms} bytes per ms";
    NodeMask nodes = 0;
    std::uint32_t bytes_per_ms = 0;
    std::uint32_t queue_bytes = 0;
    Network network{};

    Fields fields() {
        return {{"nodes", nodes},
                {"bytes_per_ms", bytes_per_ms},
                {"queue_bytes", queue_bytes},
                {"network", network}};
    }
    static Bandwidth draw(FaultDraws& with) {
        return {with.paths().from, with.one_of(50, 500, 5000), with.one_of(3000, 30000, 200000)};
    }
};

// The line between a node and its switch, on every network. Each direction has its own queue, which
// drops at its tail.
struct SlowLine {
    static constexpr std::string_view kName = "slow-line";
    static constexpr std::string_view kSentence =
        "the line of {nodes} carries {bytes_per_ms} bytes per ms each way, and queues {queue}";
    NodeMask nodes = 0;
    std::uint32_t bytes_per_ms = 1;
    Duration queue{};

    Fields fields() {
        return {{"nodes", nodes}, {"bytes_per_ms", bytes_per_ms, 1}, {"queue", queue}};
    }
};

struct Cut {
    static constexpr std::string_view kName = "cut";
    static constexpr std::string_view kSentence =
        "no frame passes from {from} to {to}{both_ways? or back}";
    Paths paths;
    bool both_ways = false;

    Fields fields() { return paths.fields({{"both_ways", both_ways}}); }
    static Cut draw(FaultDraws& with) {
        static_cast<void>(with.paths());  // seeds keep their faults only with these draws
        const NodeMask from = with.group();
        const NodeMask to =
            with.draws.chance(700) ? all_nodes(with.options.nodes) & ~from : with.group();
        return {{from, to}, with.draws.chance(600)};
    }
};

struct DropKind {
    static constexpr std::string_view kName = "drop-kind";
    static constexpr std::string_view kSentence =
        "the next {count} {frame} frames from {from} to {to} are lost";
    static constexpr std::uint32_t kAll = 1'000'000;
    Paths paths;
    totem::FrameType frame{};
    std::uint32_t count = 0;

    Fields fields() {
        return paths.fields(
            {{"frame", frame, "token, data, merge-detect, join, commit-token, hold-cancel"},
             {"count", count}});
    }
    static DropKind draw(FaultDraws& with) {
        // A few of them, or all: a node that hears everything but messages must go (R12).
        return {with.paths(), static_cast<totem::FrameType>(with.draws.below(6)),
                with.draws.chance(150) ? kAll : with.draws.between(1, 4)};
    }
};

struct Replay {
    static constexpr std::string_view kName = "replay";
    static constexpr std::string_view kSentence =
        "{per_mille} per mille of the frames from {from} to {to} are replayed up to {delay} later";
    Paths paths;
    std::uint32_t per_mille = 0;
    Duration delay{};

    Fields fields() { return paths.fields({{"per_mille", per_mille, 0, 1000}, {"delay", delay}}); }
    static Replay draw(FaultDraws& with) {
        return {with.paths(), with.one_of(10, 50, 200),
                std::chrono::seconds{with.one_of(1, 4, 15)}};
    }
};

struct Corrupt {
    static constexpr std::string_view kName = "corrupt";
    static constexpr std::string_view kSentence =
        "{per_mille} per mille of the frames from {from} to {to} are damaged";
    Paths paths;
    std::uint32_t per_mille = 0;

    Fields fields() { return paths.fields({{"per_mille", per_mille, 0, 1000}}); }
    static Corrupt draw(FaultDraws& with) {
        const Replay alike = Replay::draw(with);
        return {alike.paths, alike.per_mille};
    }
};

struct Mtu {
    static constexpr std::string_view kName = "mtu";
    static constexpr std::string_view kSentence =
        "packets over {bytes} bytes from {from} to {to} are lost";
    Paths paths;
    std::uint32_t bytes = 0;  // of the largest IP packet that passes

    Fields fields() { return paths.fields({{"bytes", bytes}}); }
};

struct NoMulticast {
    static constexpr std::string_view kName = "no-multicast";
    static constexpr std::string_view kSentence = "multicast from {from} to {to} is lost";
    Paths paths;

    Fields fields() { return paths.fields(); }
};

// Runs as a series of cuts: see expand_flaps().
struct Flap {
    static constexpr std::string_view kName = "flap";
    static constexpr std::string_view kSentence =
        "the links between {from} and {to} go down and up every {period}";
    Paths paths;
    Duration period{};

    Fields fields() { return paths.fields({{"period", period, std::chrono::milliseconds{1}}}); }
};

// The nodes are told at once.
struct InterfaceDown {
    static constexpr std::string_view kName = "interface-down";
    static constexpr std::string_view kSentence = "the interface is down on {nodes}";
    NodeMask nodes = 0;
    Network network{};

    Fields fields() { return {{"nodes", nodes}, {"network", network}}; }
};

// Another reload adds it when the fault ends.
struct RemoveNetwork {
    static constexpr std::string_view kName = "remove-network";
    static constexpr std::string_view kSentence = "a reload removes the network on {nodes}";
    NodeMask nodes = 0;
    Network network{};

    Fields fields() { return {{"nodes", nodes}, {"network", network}}; }
};

// As if it were the only link. The next network is the spare link, and is absent before and after.
struct MoveLink {
    static constexpr std::string_view kName = "move-link";
    static constexpr std::string_view kSentence =
        "reloads, which reach {early} first, give new addresses to the link";
    NodeMask early = 0;
    Network network{};

    Fields fields() { return {{"early", early}, {"network", network}}; }
};

// Until the fault ends or totemd restarts, as with the next.
struct PreferNetwork {
    static constexpr std::string_view kName = "prefer-network";
    static constexpr std::string_view kSentence = "a reload makes {nodes} prefer the link";
    static constexpr std::uint8_t kPriority = UINT8_MAX;
    NodeMask nodes = 0;
    Network network{};

    Fields fields() { return {{"nodes", nodes}, {"network", network}}; }
};

// The checkers' deadlines follow from the run's own timers, so it cannot raise them.
struct SetToken {
    static constexpr std::string_view kName = "set-token";
    static constexpr std::string_view kSentence =
        "a reload lowers the token timeout to {percent} % on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t percent = 100;

    Fields fields() { return {{"nodes", nodes}, {"percent", percent, 50, 100}}; }
};

// On a sealed ring only. The other nodes get the key when the fault ends.
struct ChangeKey {
    static constexpr std::string_view kName = "change-key";
    static constexpr std::string_view kSentence =
        "reloads, which reach {early} first, bring a new key";
    NodeMask early = 0;

    Fields fields() { return {{"early", early}}; }
};

// The cut holds until the fault ends. Nodes in neither set restart when it begins.
struct CutAtRecord {
    static constexpr std::string_view kName = "cut-at-record";
    static constexpr std::string_view kSentence =
        "{to} is cut off {delay} after {from} queues a votequorum record";
    NodeMask from = 0;
    NodeMask to = 0;
    Duration delay{};
    bool in_sync = false;  // a record of a synchronisation, or else any other

    Fields fields() { return {{"from", from}, {"to", to}, {"delay", delay}, {"in_sync", in_sync}}; }
};

}  // namespace sim::fault
