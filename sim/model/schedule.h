// The faults of one run, as data: drawn from a seed and a profile, or read from a seed file.
//
// Because a schedule is a plain list, a failing one shrinks by leaving entries out. Each kind of
// fault is a struct in FaultKind, with these members:
//
//   kName              its `kind` in a file
//   kSentence          what it does; "{key}" is a field, and "{key? words}" words that a flag adds
//   fields()           each member with its key in a file
//   draw(FaultDraws&)  if seeds draw it by itself, and not only as part of an episode
//   drawn_in(Options)  with draw(), for a kind that no profile names: whether a run may have it
//
// Its effect is in sim/cluster/fault_injector.cc or sim/network/packet_network.cc.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "sim/model/network_kinds.h"
#include "sim/model/node_kinds.h"
#include "sim/model/quorum_kinds.h"

namespace sim {

// Add new kinds at the end: what a seed draws depends on their places.
// clang-format off
using FaultKind = std::variant<
    // Those that profiles name.
    fault::Loss, fault::Duplicate, fault::Reorder, fault::Latency, fault::Bandwidth, fault::Cut,
    fault::DropKind, fault::Crash, fault::Leave, fault::Pause, fault::Slow, fault::ClockJump,
    fault::SlowDisk, fault::Replay, fault::Corrupt, fault::ForceGather, fault::Burst,
    fault::ClientCrash, fault::ClientPause, fault::Ambush,
    // The others.
    fault::DiskFull, fault::DiskFails, fault::Expect, fault::Foreign, fault::ClockBack,
    fault::HostPause, fault::Mtu, fault::NoMulticast, fault::Flap, fault::InterfaceDown,
    fault::RemoveNetwork, fault::Reload, fault::AddNode, fault::RemoveNode, fault::SetVotes,
    fault::CancelWait, fault::DeviceSlow, fault::DeviceCut, fault::DeviceCrash, fault::ArbiterCrash,
    fault::CutAtRecord, fault::LargeMessage, fault::Idle, fault::Churn,
    fault::EditOptions, fault::EditByHand, fault::SlowLine, fault::AddFiles, fault::DiskDamage,
    fault::Trap, fault::Sleep, fault::Interrupt, fault::RunFull,
    fault::UnsyncedConfig, fault::Restore,
    fault::WriteBurst, fault::MoveLink, fault::PreferNetwork, fault::SetToken, fault::ChangeKey,
    fault::SetDevice, fault::CmapExpected, fault::QuorumtoolVotes
    >;
// clang-format on

// Its place among the names in moments.h.
enum class Moment : std::uint8_t {};

// Waits until one of `nodes` reaches the moment, and then for `delay`.
struct Trigger {
    static constexpr std::size_t kPerFault = 2;

    Moment moment{};
    NodeMask nodes = 0;
    Duration within{};  // the fault is dropped if the moment takes longer; 0: no limit
    Duration delay{};

    // Its keys in a file depend on its place among a fault's triggers.
    [[nodiscard]] fault::Fields fields(std::size_t place);
};

struct Fault {
    Duration at{};
    Duration lasts{};
    FaultKind kind{};
    // With these it is a strike: from `at` on it waits for each in turn, and only then begins.
    std::vector<Trigger> triggers{};

    template <typename... Kinds>
    [[nodiscard]] bool is() const {
        return (std::holds_alternative<Kinds>(kind) || ...);
    }
    // Null if it is of another kind.
    template <typename Kind>
    [[nodiscard]] const Kind* as() const {
        return std::get_if<Kind>(&kind);
    }
    template <typename Kind>
    [[nodiscard]] Kind* as() {
        return std::get_if<Kind>(&kind);
    }

    [[nodiscard]] std::string_view name() const;
    [[nodiscard]] fault::Fields fields();
    // Its first set of nodes: those that it hits, or that send. None if its kind has no such field.
    [[nodiscard]] NodeMask nodes() const;
    void set_nodes(NodeMask nodes);

    friend bool operator==(const Fault& one, const Fault& other);
};

using Schedule = std::vector<Fault>;

// One of each, in the order of FaultKind.
[[nodiscard]] const std::vector<FaultKind>& fault_kinds();
[[nodiscard]] Schedule draw_schedule(const Options& options);
// The same schedule with a series of cuts in the place of each flap that has no trigger.
[[nodiscard]] Schedule expand_flaps(const Schedule& schedule);
// What it does, in words: "20 per mille of the frames from [1] to [2, 3] are lost".
[[nodiscard]] std::string explain(const Fault& fault);
// The keys of its table in a seed file, one a line.
[[nodiscard]] std::string describe(const Fault& fault);
// Tries fewer triggers and nodes, and smaller values, and keeps each that `suffices` accepts.
[[nodiscard]] Fault simplified(Fault fault, const std::function<bool(const Fault&)>& suffices);

}  // namespace sim
