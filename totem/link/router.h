// Router: chooses the network for each frame of the ring.
//
// For each peer the best paths are those with the lowest rank in its reports, and among these the
// highest priority. Data and the token alternate over them, one copy each. The other frames are
// rare and slow to be repeated, so they go over all of them. Without current reports from a peer,
// all networks count as its best, and each carries a copy. On knet, a corosync gets one copy, on
// the link that the pings choose.
#pragma once

#include <bitset>
#include <cstddef>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/fragments.h"
#include "totem/link/peer.h"

namespace totem::link {

// Bit i stands for config.networks[i].
using NetworkSet = std::bitset<kNetworksMax>;

class Router {
  public:
    // Both must outlive the router.
    Router(const Settings& settings, FramePool& pool);

    // After any change of the networks, the peers (ascending), their reports or the ring's members.
    void plan(std::span<const Peer> peers, std::span<const NodeId> members);

    void send_data(const Datagram& datagram, std::vector<Datagram>& out);
    // For a transport that fragments by itself. Only members get the pieces, since another node
    // may be a corosync.
    void resend_in_pieces(const Datagram& datagram, const DataHeader& header,
                          std::vector<Datagram>& out);
    void send_control(const Datagram& datagram, std::vector<Datagram>& out);
    void send_token(const Datagram& datagram, std::vector<Datagram>& out);
    // After send_token(), if a path in use has lately lost a heartbeat: cheaper than a timeout.
    void copy_token_if_lossy(const Datagram& datagram, std::vector<Datagram>& out);
    // A token or hold_cancel that seems lost: on every network, unless its receiver is overloaded.
    void repeat(const Datagram& datagram, std::vector<Datagram>& out);
    // In fragments where the envelope has made the frame too large.
    void send_envelope(const Datagram& datagram, std::vector<Datagram>& out);
    // Sends to one node over every network, whatever its health.
    void send_everywhere(const Datagram& datagram, std::vector<Datagram>& out);

    // The networks that carry frames to `node` now.
    [[nodiscard]] NetworkSet in_use(NodeId node) const;
    // The largest frame that every path takes whole, as far as is known.
    [[nodiscard]] std::size_t smallest_limit() const noexcept { return smallest_limit_; }

  private:
    struct Route {
        NodeId node = kNoNode;
        NetworkSet best;
        NetworkSet by_group;  // those on which a frame for all nodes reaches it well
        bool member = false;
        bool by_pings = false;    // it gets one copy of each frame, and knet chooses the link
        bool flood = false;       // no reports: send on all of `best`
        bool absent = false;      // no reports, and not in the ring: it needs no data
        bool lossy = false;       // one of `best` has lately lost a heartbeat
        bool overloaded = false;  // copies would only displace other frames
        std::array<std::size_t, kNetworksMax> limit{};  // the largest frame, by network
        std::size_t last_data = 0;                      // the network last used
    };

    [[nodiscard]] Route route_of(const Peer& peer, bool member) const;
    [[nodiscard]] const Route* find(NodeId node) const;
    // The network of `set` after `last`, which is updated; all of them with Config::on_all_best.
    [[nodiscard]] NetworkSet next_of(NetworkSet set, std::size_t& last) const;
    // Sends a frame for all nodes on `networks`, and copies to the nodes that it will not reach.
    void vary_retransmission(const Datagram& datagram);
    void send_group(const Datagram& datagram, NetworkSet networks, std::vector<Datagram>& out);
    void send_to(const Route& route, const Datagram& datagram, NetworkSet networks,
                 std::vector<Datagram>& out);
    void send_whole(const Datagram& datagram, NetworkSet networks,
                    std::vector<Datagram>& out) const;

    const Settings* settings_;
    Fragmenter fragmenter_;
    std::vector<Route> routes_;  // ascending by node
    NetworkSet usable_;          // the interface is up; all networks when none is
    NetworkSet for_data_;        // on these a frame for all nodes reaches the most nodes
    NetworkSet for_control_;     // the best of any node
    bool reaches_all_ = true;    // each of for_data_ reaches every node that needs data
    bool any_by_pings_ = false;
    std::size_t smallest_limit_ = 0;
    std::size_t last_data_ = 0;
    std::size_t retransmitting_visits_ = 0;
    bool retransmitted_ = false;  // in this visit of the token
    std::size_t last_token_ = 0;
    std::size_t last_envelope_ = 0;
};

}  // namespace totem::link
