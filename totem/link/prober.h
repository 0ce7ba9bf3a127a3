// Prober: decides when heartbeat rounds are sent, and builds their frames.
//
// A round is one heartbeat to every monitored peer on every network, a beacon on every network
// that uses multicast, and now and then a size probe before each heartbeat.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/contact_table.h"
#include "totem/link/heartbeat_budget.h"
#include "totem/link/leases.h"
#include "totem/link/peer.h"

namespace totem::link {

class Prober {
  public:
    // All must outlive the prober.
    Prober(const Settings& settings, ContactTable& table, Leases& leases, FramePool& pool)
        : settings_(&settings), table_(&table), leases_(&leases), pool_(&pool) {}

    // The ring may have lost a frame: send a round with probes early, if the budget can spare it.
    // `ask_peers` makes the peers do the same, which tests the other direction.
    void suspect(Instant now, bool ask_peers);
    // If all peers answer slowly, early rounds tell nothing sooner, and may be what fills the
    // queues.
    void set_slow(bool slow) noexcept { slow_ = slow; }
    // While a peer is overloaded, rounds are only as frequent as contact needs them.
    void set_sparing(bool sparing) noexcept { sparing_ = sparing; }
    // A path that has just died is reported in time even if the budget is spent. That takes a few
    // rounds, and its hold-down time keeps it from happening often.
    void set_verdict_due(bool due) noexcept { verdict_due_ = due; }
    // On knet, all nodes send their rounds with those of the pacer: the lowest node that they hear.
    void choose_pacer(std::span<const Peer> peers);
    void on_round_of(Instant now, NodeId peer);
    [[nodiscard]] Instant next_round(bool fast) const;

    // Sends the beacons of a new round; send_round() follows for each monitored peer.
    void begin_round(Instant now, std::vector<Datagram>& out);
    void send_round(Instant now, Peer& peer, std::vector<Datagram>& out);
    // Sends this node's reports outside a round.
    void send_reports(Instant now, Peer& peer, std::vector<Datagram>& out);
    // The same, if the budget allows it. Otherwise the next round carries the news.
    void send_news(Instant now, Peer& peer, std::vector<Datagram>& out);

  private:
    static constexpr int kIntervalsPerProbe = 10;

    [[nodiscard]] Duration interval() const;
    [[nodiscard]] Origin origin(std::uint64_t round) const;
    // Returns the size for the heartbeat to announce.
    ProbeSize send_probes(const Peer& peer, std::size_t network, std::vector<Datagram>& out);
    void send_heartbeats(Instant now, Peer& peer, bool in_round, std::vector<Datagram>& out);

    const Settings* settings_;
    ContactTable* table_;
    Leases* leases_;
    FramePool* pool_;
    HeartbeatBudget budget_;
    std::uint64_t round_ = 0;
    std::uint64_t sequence_ = 0;
    std::optional<Instant> last_round_;
    std::optional<Instant> last_probes_;
    NodeId pacer_ = kNoNode;
    bool paced_ = false;      // the pacer's round has made the next one due
    bool suspected_ = false;  // for the next round
    bool slow_ = false;
    bool sparing_ = false;
    bool verdict_due_ = false;
    bool ask_peers_ = false;
    bool urgent_ = false;  // of the present round
    bool with_probes_ = false;
};

}  // namespace totem::link
