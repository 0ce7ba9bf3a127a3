#include "health/notifier.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "health/checks.h"
#include "health/flaps.h"

namespace health {

namespace {

using std::chrono::minutes;

constexpr std::uint32_t kAppearancesMin = 3;  // of a problem that does not last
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

Topic at_any_severity(Topic topic) {
    topic.name.erase(std::min(topic.name.find('/'), topic.name.size()));
    return topic;
}

Cause cause_of(const Topic& topic) { return cause_called(at_any_severity(topic).name); }

// Over a long line, each side sees the other's replicas lag now and then.
void excuse_distance(Findings& found) {
    const auto lag = std::ranges::find(found, Cause::kLagging, &Finding::cause);
    if (lag != found.end() && has(found, Cause::kSlowRoundTrip)) {
        std::erase_if(found, [nodes = lag->nodes](const Finding& finding) {
            return (finding.cause == Cause::kLagging || finding.cause == Cause::kLowRedundancy) &&
                   finding.nodes == nodes;
        });
    }
}

// A node that hears several others and joins none of them reports only its lack of quorum.
void excuse_own_joining(const Facts& facts, Findings& found) {
    std::erase_if(found, [alone = facts.members().size() == 1](const Finding& finding) {
        return alone && finding.cause == Cause::kUnresponsive && finding.nodes.size() > 1;
    });
}

// Absent once the start is over. A keeper's wait after its boot does not count towards it.
std::optional<Instant> end_of_start(Instant now, std::optional<Instant> end, const Facts& facts,
                                    bool healthy) {
    if (facts.votes.after_boot) {
        return now + Excuses::kStart;
    }
    return healthy || now >= end ? std::nullopt : end;
}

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
    starting_until_ = end_of_start(now, starting_until_, facts, found.empty());
    excuse_distance(found);
    excuse_own_joining(facts, found);
    fold_flapping(facts, found);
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
        incident = {.messages = sent.messages, .record = sent.record, .place = sent.place};
        if (sent.age > 0 && sent.age < to_millis(std::chrono::years(100))) {
            incident.began = now - std::chrono::milliseconds(sent.age);
        }
        incident.last_seen = incident.open() ? now
                                             : now - std::chrono::milliseconds(std::clamp<Millis>(
                                                         sent.absent, 0, to_millis(kMessagesKept)));
    }
}

void Incidents::on_poll(Instant now, std::vector<Sighting> sightings, const Nodes& away) {
    const Instant last_poll = std::exchange(now_, now);
    sightings_ = std::move(sightings);
    std::ranges::stable_sort(sightings_, std::greater{}, [](const Sighting& sighting) {
        return std::tuple(sighting.rank, sighting.topics.size(), sighting.own);
    });
    std::set<Topic> present;
    for (const Sighting& sighting : sightings_) {
        present.insert(sighting.topics.begin(), sighting.topics.end());
    }
    // What a flapping line hides has not ended.
    const bool flaps = std::ranges::count(present, Cause::kFlapping, cause_of) != 0;
    for (auto& [topic, incident] : incidents_) {
        if (incident.open() && (contains(away, topic.first) || contains(away, topic.second) ||
                                (flaps && may_follow_from_flapping(cause_of(topic))))) {
            incident.last_seen = now;
        } else if (now - incident.last_seen >= kSightingsKept && !present.contains(topic)) {
            incident.appearances = 0;
        }
    }
    for (const Topic& topic : present) {
        Incident& incident = incidents_[topic];
        if (incident.appearances == 0 || incident.last_seen < last_poll) {
            incident.first_seen = incident.appearances++ == 0 ? now : incident.first_seen;
            incident.appeared = now;
        }
        incident.last_seen = now;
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

bool Incidents::is_new(const Incident& incident) const {
    return !incident.open() && incident.appearances > 0 && incident.last_seen == now_;
}

// Several nodes see most problems, so a sighting is listed only if it adds a topic. The topics of
// the others share the record that stands for them.
void Incidents::list_present(const Sighting& sighting, bool due, Listed& listed, Message& message) {
    bool adds = false;
    bool begins = false;
    const auto place = static_cast<std::uint32_t>(message.begun.size());
    for (const Topic& topic : sighting.topics) {
        Incident& incident = incidents_[topic];
        const auto [first, added] = listed.emplace(at_any_severity(topic), &incident);
        adds = adds || added;
        if (!due || !is_new(incident)) {
            continue;
        }
        begins = begins || added;
        message.recurs = message.recurs || quiet_time(incident.messages) > kSettle;
        incident = {.messages = incident.messages + 1,
                    .record = added ? sighting.record : first->second->record,
                    .place = added ? place : first->second->place,
                    .began = incident.first_seen,
                    .last_seen = now_,
                    .reported = now_};
    }
    if (adds) {
        (begins ? message.begun : message.lasting).push_back(sighting.record);
    }
}

void Incidents::list_ended(Message& message) {
    std::map<std::pair<std::uint32_t, std::string>, Millis> ended;
    std::set<std::string> open;
    for (auto& [topic, incident] : incidents_) {
        if (is_over(incident) && !was_side_effect(incident) && !waits_for_another_end(topic)) {
            Millis& lasted = ended[{incident.place, incident.record}];
            const Instant began = incident.began.value_or(incident.last_seen);
            lasted = std::max(lasted, to_millis(incident.last_seen - began));
            ++incident.messages;
            incident.appearances = 0;
        } else if (incident.open()) {
            open.insert(incident.record);
        }
    }
    for (const auto& [key, lasted] : ended) {
        if (!open.contains(key.second)) {
            message.ended.push_back({key.second, lasted});
        }
    }
}

std::optional<Incidents::Message> Incidents::take_message() {
    const bool due = std::ranges::any_of(incidents_, [&](const auto& entry) {
        const Incident& incident = entry.second;
        return is_new(incident) &&
               (now_ - incident.appeared >= kSettle || incident.appearances >= kAppearancesMin);
    });
    Message message;
    Listed listed;
    for (const Sighting& sighting : sightings_) {
        list_present(sighting, due, listed, message);
    }
    list_ended(message);
    return message.begun.empty() && message.ended.empty() ? std::nullopt : std::optional(message);
}

// Not up to the last moment, or the notifiers would keep reminding each other.
std::vector<Incidents::Sent> Incidents::sent() const {
    std::vector<Sent> all;
    for (const auto& [topic, incident] : incidents_) {
        const Duration absent = now_ - incident.last_seen;
        const Millis age =
            incident.began ? std::max<Millis>(to_millis(now_ - *incident.began), 1) : 0;
        if (incident.open() || (incident.messages > 0 && absent < kMessagesKept - minutes(5))) {
            all.push_back({topic, incident.messages, to_millis(absent),
                           incident.open() ? incident.record : "", age, incident.place});
        }
    }
    return all;
}

Handovers::Offers Handovers::offers(Instant now) {
    offers_.erase(offers_.begin(), offers_.upper_bound(now));
    Offers all;
    for (const auto& [end, parcel] : offers_) {
        all.push_back(parcel);
    }
    return all;
}

Handovers::Offers Handovers::take(Instant now, NodeId self, const std::map<NodeId, Offers>& peers) {
    std::erase_if(taken_, [now](const auto& entry) { return now - entry.second >= kMessagesKept; });
    const auto above = peers.lower_bound(self);
    Offers parcels = above == peers.begin() ? Offers{} : std::prev(above)->second;
    std::erase_if(parcels,
                  [&](const Parcel& parcel) { return !taken_.emplace(parcel.id, now).second; });
    return parcels;
}

}  // namespace health
