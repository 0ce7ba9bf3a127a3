#include "totemctl/notify/service.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

#include "cfs/control/protocol.h"
#include "health/notifier.h"
#include "totemctl/health/sentences.h"
#include "totemctl/notify/delivery.h"
#include "totemctl/notify/peers.h"

namespace health {
// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Topic, name, first, second)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Incidents::Sent, topic, messages, absent, record)
// NOLINTEND
}  // namespace health

namespace totemctl::notify {

namespace {

// A finding that is news on one node.
struct Sighting {
    int rank = 0;  // its severity
    std::set<::health::Topic> topics{};
    std::string record{};
};

// What each notifier sends to the others after each poll, as MessagePack.
struct Announcement {
    bool starting = false;
    std::vector<Sighting> sightings{};
    std::vector<::health::Incidents::Sent> sent{};
};

// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Sighting, rank, topics, record)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Announcement, starting, sightings, sent)
// NOLINTEND

using ::health::Incidents;
using ::health::Topic;
using totem::NodeId;

totem::Instant instant_now() {
    return totem::Instant(std::chrono::steady_clock::now().time_since_epoch());
}

std::optional<Announcement> decode_announcement(const std::string& bytes) {
    try {
        return cfs::control::shape_problem(bytes).empty()
                   ? std::optional(nlohmann::json::from_msgpack(bytes).get<Announcement>())
                   : std::nullopt;
    } catch (const nlohmann::json::exception&) {
        return std::nullopt;
    }
}

// Several nodes see most problems, so a sighting is listed only if it adds a topic.
News news_of(const Incidents::Message& message, std::vector<Sighting> sightings) {
    std::ranges::stable_sort(sightings, std::greater{}, [](const Sighting& sighting) {
        return std::pair(sighting.rank, sighting.topics.size());
    });
    News news{.recurs = message.recurs};
    std::set<Topic> listed;
    for (const Sighting& sighting : sightings) {
        bool adds = false;
        bool begins = false;
        for (Topic topic : sighting.topics) {
            begins = begins || message.begun.contains(topic);
            topic.name.erase(std::min(topic.name.find('/'), topic.name.size()));  // at any severity
            adds = listed.insert(topic).second || adds;
        }
        if (adds || (begins && news.begun.empty())) {
            (begins ? news.begun : news.lasting).push_back(sighting.record);
        }
    }
    news.ended.assign(message.ended.begin(), message.ended.end());
    return news;
}

class Service {
  public:
    explicit Service(health::Sources sources)
        : source_(std::move(sources), {.reuse_start_checks = std::chrono::seconds(60)}) {}

    void poll() {
        const health::Snapshot snapshot = source_.take();
        const totem::Instant now = instant_now();
        Announcement own;
        for (const auto& finding : excuses_.news(now, snapshot.facts, snapshot.health)) {
            own.sightings.push_back({static_cast<int>(finding.severity), topics_of(finding),
                                     record_of(snapshot, finding)});
        }
        own.starting = excuses_.starting();
        const Side side = join_views(now, snapshot, own);
        incidents_.on_poll(now, side.present, side.away);
        // The others would only repeat its questions.
        source_.set_ask_members(side.sends);
        if (const auto message = side.sends ? incidents_.take_message() : std::nullopt) {
            News news = news_of(*message, side.sightings);
            news.quorum = health::Sentences(snapshot).quorum();
            const Notification notification = notification_of(news);
            std::cout << "sending " << notification.subject << std::endl;
            deliveries_.emplace_back(notification);
        }
        own.sent = incidents_.sent();
        std::string bytes;
        nlohmann::json::to_msgpack(nlohmann::json(own), bytes);
        peers_.announce(std::move(bytes));
    }

    void follow_deliveries() {
        std::erase_if(deliveries_, [](Delivery& delivery) {
            const bool done = delivery.poll();
            std::cerr << (done ? delivery.errors() : "");
            return done;
        });
    }

  private:
    // What the notifiers of this ring see together.
    struct Side {
        bool sends = true;  // this node does
        std::vector<Sighting> sightings{};
        Incidents::Present present{};
        ::health::Nodes away{};
    };

    Side join_views(totem::Instant now, const health::Snapshot& snapshot, const Announcement& own) {
        const ::health::Facts& facts = snapshot.facts;
        Side side{.sightings = own.sightings, .away = excuses_.excused()};
        const auto mark_away = [&side](NodeId node, bool away) {
            if (away) {
                ::health::insert(side.away, node);
            }
        };
        for (const auto& [node, name] : snapshot.names) {
            mark_away(node, !::health::contains(facts.members(), node));
        }
        mark_away(facts.self, own.starting);
        for (const auto& [node, bytes] : peers_.announcements()) {
            const auto peer = decode_announcement(bytes);
            if (!peer || !::health::contains(facts.members(), node)) {
                continue;
            }
            side.sends = side.sends && facts.self < node;
            mark_away(node, peer->starting);
            side.sightings.insert(side.sightings.end(), peer->sightings.begin(),
                                  peer->sightings.end());
            for (const Incidents::Sent& sent : peer->sent) {
                incidents_.on_peer(now, sent);
            }
        }
        for (const Sighting& sighting : side.sightings) {
            for (const Topic& topic : sighting.topics) {
                side.present.emplace(topic, sighting.record);
            }
        }
        return side;
    }

    health::SnapshotSource source_;
    Peers peers_;
    ::health::Excuses excuses_{instant_now()};
    Incidents incidents_;
    std::vector<Delivery> deliveries_;
};

}  // namespace

void run_service(health::Sources sources) {
    constexpr std::chrono::seconds kPause{5};
    for (Service service(std::move(sources));; std::this_thread::sleep_for(kPause)) {
        service.follow_deliveries();
        service.poll();
    }
}

}  // namespace totemctl::notify
