// Recorder: turns what the stack and the host report into the events of the journal.
//
// The host sets the journal's clock before each call.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "health/journal.h"
#include "totem/core/trace.h"
#include "totem/group/service.h"
#include "totem/link/path.h"

namespace health {

// The state of the stack at one moment.
struct Observation {
    std::vector<totem::link::PathStatus> paths{};
    totem::link::Contacts contacts{};
    bool quorate = false;
};

// How the last run in `records` ended, if it does not run now.
[[nodiscard]] RunEnd how_it_ended(const Records& records, std::string_view boot_id);

class Recorder {
  public:
    // A lasting condition is recorded again after this time.
    static constexpr std::chrono::minutes kRepeatAfter{10};
    static constexpr std::chrono::seconds kSlowWrite{1};

    struct Timers {
        Duration base_token = std::chrono::seconds(3);  // after which silence excludes a node
        Duration token = std::chrono::seconds(3);
    };

    // `journal` must outlive the recorder.
    explicit Recorder(Journal& journal) : journal_(&journal) {}

    void configure(const Timers& timers) { timers_ = timers; }
    // on_tick() is due this often, and takes a late call for a pause of the process.
    [[nodiscard]] Duration tick_interval() const;

    void on_start(const Started& started);
    // The first reason that is given holds.
    void set_stop_reason(StopReason reason, NodeId by = kNoNode);
    void on_stop();

    void on_trace(const totem::Trace& trace);
    [[nodiscard]] static bool needs(const totem::group::Notice& notice);
    void on_notice(const totem::group::Notice& notice, const Observation& seen);
    void on_path_change(const totem::link::PathChange& change);
    void on_interface(totem::LinkId link, bool up);
    // A condition that the host reports again and again while it lasts: Key, DuplicateId,
    // StaleConfig or Firewall.
    void on_condition(Event event);
    // The host knows that such conditions of the kind StaleConfig have ended.
    void end_conditions(Mismatch mismatch);
    // When the write of `file` that is under way began; empty if none is.
    void on_write(StateFile file, std::optional<Instant> since);
    void on_tick(const Observation& seen);

    // How many messages this node has asked to have sent again.
    [[nodiscard]] std::uint64_t missed() const { return missed_; }

    // The present state: Peer and Path events, and the conditions that still last. Each
    // condition has the time of its last report.
    [[nodiscard]] std::vector<Event> present(const Observation& seen) const;

  private:
    struct Gathering {
        Instant since;
        totem::GatherReason reason{};
        std::map<NodeId, totem::FailCause> failed{};
    };
    struct Condition {
        Event event;
        Instant reported;
        std::optional<Instant> recorded;
    };
    struct Write {
        Instant since;
        bool slow = false;
    };
    struct RelayState {
        Relay current;  // empty: none
        Instant since{};
        Relay recorded;
    };
    using ConditionKey = std::tuple<Kind, NodeId, std::string>;

    void on_membership(const totem::group::Notice& notice, const Observation& seen);
    void record_lost(NodeId peer, const Observation& seen);
    void record_quorum(bool quorate, const std::string& ring);
    void record_relays(const Observation& seen);
    [[nodiscard]] Peer peer_event(NodeId peer, const Observation& seen) const;
    [[nodiscard]] Millis age(Instant at) const { return to_millis(journal_->now() - at); }

    Journal* journal_;
    Timers timers_;
    Instant started_{};
    Instant ticked_{};
    Stopped stopped_;
    std::uint64_t missed_ = 0;
    Nodes members_;
    Nodes leaving_;                       // have announced it since the last membership
    std::optional<Gathering> gathering_;  // since the last membership
    std::map<NodeId, Instant> joins_;     // the last join message of each member
    std::optional<bool> quorate_;         // as last recorded; empty while the ring changes
    totem::link::Withdrawal kept_out_{};  // why the others keep this node out of their ring
    std::map<ConditionKey, Condition> conditions_;
    std::map<StateFile, Write> writes_;
    std::map<NodeId, RelayState> relays_;
    std::map<totem::LinkId, bool> interfaces_;
};

}  // namespace health
