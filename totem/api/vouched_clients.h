// VouchedClients: the members of process groups that have asked totemd to vouch for deliveries, and
// to keep the token for their answers. See docs/reference/ipc.md, "Vouching".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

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

    // `own`: the message is from this node.
    void delivered(group::ConnectionId connection, std::span<const std::byte> message, bool own,
                   Instant now);
    void sends(group::ConnectionId connection);
    // Whether it is one of Quorate's own requests, which steer the token's wait and have no reply.
    [[nodiscard]] static bool is_about_token(std::span<const std::byte> request);
    // Needs is_about_token().
    void on_request(group::ConnectionId connection, std::span<const std::byte> request);

    // As those of group::Door.
    void on_vouching(bool vouching, group::Outbox& out);
    void on_frame_dropped(NodeId sender, const group::CpgTable& groups, group::Outbox& out);
    [[nodiscard]] std::optional<Instant> await_answers(const group::TokenVisit& visit,
                                                       group::Outbox& out);

  private:
    enum class News : std::uint32_t { kVouching = 1, kNotVouching, kFrameDropped, kTokenWaits };
    enum class Upcoming : std::uint32_t { kNothing, kAnswer, kNextQuestion, kAfterAnswers };
    struct Announced {
        Upcoming what = Upcoming::kNothing;
        std::optional<Instant> until{};  // from the first wait on, in case the client hangs
    };
    struct Client {
        group::GroupName group;
        std::uint64_t delivered = 0;  // messages since its join
        std::uint64_t asked = 0;      // `delivered` at the last News::kTokenWaits
        std::uint64_t answered = 0;   // as the client has reported it
        Instant delivered_at{};
        std::uint32_t question = 0;  // how the messages begin that it always answers; 0: none
        std::optional<Instant> questioned_at{};
        Announced next{};
    };

    [[nodiscard]] static std::optional<Instant> await_announced(Client& client, Instant arrived,
                                                                Instant now);
    void send(group::ConnectionId connection, News news, group::Outbox& out);

    WithheldEvents* withheld_;
    std::optional<bool> vouching_;
    std::map<group::ConnectionId, Client> clients_;
};

}  // namespace totem::ipc
