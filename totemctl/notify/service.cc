#include "totemctl/notify/service.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

#include "cfs/control/protocol.h"
#include "health/notifier.h"
#include "totem/core/text.h"
#include "totemctl/health/sentences.h"
#include "totemctl/notify/delivery.h"
#include "totemctl/notify/peers.h"

namespace health {
// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Topic, name, first, second)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Incidents::Sent, topic, messages, absent, record,
                                                age, place)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Sighting, rank, topics, record, own)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Incidents::Ended, record, lasted)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Incidents::Message, begun, lasting, ended, recurs)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Handovers::Parcel, id, message, reached)
// NOLINTEND
}  // namespace health

namespace totemctl::notify {

namespace {

using ::health::Handovers;
using ::health::Incidents;
using ::health::Sighting;
using totem::NodeId;

// What each notifier sends to the others after each poll, as MessagePack.
struct Announcement {
    bool starting = false;
    std::vector<Sighting> sightings{};
    std::vector<Incidents::Sent> sent{};
    Handovers::Offers undelivered{};
};

// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Announcement, starting, sightings, sent,
                                                undelivered)
// NOLINTEND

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

class Service {
  public:
    explicit Service(health::Sources sources)
        : source_(std::move(sources), {.reuse_start_checks = std::chrono::seconds(60)}) {}

    void poll() {
        const health::Snapshot snapshot = source_.take();
        const totem::Instant now = instant_now();
        const NodeId self = snapshot.facts.self;
        Announcement own;
        for (const auto& finding : excuses_.news(now, snapshot.facts, snapshot.health)) {
            const bool own_interface = finding.cause == ::health::Cause::kInterfaceDown &&
                                       ::health::contains(finding.nodes, self);
            own.sightings.push_back({static_cast<int>(finding.severity), topics_of(finding),
                                     record_of(snapshot, finding), own_interface});
        }
        own.starting = excuses_.starting();
        const Side side = join_views(now, snapshot, own);
        incidents_.on_poll(now, side.sightings, side.away);
        // The others would only repeat its questions.
        source_.set_ask_members(side.sends);
        for (const Handovers::Parcel& parcel : handovers_.take(now, self, side.offers)) {
            send(snapshot, parcel);
        }
        if (const auto message = side.sends ? incidents_.take_message() : std::nullopt) {
            const auto time = now.time_since_epoch().count();
            send(snapshot, {totem::text("{}.{}", raw(self), time), *message});
        }
        own.undelivered = handovers_.offers(now);
        own.sent = incidents_.sent();
        std::string bytes;
        nlohmann::json::to_msgpack(nlohmann::json(own), bytes);
        peers_.announce(std::move(bytes));
    }

    void follow_deliveries() {
        std::erase_if(deliveries_, [this](auto& entry) {
            auto& [parcel, delivery] = entry;
            const bool done = delivery.poll();
            if (done && !delivery.errors().empty()) {
                std::cerr << delivery.errors();
                parcel.reached.insert(delivery.reached().begin(), delivery.reached().end());
                handovers_.offer(instant_now(), parcel);
            }
            return done;
        });
    }

  private:
    // What the notifiers of this ring see together.
    struct Side {
        bool sends = true;  // this node does
        std::vector<Sighting> sightings{};
        std::map<NodeId, Handovers::Offers> offers{};
        ::health::Nodes away{};
    };

    void send(const health::Snapshot& snapshot, const Handovers::Parcel& parcel) {
        std::vector<std::string> paths = recipients();
        const auto has_it = [&parcel](const std::string& path) {
            return parcel.reached.contains(path);
        };
        if (std::erase_if(paths, has_it) > 0 && paths.empty()) {
            handovers_.offer(instant_now(), parcel);  // the next node may have further recipients
            return;
        }
        const Notification notification =
            notification_of(parcel.message, health::Sentences(snapshot).quorum());
        std::cout << "sending " << notification.subject << '\n' << std::flush;
        deliveries_.emplace_back(parcel, Delivery(notification, paths));
    }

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
            side.offers[node] = peer->undelivered;
        }
        return side;
    }

    health::SnapshotSource source_;
    Peers peers_;
    ::health::Excuses excuses_{instant_now()};
    Incidents incidents_;
    Handovers handovers_;
    std::vector<std::pair<Handovers::Parcel, Delivery>> deliveries_;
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
