// Leases: the grants that this node holds, and those that it has given (Gray and Cheriton, 1989).
//
// Each node asks every member of its ring for a grant, in every heartbeat. The answer echoes the
// request and carries a duration. The holder counts it from sending the request. The grantor counts
// it from receiving the request, and adds a tenth for clocks that differ. A node is quorate only
// while it holds grants from a quorum, and a new ring does not synchronise before its members'
// grants to all other nodes have ended. So a node that is left out has lost quorum by then.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "totem/core/effects.h"
#include "totem/core/invariant_table.h"
#include "totem/link/frames.h"
#include "totem/link/grant.h"
#include "totem/link/relay.h"
#include "totem/link/router.h"

namespace totem::link {

class Leases {
  public:
    // All must outlive this. An earlier run of this node may just have granted to any listed node.
    Leases(Instant now, const Settings& settings, Router& router, Relay& relay, FramePool& pool);
    // Follows a change of the settings. Grants to nodes that are no longer listed stay in force.
    void reconfigure(Instant now);

    // A ring of `members` (ascending) is installed. Releases the grants of all other nodes.
    void on_ring(Instant now, std::uint64_t ring_seq, std::span<const NodeId> members,
                 std::vector<Datagram>& out);
    // This node stops, and releases all grants.
    void leave(Instant now, std::vector<Datagram>& out);
    // Members outside of `nodes` (ascending) are being left out, and get no more grants.
    void set_candidates(std::span<const NodeId> nodes);

    // A join or merge_detect shows whether its sender uses leases.
    void on_introduction(const Introduction& introduction);
    // Whether the release of the member `node` has leases. If so, it is taken to use them, unless
    // its own frames show otherwise. `joins_missed`: those so far were from another program.
    void on_announcement(NodeId node, bool has_leases, bool joins_missed);
    // From a heartbeat. One without a report shows that its sender uses no leases.
    void on_report(Instant now, const Origin& origin, const std::optional<LeaseReport>& report,
                   std::vector<Datagram>& out);
    // A lease frame, which may be malformed.
    void receive(Instant now, const Received& received, std::vector<Datagram>& out);
    // In each round. Heartbeats are not relayed, so members behind a relay get a lease frame.
    void tick(Instant now, std::vector<Datagram>& out);
    // For a heartbeat to `node`. The grant in it binds this node from now on.
    [[nodiscard]] std::optional<LeaseReport> report(Instant now, NodeId node);

    [[nodiscard]] bool enabled() const noexcept { return settings_->config.detection.count() != 0; }
    // This node and all listed members use leases.
    [[nodiscard]] bool in_force() const;
    // Whether take_grants() has news: a grant was renewed or has ended.
    [[nodiscard]] bool changed(Instant now) const noexcept { return changed_ || now >= next_end_; }
    // One for each other listed member, ended or not. Empty in a ring that does not use leases.
    [[nodiscard]] std::span<const Grant> take_grants(Instant now);
    // When the next of those ends, or the inherited ones.
    [[nodiscard]] std::optional<Instant> deadline() const noexcept;
    // The installed ring must not synchronise before then.
    [[nodiscard]] Instant barrier_at(Instant now) const;
    // Until then, a non-member may hold a grant from an earlier run of this node. That does not
    // hold up the ring, but this node's votes must not give it quorum.
    [[nodiscard]] Instant inherited_until() const;
    // The first invariant that was broken, with the state at that time.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        return broken_.text();
    }

  private:
    enum class Support : std::uint8_t { kUnknown, kYes, kNo };  // kUnknown is waited for like kYes

    struct Entry {
        NodeId node = kNoNode;
        Support support = Support::kUnknown;
        bool listed = true;
        bool left = false;  // it has announced its leave, so another program may come in its place
        // The number of the ring since which it has been a member without a break.
        std::optional<std::uint64_t> member_since;
        bool candidate = true;

        // With this node as the holder:
        std::uint64_t sent_at = 0;      // of the last report to it; no two are equal
        std::uint64_t released_at = 0;  // grants for requests up to this one do not count
        Instant held_until{};

        // With this node as the grantor:
        std::uint64_t incarnation = 0;
        std::uint64_t previous_incarnation = 0;
        std::uint64_t their_time = 0;  // sent_at of its newest report
        Instant their_time_at{};
        std::chrono::milliseconds requested{};  // by that report; 0: it asks for no grant
        Instant granted_until{};
        Instant inherited_until{};  // by an earlier run; part of granted_until once it is a member
        Instant pinned_until{};     // no release shortens granted_until below this
        int answers = 0;            // to its urgent requests, in this round
        // For the invariants: until then it may count on a grant that was sent, and not released.
        Instant owed_until{};
    };

    [[nodiscard]] Entry* find(NodeId node);
    void set_support(NodeId node, bool supported);
    [[nodiscard]] bool ends_soon(Instant now, const Entry& entry) const;
    // True: it has become a member, or has ceased to be one.
    bool follow_ring(Entry& entry) const;
    // False: the report has been overtaken.
    bool take_request(Instant now, Entry& entry, std::uint64_t incarnation,
                      const LeaseReport& report) const;
    void take_grant(Instant now, Entry& entry, const LeaseReport& report);
    [[nodiscard]] LeaseReport report_for(Instant now, Entry& entry);
    [[nodiscard]] Datagram frame_for(Instant now, Entry& entry);
    void send(Instant now, Entry& entry, std::vector<Datagram>& out);

    // The invariants, evaluated for each report and each round. `before`: the entry until then.
    void check_sent(Instant now, const Entry& before, Entry& entry, const LeaseReport& report);
    void check_received(Instant now, const Entry& before, Entry& entry, const LeaseReport& report);
    void check_entries(Instant now);
    [[nodiscard]] Instant owed_until() const;
    void note(Instant now, const Entry& entry, const std::optional<std::string_view>& wrong);

    const Settings* settings_;
    Router* router_;
    Relay* relay_;
    FramePool* pool_;
    std::vector<Entry> entries_;  // ascending
    std::uint64_t ring_seq_ = 0;  // these three: of the installed ring
    std::vector<NodeId> members_;
    Instant installed_at_{};
    bool was_in_force_ = true;
    Instant needed_from_{};  // a reload has switched leases on, and the first grants are on the way
    std::vector<Grant> grants_;
    bool changed_ = false;
    Instant next_end_ = Instant::max();
    BrokenInvariant broken_;
};

}  // namespace totem::link
