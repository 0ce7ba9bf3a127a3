// The votequorum door: what libvotequorum's clients ask, to the byte, and the notifications that
// they track.
//
// One of them may speak for the quorum device. Its registration is answered when the ring has
// ordered it.
//
// Source: ipc.md 10.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "totem/group/service.h"
#include "votequorum/core/service.h"

namespace votequorum {

class VotequorumDoor final : public totem::group::Door, private VoteListener {
  public:
    // Listens to `service` while it lives.
    explicit VotequorumDoor(VoteQuorum& service);
    VotequorumDoor(const VotequorumDoor&) = delete;
    VotequorumDoor& operator=(const VotequorumDoor&) = delete;
    VotequorumDoor(VotequorumDoor&&) = delete;
    VotequorumDoor& operator=(VotequorumDoor&&) = delete;
    ~VotequorumDoor() override;

    [[nodiscard]] totem::group::ServiceId id() const override {
        return totem::group::ServiceId::kVotequorum;
    }
    void on_open(totem::group::ConnectionId connection, std::uint32_t pid,
                 totem::group::Outbox& out) override;
    void on_close(totem::group::ConnectionId connection, totem::group::Outbox& out) override;
    [[nodiscard]] bool on_request(totem::group::ConnectionId connection,
                                  std::span<const std::byte> request,
                                  totem::group::Outbox& out) override;

    // The connections of a device whose node was removed, which the host is to close.
    // corosync-qdevice then ends, even while it only waits for its arbiter. Cleared by the call.
    [[nodiscard]] std::vector<totem::group::ConnectionId> take_dismissed() {
        return std::exchange(dismissed_, {});
    }

  private:
    struct Client {
        std::uint64_t context = 0;  // the client's own, returned in events
        bool tracks = false;
        bool is_device = false;  // or tells of one
    };

    void on_nodelist(const totem::RingId& ring, std::span<const totem::NodeId> nodes,
                     totem::group::Outbox& out) override;
    void on_quorum_between_rings(totem::group::Outbox& out) override;
    void on_votes(totem::group::Outbox& out) override;
    void on_expected(std::uint32_t expected, totem::group::Outbox& out) override;
    void on_device_registered(bool accepted, totem::group::Outbox& out) override;
    void on_device_dismissed() override;

    [[nodiscard]] totem::group::ClientMessage get_info(totem::group::ConnectionId connection,
                                                       totem::NodeId node,
                                                       totem::FramePool& pool) const;
    void track_start(totem::group::ConnectionId connection, std::span<const std::byte> request,
                     totem::group::Outbox& out);
    void track_stop(totem::group::ConnectionId connection, totem::group::Outbox& out);
    // False: there is no room for the command; the request is to be offered again.
    [[nodiscard]] bool answer(totem::group::ConnectionId connection, Outcome outcome,
                              totem::group::Outbox& out) const;
    [[nodiscard]] bool device_request(totem::group::ConnectionId connection, std::uint32_t id,
                                      std::span<const std::byte> request,
                                      totem::group::Outbox& out);
    void send_nodelist(totem::group::ConnectionId connection, const Client& client,
                       const totem::RingId& ring, std::span<const totem::NodeId> nodes,
                       totem::group::Outbox& out) const;
    void send_quorum(totem::group::ConnectionId connection, const Client& client,
                     totem::group::Outbox& out) const;

    VoteQuorum& service_;
    std::map<totem::group::ConnectionId, Client> clients_;
    // Waits for the answer to its registration.
    std::optional<totem::group::ConnectionId> registering_;
    std::vector<totem::group::ConnectionId> dismissed_;
};

}  // namespace votequorum
