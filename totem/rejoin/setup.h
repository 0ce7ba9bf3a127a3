// What the host tells the cores of totem/rejoin, and what they ask of it.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "totem/config/address.h"
#include "totem/core/types.h"
#include "totem/rejoin/messages.h"

namespace totem::rejoin {

// An address, without a scope, on one of the ring's networks.
struct Endpoint {
    LinkId link{};
    config::IpAddress address;

    friend constexpr auto operator<=>(const Endpoint&, const Endpoint&) noexcept = default;
};

struct ListedNode {
    NodeId id = kNoNode;
    std::string name;  // at most kNameMax bytes; may be empty
    std::vector<Endpoint> endpoints;
};

// The configuration that this node runs with.
struct Setup {
    NodeId self = kNoNode;
    std::string cluster_name;
    std::uint64_t version = 0;  // 0: the file has none, so no file is newer
    bool sealed = false;
    std::string text;
    std::vector<ListedNode> nodes;  // including this one

    [[nodiscard]] const ListedNode* find(NodeId id) const;
    // kNoNode if the nodelist does not have that address.
    [[nodiscard]] NodeId node_at(const Endpoint& endpoint) const;
    [[nodiscard]] std::string own_name() const;
};

// Tells texts apart. It is no defence against forgery; the seal is.
[[nodiscard]] std::uint64_t digest_of(std::string_view text);

struct Votes {
    bool quorate = false;
    bool raised = false;  // a member has more votes than the file gives it
    std::uint64_t present = 0;
    std::uint64_t expected = 0;    // in force
    std::uint64_t configured = 0;  // expected by the file
};
// Whether the ring would also be quorate with the votes of the file.
[[nodiscard]] bool quorate_without_override(const Votes& votes);

struct RingState {
    bool donor = false;       // quorate_without_override()
    bool met_others = false;  // has been in a ring with another node since it started
    std::vector<NodeId> members;
};

struct Notice {
    enum class Kind : std::uint8_t {
        // On the node with the older file; `node` has the newer one.
        kFetching,
        kNoDonor,
        kNotSealed,
        kTooLarge,
        kRemoved,
        // On the node with the newer file; `node` has the older one.
        kSent,
        kRefused,
    };
    Kind kind{};
    NodeId node = kNoNode;
    Endpoint endpoint;
    std::uint64_t version = 0;  // of `node`; unused with kSent
    Listing listing = Listing::kListed;

    friend bool operator==(const Notice&, const Notice&) = default;
};

struct Outgoing {
    Endpoint to;
    Message message;
};

struct Fetched {
    Endpoint from;
    std::uint64_t version = 0;
    std::string text;
};

struct Effects {
    std::vector<Outgoing> send;
    std::vector<Notice> notices;
    std::optional<Fetched> fetched;  // to be checked and installed
};

}  // namespace totem::rejoin
