// VouchedClients: the members of process groups that have asked totemd to vouch for deliveries, and
// to keep the token for their answers. See docs/internals/ipc.md, "Vouching".
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "totem/api/withheld_events.h"
#include "totem/group/cpg_table.h"

namespace totem::ipc {

class VouchedClients {
  public:
    // Every event passes through `withheld`, which must outlive this.
    explicit VouchedClients(WithheldEvents& withheld) : withheld_(&withheld) {}

    // Whether this daemon vouches at all.
    [[nodiscard]] bool is_offered() const noexcept { return vouching_.has_value(); }
    // Before the client's first event. Needs is_offered().
    void add(group::ConnectionId connection, const group::GroupName& group, group::Outbox& out);
    void forget(group::ConnectionId connection) { clients_.erase(connection); }

    void delivered(group::ConnectionId connection, Instant now);
    // The client has nothing more to send in answer to its first `messages` messages.
    void answered(group::ConnectionId connection, std::uint64_t messages);

    // As those of group::Door.
    void on_vouching(bool vouching, group::Outbox& out);
    void on_frame_dropped(NodeId sender, const group::CpgTable& groups, group::Outbox& out);
    [[nodiscard]] std::optional<Instant> await_answers(Instant horizon, group::Outbox& out);

  private:
    enum class News : std::uint32_t { kVouching = 1, kNotVouching, kFrameDropped, kTokenWaits };
    struct Client {
        group::GroupName group;
        std::uint64_t delivered = 0;  // messages since its join
        std::uint64_t asked = 0;      // `delivered` at the last News::kTokenWaits
        std::uint64_t answered = 0;   // as the client has reported it
        Instant delivered_at{};
    };

    void send(group::ConnectionId connection, News news, group::Outbox& out);

    WithheldEvents* withheld_;
    std::optional<bool> vouching_;
    std::map<group::ConnectionId, Client> clients_;
};

}  // namespace totem::ipc
