// Decides when `pvecm notify` sends a message.
//
// Each node's notifier picks the findings that are news (Excuses), and shares them with the other
// notifiers of its ring. All follow the union (Incidents), and the one with the lowest id sends.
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

// Leaves out what belongs to a clean reboot.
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
        std::string record{};        // as in Present; empty once it has ended
    };
    // Each topic has a record, which is handed back when it ends.
    using Present = std::map<Topic, std::string>;
    struct Message {
        std::set<Topic> begun;
        std::set<std::string> ended;  // records
        bool recurs = false;          // the end of what has begun will be reported late
    };

    void on_peer(Instant now, const Sent& sent);
    // Of the nodes that are `away` nothing is known, so their problems do not end.
    void on_poll(Instant now, const Present& present, const Nodes& away);
    // Only on the node that sends. Empty if nothing is due.
    [[nodiscard]] std::optional<Message> take_message();
    [[nodiscard]] std::vector<Sent> sent() const;

  private:
    struct Incident {
        std::uint32_t messages = 0;
        std::string record{};
        Instant first_seen{};  // since the last message, as is the next
        std::uint32_t sightings = 0;
        Instant last_seen{};
        std::optional<Instant> reported{};  // by this node

        [[nodiscard]] bool open() const { return messages % 2 == 1; }
    };

    [[nodiscard]] bool is_over(const Incident& incident) const;
    [[nodiscard]] bool was_side_effect(const Incident& incident) const;
    [[nodiscard]] bool waits_for_another_end(const Topic& topic) const;

    Instant now_{};
    std::map<Topic, Incident> incidents_;
};

}  // namespace health
