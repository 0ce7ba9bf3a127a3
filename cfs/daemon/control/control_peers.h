// ControlPeers: the control threads of all nodes, in a process group of their own.
//
// They announce their saved changes, and pass on requests that concern another node. The group is
// separate from the replicas', so it also works in a conflict and on a full disk.
//
// A message is format 1, kind 1, target node 4, ticket 8 (little-endian), and then a message of
// cfs/control/protocol.h. That of kAuthors has no target, and the notes of cfs/history/author.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/control/protocol.h"
#include "totem/client/group_client.h"
#include "totem/ipc/client_transport.h"

namespace cfs {

class ControlPeers {
  public:
    enum class Kind : std::uint8_t { kAnnouncement = 1, kRequest, kReply, kAuthors };
    struct Message {
        Kind kind{};
        std::uint32_t node = 0;    // the target of a sent message, the sender of a received one
        std::uint64_t ticket = 0;  // a reply repeats that of its request
        std::string body;
    };

    explicit ControlPeers(std::string door_suffix);

    void join(totem::Instant now);
    // Call run() when fd() is readable, and at wake_at().
    [[nodiscard]] int fd() const noexcept { return transport_.fd(); }
    [[nodiscard]] std::optional<totem::Instant> wake_at() const;
    // Returns the requests and replies that have come for this node, and the authors of others.
    [[nodiscard]] std::vector<Message> run(totem::Instant now);

    // A message may be lost when the membership changes.
    void send(totem::Instant now, const Message& message);
    // Tells the others now, and again whenever the membership changes.
    void announce(totem::Instant now, std::vector<control::SavedSet> saved);

    // 0 until the ring daemon has answered.
    [[nodiscard]] std::uint32_t self() const noexcept { return totem::raw(client_.self().node); }
    [[nodiscard]] bool reaches(std::uint32_t node) const { return members_.contains(node); }
    // Of this node and all that it reaches, oldest first.
    [[nodiscard]] std::vector<control::SavedSet> saved() const;

  private:
    void step(totem::Instant now, const totem::client::Input& input);
    void set_members(const std::vector<totem::client::Process>& members);
    void receive(const totem::client::Message& message);

    totem::ipc::ClientTransport transport_;
    totem::client::GroupClient client_;
    std::optional<totem::Instant> client_wake_;
    std::set<std::uint32_t> members_;
    std::vector<control::SavedSet> own_;
    std::map<std::uint32_t, std::vector<control::SavedSet>> announced_;  // by the other members
    bool announcement_due_ = false;
    std::vector<Message> received_;
};

}  // namespace cfs
