#include "sim/checkers/groups.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/model/random.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::uint64_t kRingBegins = 1;

bool contains(const std::vector<GroupMember>& view, const GroupMember& member) {
    return std::ranges::find(view, member) != view.end();
}

std::uint64_t hash_view(const std::vector<GroupMember>& view) {
    std::uint64_t hash = view.size();
    for (const GroupMember& member : view) {
        hash = combine(combine(hash, totem::raw(member.node)), member.pid);
    }
    return hash;
}

std::string text(const GroupMember& member) {
    return totem::text("{}:{}", totem::raw(member.node), member.pid);
}

}  // namespace

FollowTable::Slot& FollowTable::slot(std::uint64_t place) {
    std::size_t at = place & (slots_.size() - 1);
    while (slots_[at].place != 0 && slots_[at].place != place) {
        at = (at + 1) & (slots_.size() - 1);
    }
    return slots_[at];
}

std::uint64_t FollowTable::put(std::uint64_t place, std::uint64_t item) {
    place = place == 0 ? 1 : place;
    Slot& found = slot(place);
    if (found.place == place) {
        return found.item;
    }
    found = {place, item};
    if (++used_ * 2 > slots_.size()) {
        grow();
    }
    return item;
}

void FollowTable::grow() {
    std::vector<Slot> old(slots_.size() * 2);
    old.swap(slots_);
    for (const Slot& each : old) {
        if (each.place != 0) {
            slot(each.place) = each;
        }
    }
}

void Groups::on(const GroupStarted& event) {
    queues_[event.at.where.node].changed_at = event.at.where.at;
    Client& client = clients_[{event.at.where.node, event.at.client}];
    client = {};
    client.alive = true;
    client.self = {id_of(event.at.where.node), event.at.pid};
}

void Groups::on(const GroupFailed& event) {
    queues_[event.at.where.node].changed_at = event.at.where.at;
    clients_[{event.at.where.node, event.at.client}] = {};
}

void Groups::on(const GroupExpelled& event) {
    Client& client = clients_[{event.at.where.node, event.at.client}];
    client.joined = false;
    client.view.clear();
    client.view_hash = 0;
    client.heard.clear();
    client.told_ring = false;
    client.before = 0;
    client.anchored = false;
}

void Groups::on(const GroupSaid& event) {
    Said& said = said_[{id_of(event.at.where.node), event.at.pid}];
    said.contents.resize(event.number);
    said.contents.back() = event.content;
    said.times.resize(event.number, event.at.where.at);
}

void Groups::on(const GroupRefused& event) {
    said_[{id_of(event.at.where.node), event.at.pid}].refused.insert(event.number);
}

void Groups::on(const GroupTrouble& event) {
    violate(event.at, "E8.3", "the daemon said what a client cannot understand: " + event.text);
}

// A view may occur twice in a ring (a client leaves and comes back with the same pid), so it names
// no place; a message does, and the ring's beginning, and so do the views that follow one.
void Groups::follow(const GroupWhere& at, Client& client, std::uint64_t item, bool message) {
    const bool same_ring = client.last_ring == at.ring;
    if (client.anchored && same_ring) {
        const std::uint64_t ring = combine(totem::raw(at.ring.representative), at.ring.seq);
        const std::uint64_t place = combine(combine(ring, client.place), at.client % 2);
        if (next_.put(place, item) != item) {
            violate(at, "E6.2", "hears something else next than another member of its group");
        }
    }
    client.place = message ? item : combine(client.place, item);
    client.anchored = message || (client.anchored && same_ring);
    client.last_ring = at.ring;
}

// Whoever hears a message in the same ring sees the same group while hearing it, and so does
// whoever is told of the ring's beginning. Not over rings: who leaves the others behind may miss
// the joins of the departed and still delivers what it sent behind them itself (E6.3 allows this
// gap in a transitional configuration).
void Groups::compare_view(const GroupWhere& at, const Client& client, std::uint64_t place) {
    const std::uint64_t ring = combine(totem::raw(at.ring.representative), at.ring.seq);
    const std::uint64_t key = combine(combine(ring, place), at.client % 2);
    if (views_.put(key, client.view_hash) != client.view_hash) {
        violate(at, "E8.4",
                totem::text("is among {} members; another member of its group sees others there",
                            client.view.size()));
    }
}

// Numbers follow each other but for those that the sender's own client refused. A sender that comes
// back to itself behind a gap has lost a message that was accepted, and nobody said so.
void Groups::check_number(const GroupHeard& event, const Said& said, std::uint64_t& last) {
    const auto found = [&](const char* property, const char* how) {
        violate(event.at, property,
                totem::text("heard {} number {} after number {}{}", text(event.sender),
                            event.number, last, how));
    };
    std::uint64_t next = last + 1;
    while (said.refused.contains(next)) {
        ++next;
    }
    if (said.refused.contains(event.number)) {
        found("E8.3", ", of which its sender was told that it is not sent");
    } else if (event.number <= last) {
        found("E1.4", "");
    } else if (last != 0 && event.number != next) {
        found(event.own ? "E3b" : "E6.3", "");
    }
    last = event.number;
}

void Groups::on(const GroupHeard& event) {
    Client& client = clients_[{event.at.where.node, event.at.client}];
    const auto message = [&event] {
        return totem::text("{} number {}", text(event.sender), event.number);
    };
    const auto said = said_.find(event.sender);
    if (said == said_.end() || event.number == 0 || event.number > said->second.contents.size() ||
        event.content != said->second.contents[event.number - 1]) {
        violate(event.at, "E8.2", "heard what was never said, or not like this: " + message());
        return;
    }
    if (!contains(client.view, event.sender)) {
        violate(event.at, "E8.4", "heard a message of " + text(event.sender) + ", not a member");
        return;
    }
    if (event.own != (event.sender == client.self)) {
        violate(event.at, "E8.2", "own and foreign messages mixed up: " + message());
    }
    SendQueue& queue = queues_[totem::raw(event.sender.node) - 1];
    queue.said_at = std::max(queue.said_at, said->second.times[event.number - 1]);
    queue.heard_at = event.at.where.at;
    check_number(event, said->second, client.heard[event.sender]);
    const std::uint64_t item =
        combine(combine(totem::raw(event.sender.node), event.sender.pid), event.number);
    compare_view(event.at, client, item);
    follow(event.at, client, item, true);
    check_vouched(event, client, item);
}

// Unlike follow(), this also compares the last messages of a ring between the sides of a split.
void Groups::check_vouched(const GroupHeard& event, Client& client, std::uint64_t item) {
    const std::uint64_t before = std::exchange(client.before, item);
    const std::uint64_t place = combine(combine(client.ring, before), event.at.client % 2);
    if (event.vouched && before != 0 && vouched_.put(place, item) != item) {
        violate(event.at, "E8.5",
                totem::text("the daemon vouches for {} number {}, where another has vouched for "
                            "another message",
                            text(event.sender), event.number));
    }
}

void Groups::on(const GroupView& event) {
    Client& client = clients_[{event.at.where.node, event.at.client}];
    if (!std::ranges::is_sorted(event.members) ||
        std::ranges::adjacent_find(event.members) != event.members.end()) {
        violate(event.at, "E8.4", "members not ascending, or one named twice");
    }
    if (!contains(event.members, client.self)) {
        violate(event.at, "E8.4", "a view without the client itself");
    }
    std::erase_if(client.heard,
                  [&event](const auto& sender) { return !contains(event.members, sender.first); });
    client.joined = true;
    client.view = event.members;
    client.view_hash = hash_view(client.view);
    follow(event.at, client, event.hash, false);
}

// The ring's groups are settled: what comes before this depends on where a client comes from, from
// here on it is the same for all. Not for who joins later and is told then, nor when the ring was
// already gone when its groups were settled: what followed may have gaps.
void Groups::on(const GroupRing& event) {
    Client& client = clients_[{event.at.where.node, event.at.client}];
    for (const GroupMember& member : client.view) {
        std::uint32_t node = 0;
        if (!index_of(member.node, kNodesMax, node) || (event.members & mask_of(node)) == 0) {
            violate(event.at, "E8.4",
                    "a ring of " + members_text(event.members) + " begins with " + text(member) +
                        " in the group");
        }
    }
    const bool beginning = std::exchange(client.told_ring, true);
    client.ring = combine(totem::raw(event.ring.representative), event.ring.seq);
    client.before = beginning ? kRingBegins : 0;
    if (!beginning || !(event.ring == event.at.ring)) {
        return;
    }
    client.place = kRingBegins;
    client.anchored = true;
    client.last_ring = event.ring;
    compare_view(event.at, client, kRingBegins);
}

void Groups::on(const Settled& event) {
    for (std::uint32_t group = 0; group < 2; ++group) {
        check_settled(event, group);
    }
}

NodeMask Groups::backlogged(Instant now) const {
    NodeMask nodes = 0;
    for (const auto& [node, queue] : queues_) {
        const bool moves = now - queue.heard_at < std::chrono::seconds{1};
        nodes |= moves && queue.said_at < queue.changed_at ? mask_of(node) : 0;
    }
    return nodes;
}

void Groups::check_settled(const Settled& event, std::uint32_t group) {
    const NodeMask late = event.quiet ? 0 : backlogged(event.where.at) & event.members;
    const auto is_late = [late](const GroupMember& member) {
        return (mask_of_ids({&member.node, 1}) & late) != 0;
    };
    std::vector<GroupMember> expected;
    for (const auto& [name, client] : clients_) {
        if (client.alive && name.client % 2 == group && (event.members & mask_of(name.node)) != 0 &&
            applies("E8.4", is_late(client.self) ? "a backlog of messages" : nullptr)) {
            expected.push_back(client.self);
        }
    }
    for (const auto& [name, client] : clients_) {
        std::vector<GroupMember> view = client.view;
        std::erase_if(view, is_late);
        if (!client.alive || !contains(expected, client.self) || view == expected) {
            continue;
        }
        std::string members;
        for (const GroupMember& member : client.view) {
            members += " " + text(member);
        }
        violate(Where{event.where.at, name.node, 0}, "E8.4",
                totem::text("client {} still sees the members{} and not {}, long after the heal",
                            text(client.self), members, expected.size()));
    }
}

}  // namespace sim
