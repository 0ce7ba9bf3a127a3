// The kinds of fault that an administrator or a quorum device causes. See schedule.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "sim/model/fault_fields.h"

namespace sim::fault {

struct ForceGather {
    static constexpr std::string_view kName = "force-gather";
    static constexpr std::string_view kSentence = "the administrator forces a new ring on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
    static ForceGather draw(FaultDraws& with) { return {with.one_node()}; }
};

struct Expect {
    static constexpr std::string_view kName = "expect";
    static constexpr std::string_view kSentence =
        "the administrator sets the expected votes to {votes} on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t votes = 0;

    Fields fields() { return {{"nodes", nodes}, {"votes", votes}}; }
};

struct CancelWait {
    static constexpr std::string_view kName = "cancel-wait";
    static constexpr std::string_view kSentence =
        "the administrator cancels wait_for_all on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct Reload {
    static constexpr std::string_view kName = "reload";
    static constexpr std::string_view kSentence = "corosync.conf is reloaded on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// In the config profiles only, as is the next. Both last until a reload or a restart.
struct CmapExpected {
    static constexpr std::string_view kName = "cmap-expected";
    static constexpr std::string_view kSentence =
        "the administrator sets quorum.expected_votes to {votes} in cmap on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t votes = 1;

    Fields fields() { return {{"nodes", nodes}, {"votes", votes, 1, 1'000'000}}; }
};

struct QuorumtoolVotes {
    static constexpr std::string_view kName = "quorumtool-votes";
    static constexpr std::string_view kSentence =
        "the administrator runs corosync-quorumtool -v {votes} on {nodes}";
    NodeMask nodes = 0;
    std::uint32_t votes = 0;

    Fields fields() { return {{"nodes", nodes}, {"votes", votes, 0, 1'000'000}}; }
};

// ---- edits of corosync.conf, which are given up if they still wait when the fault ends

struct AddNode {
    static constexpr std::string_view kName = "add-node";
    static constexpr std::string_view kSentence = "the administrator adds {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct RemoveNode {
    static constexpr std::string_view kName = "remove-node";
    static constexpr std::string_view kSentence = "the administrator removes {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct SetVotes {
    static constexpr std::string_view kName = "set-votes";
    static constexpr std::string_view kSentence =
        "the administrator gives {votes} votes to {nodes}";
    NodeMask nodes = 0;
    std::uint32_t votes = 0;

    Fields fields() { return {{"nodes", nodes}, {"votes", votes, 0, 1'000'000}}; }
};

// In the config profiles only, as are the next two. The cluster must begin with a device.
struct SetDevice {
    static constexpr std::string_view kName = "set-device";
    static constexpr std::string_view kSentence =
        "the administrator makes the quorum device {device}, on {nodes} if possible"
        "{yes?, and calls missing nodes off without looking}";
    enum class Device : std::uint8_t { kAbsent, kPresent };
    NodeMask nodes = 0;
    Device device{};
    bool yes = false;

    Fields fields() {
        return {{"nodes", nodes}, {"device", device, "absent, present"}, {"yes", yes}};
    }
};

struct EditOptions {
    static constexpr std::string_view kName = "edit-options";
    static constexpr std::string_view kSentence =
        "the administrator changes an option of corosync.conf, on {nodes} if possible";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// Without pvecm's checks, and only under an override.
struct EditByHand {
    static constexpr std::string_view kName = "edit-by-hand";
    static constexpr std::string_view kSentence =
        "the administrator edits corosync.conf by hand on {nodes}: {edit} of {of}";
    enum class Edit : std::uint8_t {
        kOptions,
        kVote,      // one more
        kListing,   // a listed node is removed, and any other added
        kOwnVotes,  // all nodes are awake, with their own votes
    };
    NodeMask nodes = 0;
    Edit edit = Edit::kOptions;
    NodeMask of = 0;

    Fields fields() {
        return {{"nodes", nodes}, {"edit", edit, "options, vote, listing, own-votes"}, {"of", of}};
    }
};

// A power cut meanwhile brings the old file back.
struct UnsyncedConfig {
    static constexpr std::string_view kName = "unsynced-config";
    static constexpr std::string_view kSentence = "a new corosync.conf is not synced on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// ---- in the config profiles with files

// The image is taken when the fault begins. When it ends, the machine goes down and is restored.
struct Restore {
    static constexpr std::string_view kName = "restore";
    static constexpr std::string_view kSentence =
        "an image of {nodes} is taken, and restored at the end: {part}";
    enum class Part : std::uint8_t {
        kWholeDisk,
        kEtcCorosync,
        kOntoNewDisk,  // /etc/corosync, and all else is lost
    };
    NodeMask nodes = 0;
    Part part = Part::kWholeDisk;

    Fields fields() {
        return {{"nodes", nodes}, {"part", part, "whole-disk, etc-corosync, onto-new-disk"}};
    }
};

// They boot when the fault ends.
struct Sleep {
    static constexpr std::string_view kName = "sleep";
    static constexpr std::string_view kSentence =
        "the administrator puts {nodes} to sleep, and switches them off";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

// The steps are the files that sleeping and waking write in a run, counted from 1.
struct Interrupt {
    static constexpr std::string_view kName = "interrupt";
    static constexpr std::string_view kSentence =
        "{nodes} suffer a {effect} of {down}, {after} after step {step} of sleeping and waking";
    enum class Effect : std::uint8_t { kPowerCut, kCut, kCrash, kCfsdCrash };
    NodeMask nodes = 0;
    std::uint32_t step = 0;
    Duration after{};
    Effect effect{};
    Duration down{};

    Fields fields() {
        return {{"nodes", nodes},
                {"step", step},
                {"after", after},
                {"effect", effect, "power-cut, cut, crash, cfsd-crash"},
                {"down", down}};
    }
};

// ---- of a quorum device

struct DeviceSlow {
    static constexpr std::string_view kName = "device-slow";
    static constexpr std::string_view kSentence = "the arbiter answers {nodes} every {period}";
    NodeMask nodes = 0;
    Duration period{};

    Fields fields() { return {{"nodes", nodes}, {"period", period}}; }
};

struct DeviceCut {
    static constexpr std::string_view kName = "device-cut";
    static constexpr std::string_view kSentence = "{nodes} cannot reach the arbiter";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct DeviceCrash {
    static constexpr std::string_view kName = "device-crash";
    static constexpr std::string_view kSentence = "the quorum device's client is down on {nodes}";
    NodeMask nodes = 0;

    Fields fields() { return {{"nodes", nodes}}; }
};

struct ArbiterCrash {
    static constexpr std::string_view kName = "arbiter-crash";
    static constexpr std::string_view kSentence = "the arbiter is down";

    static Fields fields() { return {}; }
};

}  // namespace sim::fault
