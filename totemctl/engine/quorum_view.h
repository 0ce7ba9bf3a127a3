// What the cluster engine on this machine says of quorum, votes and members, as values:
// quorum_doors.h asks a real one, tests invent one.
//
// Source: ipc.md 9, 10 and 12 (quorum, votequorum, cmap), samples/quorumtool-*.txt.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "totem/core/types.h"

namespace totemctl {

// Bits of the flags that votequorum gives (ipc.md 10).
enum VoteFlag : std::uint32_t {
    kTwoNode = 1,
    kQuorate = 2,
    kWaitForAll = 4,
    kLastManStanding = 8,
    kAutoTieBreaker = 16,
    kAllowDownscale = 32,
    kDeviceRegistered = 64,
    kDeviceAlive = 128,
    kDeviceCastsVote = 256,
    kDeviceMasterWins = 512,
};

// What votequorum says of one member; the device is the one that this member sees.
struct Member {
    totem::NodeId id = totem::kNoNode;
    std::vector<std::string> addresses = {};  // numeric, one for each link
    std::uint32_t votes = 0;
    std::uint32_t flags = 0;
    std::uint32_t device_votes = 0;
    std::string device_name = {};
};

// The own node's sums.
struct VoteSums {
    std::uint32_t expected = 0;
    std::uint32_t highest_expected = 0;
    std::uint32_t total = 0;
    std::uint32_t threshold = 0;  // as many make a quorum
    std::uint32_t flags = 0;
};

// A node of the configuration in force; one whose id is automatic is not among them.
struct ListedNode {
    totem::NodeId id = totem::kNoNode;
    std::string name;     // may be empty
    std::string address;  // ring0_addr: numeric or a name
    std::uint32_t votes = 1;
    bool asleep = false;
    std::optional<std::uint32_t> own_votes = {};  // of a keeper
    bool witness = false;

    friend bool operator==(const ListedNode&, const ListedNode&) = default;
};

struct View {
    bool votequorum = true;  // false: there is no quorum provider
    std::string provider = "corosync_votequorum";
    totem::NodeId self = totem::kNoNode;
    totem::RingId ring;
    bool quorate = false;
    VoteSums sums;                   // with votequorum
    std::vector<Member> members;     // in the engine's order
    std::vector<ListedNode> listed;  // in the order of the file
    // What the configuration in force would have expected; 0 when it does not say.
    std::uint32_t configured_votes = 0;
    std::vector<std::string> complaints;  // what could not be found out, a line each
};

}  // namespace totemctl
