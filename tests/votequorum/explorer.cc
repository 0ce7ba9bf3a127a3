#include "tests/votequorum/explorer.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "tests/votequorum/cluster.h"

namespace votequorum_test {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLong{60'000};

NodeSet bit(NodeId node) { return 1U << (raw(node) - 1); }

Nodes members(NodeSet set) {
    Nodes nodes;
    for (std::uint32_t id = 1; set >> (id - 1) != 0; ++id) {
        if ((set & bit(NodeId{id})) != 0) {
            nodes.push_back(NodeId{id});
        }
    }
    return nodes;
}

class World {
  public:
    World(const Setup& setup, const Way& way) : setup_(setup), all_((1U << setup.nodes) - 1) {
        for (const NodeId node : members(all_)) {
            start(node);
        }
        keep_votes();
        for (const Step& step : way) {
            take(step);
        }
    }

    void take(const Step& step);
    // All that can happen next; of steps that differ only in which of equal nodes they take, one.
    [[nodiscard]] std::vector<Step> steps() const;

    [[nodiscard]] std::vector<NodeSet> rings() const;
    // As all its members say (Q1).
    [[nodiscard]] bool quorate(NodeSet ring) const {
        const bool first = cluster_.nodes.at(members(ring).front())->quorate();
        for (const NodeId node : members(ring)) {
            EXPECT_EQ(cluster_.nodes.at(node)->quorate(), first);
        }
        return first;
    }
    // Not to a device, whose clients never tire.
    [[nodiscard]] bool time_matters() const {
        return !setup_.options.device && std::ranges::any_of(cluster_.nodes, [](const auto& entry) {
            return entry.second->out.wake.has_value();
        });
    }
    // What decides the future.
    [[nodiscard]] std::string state() const;

  private:
    void start(NodeId node) {
        cluster_.start(options(node));
        if (setup_.options.allow_downscale) {
            cluster_.nodes.at(node)->votes.track(setup_.nodes);
        } else if (setup_.tracks_votes) {
            cluster_.nodes.at(node)->votes.track(kept_[node]);
        }
        cluster_.form({node});
        if (setup_.options.device) {
            cluster_.register_device(raw(node), {node});
        }
    }
    void let_device_speak();
    // Those on a ring with one of `gone` find themselves on one without them.
    void leave_behind(const std::vector<NodeSet>& rings, NodeSet gone) {
        for (const NodeSet ring : rings) {
            if ((ring & gone) != 0 && (ring & ~gone) != 0) {
                cluster_.form(members(ring & ~gone));
            }
        }
    }
    void keep_votes() {
        for (const auto& [id, node] : cluster_.nodes) {
            for (const auto& request : std::exchange(node->out.host, {})) {
                kept_[id] = request.votes;
            }
        }
    }
    [[nodiscard]] Options options(NodeId node) const {
        Options options = setup_.options;
        options.self = node;
        return options;
    }
    // What a tie-breaker tells nodes apart by; the same for those that it does not.
    [[nodiscard]] std::uint64_t rank(NodeId node) const;
    [[nodiscard]] std::string state(NodeId node) const;
    // No lower node on the ring of `node` is like it and not in `taken`.
    [[nodiscard]] bool stands_for_all(NodeId node, NodeSet ring, NodeSet taken) const;

    const Setup setup_;
    const NodeSet all_;
    Cluster cluster_;
    std::map<NodeId, std::uint32_t> kept_;  // by hosts, of votes
};

// Who loses its vote hears of it before another one gets it.
void World::let_device_speak() {
    for (const bool votes : {false, true}) {
        for (const NodeSet ring : rings()) {
            const bool favoured = cluster_.device_favours != totem::kNoNode &&
                                  (ring & bit(cluster_.device_favours)) != 0;
            for (const NodeId node : members(favoured == votes ? ring : 0)) {
                EXPECT_EQ(cluster_.poll(raw(node), votes), votequorum::DeviceAnswer::kDone);
            }
            cluster_.settle(members(ring));
        }
    }
}

void World::take(const Step& step) {
    const auto before = rings();
    cluster_.device_favours = step.device;
    switch (step.kind) {
        case Step::Kind::kRing:
            cluster_.form(members(step.nodes));
            leave_behind(before, step.nodes);
            break;
        case Step::Kind::kLeave:
            cluster_.say_farewell(members(step.nodes).front());
            [[fallthrough]];
        case Step::Kind::kRestart:
            cluster_.crash(members(step.nodes).front());
            leave_behind(before, step.nodes);
            start(members(step.nodes).front());
            break;
        case Step::Kind::kWait:
            cluster_.wait(kLong);
            break;
        case Step::Kind::kReload:
            for (const auto& [id, node] : cluster_.nodes) {
                node->votes.reconfigure(options(id), node->out);
            }
            break;
        case Step::Kind::kDevice:
            break;
    }
    if (setup_.options.device) {
        let_device_speak();
    }
    for (const NodeSet ring : rings()) {
        cluster_.settle(members(ring));
    }
    keep_votes();
}

std::vector<NodeSet> World::rings() const {
    std::map<totem::RingId, NodeSet> found;
    for (const auto& [id, node] : cluster_.nodes) {
        found[node->ring] |= bit(id);
    }
    std::vector<NodeSet> rings;
    for (const auto& [id, nodes] : found) {
        rings.push_back(nodes);
    }
    std::ranges::sort(rings, {}, [](NodeSet ring) { return ring & ~(ring - 1); });
    return rings;
}

std::uint64_t World::rank(NodeId node) const {
    using Kind = votequorum::TieBreaker::Kind;
    const auto& [kind, list] = setup_.options.tie_breaker;
    if (kind == Kind::kList) {
        return static_cast<std::uint64_t>(std::ranges::find(list, node) - list.begin());
    }
    return kind == Kind::kNone ? 0 : raw(node);
}

std::string World::state(NodeId node) const {
    const TestNode& each = *cluster_.nodes.at(node);
    const auto& ballot = each.votes.ballot();
    std::string text;
    const auto add = [&](std::uint64_t value) { text += static_cast<char>(value); };
    add(rank(node));
    add((ballot.quorate() ? 1U : 0U) | (ballot.waiting_for_all() ? 2U : 0U) |
        (each.out.wake && !setup_.options.device ? 4U : 0U));
    add(each.votes.device().flags());
    add(ballot.threshold());
    add(ballot.self().expected_votes);
    std::string expected;
    for (const auto& [id, voter] : ballot.voters()) {
        if (voter.state == votequorum::VoterState::kMember) {
            expected += static_cast<char>(voter.expected_votes);
        }
    }
    std::ranges::sort(expected);
    return text + expected;
}

std::string World::state() const {
    std::vector<std::string> parts;
    for (const NodeSet ring : rings()) {
        std::vector<std::string> nodes;
        for (const NodeId node : members(ring)) {
            nodes.push_back(state(node));
        }
        std::ranges::sort(nodes);
        parts.emplace_back();
        for (const std::string& node : nodes) {
            parts.back() += node + ';';
        }
    }
    std::ranges::sort(parts);
    std::string text;
    for (const std::string& part : parts) {
        text += part + '/';
    }
    return text;
}

bool World::stands_for_all(NodeId node, NodeSet ring, NodeSet taken) const {
    return std::ranges::none_of(members(ring & ~taken & (bit(node) - 1)),
                                [&](NodeId lower) { return state(lower) == state(node); });
}

std::vector<Step> World::steps() const {
    const auto now = rings();
    const auto stand_for_all = [&](NodeSet taken) {
        return std::ranges::all_of(now, [&](NodeSet ring) {
            return std::ranges::all_of(members(ring & taken), [&](NodeId node) {
                return stands_for_all(node, ring, taken);
            });
        });
    };
    std::vector<Step> steps;
    // Once for each ring for which the device may vote then, and once for none.
    const auto add = [&](Step step, const std::set<NodeSet>& then) {
        steps.push_back(step);
        for (const NodeSet ring : setup_.options.device ? then : std::set<NodeSet>{}) {
            step.device = members(ring).front();
            steps.push_back(step);
        }
    };
    const std::set<NodeSet> same{now.begin(), now.end()};
    add({Step::Kind::kReload, 0}, same);
    if (setup_.options.device) {
        add({Step::Kind::kDevice, 0}, same);
    }
    if (time_matters()) {
        steps.push_back({Step::Kind::kWait, 0});
    }
    std::set<std::set<NodeSet>> seen{same};
    for (NodeSet nodes = 1; nodes <= all_; ++nodes) {
        std::set<NodeSet> then{nodes};
        for (const NodeSet ring : now) {
            then.insert(ring & ~nodes);
        }
        then.erase(0);
        if (stand_for_all(nodes) && seen.insert(then).second) {
            add({Step::Kind::kRing, nodes}, then);
        }
    }
    for (const NodeId node : members(all_)) {
        if (stand_for_all(bit(node))) {
            std::set<NodeSet> then{bit(node)};
            for (const NodeSet ring : now) {
                then.insert(ring & ~bit(node));
            }
            then.erase(0);
            add({Step::Kind::kRestart, bit(node)}, then);
            if (setup_.options.allow_downscale && then != same) {
                add({Step::Kind::kLeave, bit(node)}, then);
            }
        }
    }
    return steps;
}

// False: two rings are quorate.
bool look_at(const World& world, Found& found) {
    const auto rings = world.rings();
    std::size_t quorate = 0;
    std::size_t largest = 0;
    for (const NodeSet ring : rings) {
        const std::size_t nodes = members(ring).size();
        largest = std::max(largest, nodes);
        if (world.quorate(ring)) {
            ++quorate;
            found.fewest = std::min(found.fewest, nodes);
        }
    }
    found.stuck = quorate == 0 ? std::max(found.stuck, largest) : found.stuck;
    return quorate < 2;
}

}  // namespace

Found explore(const Setup& setup) {
    Found found;
    found.fewest = setup.nodes;
    std::set<std::string> seen;
    std::deque<Way> ways{{}};
    while (!ways.empty()) {
        Way way = std::move(ways.front());
        ways.pop_front();
        const World world(setup, way);
        if (!look_at(world, found)) {
            found.two_sides = std::move(way);
            break;
        }
        for (const Step& step : world.steps()) {
            way.push_back(step);
            if (seen.insert(World(setup, way).state()).second) {
                ways.push_back(way);
            }
            way.pop_back();
        }
    }
    found.states = seen.size();
    return found;
}

std::string tell(const Setup& setup, const Way& way) {
    std::string text;
    for (auto end = way.begin();; ++end) {
        const World world(setup, Way(way.begin(), end));
        if (end != way.begin()) {
            const Step::Kind kind = std::prev(end)->kind;
            text += ", then ";
            text += kind == Step::Kind::kWait ? "after a while " : "";
            text += kind == Step::Kind::kLeave ? "after a leave " : "";
            text += kind == Step::Kind::kReload ? "after a reload " : "";
        }
        std::string rings;
        for (const NodeSet ring : world.rings()) {
            std::string names;
            for (const NodeId node : members(ring)) {
                names += (names.empty() ? "" : " ") + std::to_string(raw(node));
            }
            const std::string bold = world.quorate(ring) ? "**" : "";
            rings += (rings.empty() ? "" : " / ") + bold + names + bold;
        }
        text += rings;
        if (end == way.end()) {
            return text;
        }
    }
}

}  // namespace votequorum_test
