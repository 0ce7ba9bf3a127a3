#include "health/notifier.h"

#include <algorithm>
#include <array>

namespace health {

namespace {

using std::chrono::minutes;

constexpr std::uint32_t kSightingsMin = 3;
// Sightings that led to no message are forgotten after the first time, and messages after the
// second.
constexpr minutes kSightingsKept{2};
constexpr minutes kMessagesKept{90};

// How long a problem must be gone. One that keeps returning then costs only a few messages.
Duration quiet_time(std::uint32_t messages) {
    constexpr auto kTimes =
        std::to_array<Duration>({Incidents::kSettle, Incidents::kSettle, minutes(10), minutes(60)});
    return kTimes[std::min<std::size_t>(messages / 2, kTimes.size() - 1)];
}

bool names(const Topic& topic, NodeId node) { return topic.first == node || topic.second == node; }

}  // namespace

std::set<Topic> topics_of(const Finding& finding) {
    const Problem row = problem_of(finding);
    const std::string name = std::string(row.name).append("/").append(to_string(finding.severity));
    // A write waits for the whole cluster, and it is chance which nodes make one meanwhile.
    if (finding.cause == Cause::kWritesSlow) {
        return {Topic{name, kNoNode, kNoNode}};
    }
    std::set<Topic> topics;
    for (const NodeId node : finding.nodes) {
        const bool pairs = row.is(kBetween) && !finding.others.empty();
        for (const NodeId other : pairs ? finding.others : Nodes{node}) {
            topics.insert({name, std::min(node, other), std::max(node, other)});
        }
    }
    return topics;
}

std::vector<Finding> Excuses::news(Instant now, const Facts& facts, const Health& health) {
    std::vector<Finding> found = health.problems;
    found.insert(found.end(), health.warnings.begin(), health.warnings.end());
    std::erase_if(found, [](const Finding& finding) { return finding.past; });
    Nodes stopped;
    Nodes named;
    for (const Finding& finding : found) {
        const bool stop = finding.cause == Cause::kCleanStop && finding.variant.empty();
        for (const NodeId node : finding.nodes) {
            insert(stop && node != facts.self ? stopped : named, node);
        }
    }
    for (const NodeId node : stopped) {
        if (!contains(stopped_, node)) {
            until_[node] = now + kReboot;
        }
    }
    stopped_ = stopped;
    for (auto& [node, until] : until_) {
        if (!contains(stopped, node)) {
            until = contains(named, node) ? std::min<Instant>(until, now + kStart) : now;
        }
    }
    std::erase_if(until_, [now](const auto& entry) { return entry.second <= now; });
    if (found.empty() || now >= starting_until_) {
        starting_until_.reset();
    }
    std::erase_if(found, [this, nodes = excused()](const Finding& finding) {
        return starting() || std::ranges::includes(nodes, finding.nodes);
    });
    return found;
}

Nodes Excuses::excused() const {
    Nodes nodes;
    for (const auto& [node, until] : until_) {
        nodes.push_back(node);
    }
    return nodes;
}

void Incidents::on_peer(Instant now, const Sent& sent) {
    Incident& incident = incidents_[sent.topic];
    if (sent.messages > incident.messages) {
        incident = {.messages = sent.messages, .record = sent.record};
        incident.last_seen = incident.open() ? now
                                             : now - std::chrono::milliseconds(std::clamp<Millis>(
                                                         sent.absent, 0, to_millis(kMessagesKept)));
    }
}

void Incidents::on_poll(Instant now, const Present& present, const Nodes& away) {
    now_ = now;
    for (auto& [topic, incident] : incidents_) {
        if (incident.open() && (contains(away, topic.first) || contains(away, topic.second))) {
            incident.last_seen = now;
        } else if (now - incident.last_seen >= kSightingsKept && !present.contains(topic)) {
            incident.sightings = 0;
        }
    }
    for (const auto& [topic, record] : present) {
        Incident& incident = incidents_[topic];
        incident.first_seen = incident.sightings++ == 0 ? now : incident.first_seen;
        incident.last_seen = now;
        incident.record = record;
    }
    std::erase_if(incidents_, [now](const auto& entry) {
        return !entry.second.open() && now - entry.second.last_seen >= kMessagesKept;
    });
}

bool Incidents::is_over(const Incident& incident) const {
    return incident.open() && now_ - incident.last_seen >= quiet_time(incident.messages);
}

// It went soon after the message, and another problem of that message has outlasted it.
bool Incidents::was_side_effect(const Incident& incident) const {
    return incident.reported && incident.last_seen - *incident.reported < kSettle &&
           std::ranges::any_of(incidents_, [&](const auto& entry) {
               return entry.second.open() && entry.second.reported == incident.reported &&
                      entry.second.last_seen == now_;
           });
}

// The parts of one trouble end at about the same time, and get one message.
bool Incidents::waits_for_another_end(const Topic& topic) const {
    return std::ranges::any_of(incidents_, [&](const auto& entry) {
        const auto& [other, incident] = entry;
        const bool related = names(other, topic.first) || names(other, topic.second) ||
                             quiet_time(incident.messages) == kSettle;
        return related && incident.open() && incident.last_seen < now_ && !is_over(incident);
    });
}

std::optional<Incidents::Message> Incidents::take_message() {
    const auto is_new = [this](const Incident& incident) {
        return !incident.open() && incident.sightings > 0 && incident.last_seen == now_;
    };
    const bool due = std::ranges::any_of(incidents_, [&](const auto& entry) {
        return is_new(entry.second) && entry.second.sightings >= kSightingsMin &&
               now_ - entry.second.first_seen >= kSettle;
    });
    Message message;
    for (auto& [topic, incident] : incidents_) {
        if (due && is_new(incident)) {
            message.begun.insert(topic);
            incident.reported = now_;
            message.recurs = message.recurs || quiet_time(incident.messages) > kSettle;
        } else if (is_over(incident) && !was_side_effect(incident) &&
                   !waits_for_another_end(topic)) {
            message.ended.insert(incident.record);
        } else {
            continue;
        }
        ++incident.messages;
        incident.sightings = 0;
    }
    return message.begun.empty() && message.ended.empty() ? std::nullopt : std::optional(message);
}

// Not up to the last moment, or the notifiers would keep reminding each other.
std::vector<Incidents::Sent> Incidents::sent() const {
    std::vector<Sent> all;
    for (const auto& [topic, incident] : incidents_) {
        const Duration absent = now_ - incident.last_seen;
        if (incident.open() || (incident.messages > 0 && absent < kMessagesKept - minutes(5))) {
            all.push_back({topic, incident.messages, to_millis(absent),
                           incident.open() ? incident.record : ""});
        }
    }
    return all;
}

}  // namespace health
