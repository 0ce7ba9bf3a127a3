// TokenCarrier: the regular token's way through the link layer. It sends the token with its riders,
// repeats it, and hands it to the ring after the messages that it announces.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/relay.h"
#include "totem/link/riders.h"
#include "totem/link/router.h"
#include "totem/link/token_flow.h"

namespace totem::link {

class TokenCarrier {
  public:
    // All must outlive the carrier.
    TokenCarrier(const Settings& settings, Router& router, Relay& relay, FramePool& pool);

    // `capable`: the members that run the link layer. Only they get copies of a token, which would
    // make a corosync free messages too early. A token waits for its messages only if all do.
    void plan(std::span<const NodeId> members, std::vector<NodeId> capable);
    // How much later than the first a network has lately delivered, to any peer.
    void set_skew(Duration skew) noexcept { skew_ = skew; }
    // The ring is over.
    void stop() { repeater_.stop(); }
    [[nodiscard]] Riders& riders() noexcept { return riders_; }
    // The message had its number when this node last passed the token on, or is another node's.
    [[nodiscard]] bool is_retransmission(const DataHeader& header) const {
        return header.from != settings_->config.self ||
               (header.ring == last_.ring && header.seq <= last_.seq);
    }

    // These three return true if they have met a sign of loss, so that the paths should be probed.
    [[nodiscard]] bool send(Instant now, const Datagram& datagram, std::vector<Datagram>& out);
    [[nodiscard]] bool release_overdue(Instant now, std::vector<Received>& frames);
    [[nodiscard]] bool repeat(Instant now, std::vector<Datagram>& out);

    void on_cancel_sent(Instant now, const Datagram& cancel);
    // Any admitted frame of the ring. Appends what the ring gets now.
    void receive(Instant now, const Received& received, std::vector<Received>& frames);

    [[nodiscard]] std::optional<Instant> deadline() const {
        return earlier(gate_.deadline(), repeater_.deadline());
    }

  private:
    void receive_data(const Received& received, const DataHeader& header,
                      std::vector<Received>& frames);
    [[nodiscard]] bool successor_takes_copies() const;
    [[nodiscard]] Duration longest_wait() const;

    const Settings* settings_;
    Router* router_;
    Relay* relay_;
    Riders riders_;
    TokenGate gate_;
    TokenRepeater repeater_;
    SentToken last_;
    NodeId successor_ = kNoNode;
    std::vector<NodeId> capable_;
    bool all_capable_ = false;
    Duration::rep members_ = 1;
    Duration skew_{};
};

}  // namespace totem::link
