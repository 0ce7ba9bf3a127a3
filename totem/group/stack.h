// One node above the wire: the link layer, the ring, packing, the service multiplexer with its
// synchronisation, the services and their doors, chained as values. This is what the daemon and the
// simulator both run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "totem/core/effects.h"
#include "totem/core/node.h"
#include "totem/group/service.h"
#include "totem/link/config.h"
#include "totem/link/path.h"

namespace totem::group {

struct ClientOpened {
    ServiceId service{};
    ConnectionId connection{};
    std::uint32_t pid = 0;
};
struct ClientClosed {
    ConnectionId connection{};
};
// `bytes` must stay valid during the step only. Whether it was taken is Stack::request_taken().
struct ClientRequest {
    ConnectionId connection{};
    std::span<const std::byte> bytes;
};
// The host did (or could not do) what HostRequest asked; `error` is a cs_error_t (ipc.md 5).
struct HostReply {
    std::uint32_t token = 0;
    std::uint32_t error = 1;
};

// The networks of this node: before Start, and again after each reload. A stack that never gets one
// has no link layer, and sends the ring's frames as they are.
struct SetNetworks {
    link::Config config;
};

using StackInput =
    std::variant<Input, ClientOpened, ClientClosed, ClientRequest, HostReply, SetNetworks>;

// A datagram as the ring made it, before the link layer chose networks for it.
struct UnroutedDatagram {
    Datagram datagram;
    std::size_t first = 0;  // where its copies begin in StackEffects::ring.datagrams
};

// Reused from step to step. `ring` holds datagrams, persist, wake_at and traces to perform, and the
// ring's deliveries, already consumed by the services and kept for checkers. With a link
// layer, the datagrams are those for the wire: each names its network, and the layer's own are
// among them.
struct StackEffects {
    totem::Effects ring;
    std::vector<ClientMessage> clients;
    std::vector<Notice> notices;
    std::vector<HostRequest> host;
    std::vector<link::PathChange> paths;
    // For checkers. A stack with a link layer fills it if the host has put a vector here.
    std::optional<std::vector<UnroutedDatagram>> unrouted;

    void clear() {
        if (unrouted) {
            unrouted->clear();
        }
        ring.clear();
        clients.clear();
        notices.clear();
        host.clear();
        paths.clear();
    }
};

// How full the queue between services and the ring is (totem.md 7.2), for the doors' flow control.
enum class SendLevel : std::uint8_t { kLow, kGood, kHigh, kCritical };

// The same in frames: what clients may still send, and what is kept for the synchronisation.
struct SendRoom {
    std::size_t available = 0;
    std::size_t reserved = 0;
};

class ServiceTraffic;

class Stack {
  public:
    // `pool` must outlive the stack.
    Stack(const RingConfig& config, FramePool& pool, TraceMask mask = 0);
    ~Stack();
    Stack(const Stack&) = delete;
    Stack& operator=(const Stack&) = delete;
    Stack(Stack&&) = delete;
    Stack& operator=(Stack&&) = delete;

    // Both must outlive the stack; before the first step.
    void add(Service& service);
    void add(Door& door);

    void step(Instant now, const StackInput& input, StackEffects& out);

    // Of the last ClientRequest step: false means offer it again after room_available().
    [[nodiscard]] bool request_taken() const noexcept;
    // False from a request that was not taken until the queue has moved on since.
    [[nodiscard]] bool room_available() const noexcept;
    // Messages of this node wait for the token.
    [[nodiscard]] bool sends_next() const noexcept;
    // The token is here, and waits for a client's answer.
    [[nodiscard]] bool token_waits() const noexcept;
    [[nodiscard]] SendLevel send_level() const noexcept;
    [[nodiscard]] SendRoom send_room() const noexcept;
    // Messages of services since the start.
    [[nodiscard]] const ServiceTraffic& traffic() const noexcept;
    // A synchronisation is running; the doors stop clients as ipc.md 4 says.
    [[nodiscard]] bool synchronising() const noexcept;
    // The first synchronisation is complete: clients may connect.
    [[nodiscard]] bool ready() const noexcept;
    [[nodiscard]] const Node& node() const noexcept;
    // Ascending by peer, then by network; empty without a link layer.
    [[nodiscard]] std::vector<link::PathStatus> paths() const;
    [[nodiscard]] link::Contacts contacts() const;
    // Those of capabilities.h that all members of the ring have.
    [[nodiscard]] std::uint64_t features() const noexcept;
    // The first client that fences (fencing_clients.h) on any ring since the start; empty: none.
    [[nodiscard]] std::string_view fencing_client() const noexcept;
    // Of the leases or a service: the first invariant that was broken, with the state at that time.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const;
    // The link layer is not part of the hash: it counts frames that the ring refuses.
    [[nodiscard]] std::uint64_t state_hash() const;

  private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace totem::group
