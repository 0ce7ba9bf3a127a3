// Decides when `pvecm notify` sends a message.
//
// Each node's notifier picks the findings that are news (Excuses), and shares them with the other
// notifiers of its ring. All follow the union (Incidents), and the one with the lowest id sends.
// What it cannot deliver goes to the next one (Handovers).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "health/health.h"

namespace health {

// One problem of one node or one pair, whichever node has seen it.
struct Topic {
    std::string name;  // cause and severity
    NodeId first = kNoNode;
    NodeId second = kNoNode;

    friend auto operator<=>(const Topic&, const Topic&) = default;
};

[[nodiscard]] std::set<Topic> topics_of(const Finding& finding);

// A finding that is news on one node.
struct Sighting {
    int rank = 0;  // its severity
    std::set<Topic> topics{};
    std::string record{};  // its words
    bool own = false;      // of the observer's own interface, whose name no other node knows
};

// Leaves out what belongs to a clean reboot, and what only follows from a flapping or a long line.
class Excuses {
  public:
    static constexpr std::chrono::minutes kReboot{15};
    static constexpr std::chrono::seconds kStart{60};  // or until the node has no problem

    explicit Excuses(Instant now) : starting_until_(now + kStart) {}

    // The present problems and warnings that are not excused.
    [[nodiscard]] std::vector<Finding> news(Instant now, const Facts& facts, const Health& health);
    // This node has only just started, and news() is empty.
    [[nodiscard]] bool starting() const { return starting_until_.has_value(); }
    [[nodiscard]] Nodes excused() const;

  private:
    std::optional<Instant> starting_until_;
    std::map<NodeId, Instant> until_;
    Nodes stopped_;
};

class Incidents {
  public:
    // A problem must last this long to be reported, and be gone this long to have ended.
    static constexpr std::chrono::seconds kSettle{15};

    // What notifiers tell each other of a topic. The higher count of messages wins.
    struct Sent {
        Topic topic;
        std::uint32_t messages = 0;  // odd while it lasts
        Millis absent = 0;           // for how long
        std::string record{};        // as it was reported; empty once it has ended
        Millis age = 0;              // since it was first seen; 0: unknown
        std::uint32_t place = 0;     // of the record in its message
    };
    struct Ended {
        std::string record{};
        Millis lasted = 0;  // 0: unknown
    };
    // Each record that has begun ends once, with the last of its topics.
    struct Message {
        std::vector<std::string> begun{};
        std::vector<std::string> lasting{};
        std::vector<Ended> ended{};
        bool recurs = false;  // the end of what has begun will be reported late
    };

    void on_peer(Instant now, const Sent& sent);
    // Of the nodes that are `away` nothing is known, so their problems do not end.
    void on_poll(Instant now, std::vector<Sighting> sightings, const Nodes& away);
    // Only on the node that sends. Empty if nothing is due.
    [[nodiscard]] std::optional<Message> take_message();
    [[nodiscard]] std::vector<Sent> sent() const;

  private:
    struct Incident {
        std::uint32_t messages = 0;
        std::string record{};  // this and the next two: valid while it is open
        std::uint32_t place = 0;
        std::optional<Instant> began{};
        Instant first_seen{};           // since the last message, as are the next two
        std::uint32_t appearances = 0;  // runs of successive polls that have seen it
        Instant appeared{};             // the start of the last run
        Instant last_seen{};
        std::optional<Instant> reported{};  // by this node

        [[nodiscard]] bool open() const { return messages % 2 == 1; }
    };

    using Listed = std::map<Topic, const Incident*>;  // by topic without its severity

    void list_present(const Sighting& sighting, bool due, Listed& listed, Message& message);
    void list_ended(Message& message);
    [[nodiscard]] bool is_new(const Incident& incident) const;
    [[nodiscard]] bool is_over(const Incident& incident) const;
    [[nodiscard]] bool was_side_effect(const Incident& incident) const;
    [[nodiscard]] bool waits_for_another_end(const Topic& topic) const;

    Instant now_{};
    std::vector<Sighting> sightings_;  // of the last poll, the most telling first
    std::map<Topic, Incident> incidents_;
};

// Passes a message that has not reached every recipient to the notifier with the next higher id.
// Messages only move upwards, so each node tries each at most once.
class Handovers {
  public:
    // Long enough for a dead successor to leave the ring.
    static constexpr std::chrono::seconds kOffered{60};

    struct Parcel {
        std::string id{};
        Incidents::Message message{};
        std::set<std::string> reached{};  // recipients that have it already
    };
    using Offers = std::vector<Parcel>;

    void offer(Instant now, Parcel parcel) { offers_.emplace(now + kOffered, std::move(parcel)); }
    [[nodiscard]] Offers offers(Instant now);
    // What this node must deliver now. `peers` has each other notifier that takes messages over.
    [[nodiscard]] Offers take(Instant now, NodeId self, const std::map<NodeId, Offers>& peers);

  private:
    std::multimap<Instant, Parcel> offers_;  // by their end
    std::map<std::string, Instant> taken_;   // by id
};

}  // namespace health
