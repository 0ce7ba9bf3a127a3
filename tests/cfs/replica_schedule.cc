#include "tests/cfs/replica_schedule.h"

#include <algorithm>
#include <variant>

#include "cfs/core/replica/messages.h"
#include "tests/cfs/cluster.h"
#include "tests/cfs/draws.h"

namespace cfs::testing {

namespace {

class Schedule {
  public:
    Schedule(std::uint64_t seed, const ClusterOptions& options, bool votes_change)
        : draws_(seed), cluster_(options), nodes_(options.nodes), votes_change_(votes_change) {
        for (const std::uint32_t node : nodes_) {
            cluster_.start(node);
        }
    }

    ScheduleResult run(std::size_t steps) {
        for (std::size_t i = 0; i < steps && cluster_.broken.empty(); ++i) {
            one();
        }
        if (votes_change_ && cluster_.broken.empty()) {
            take_back_votes();
        }
        end();
        ScheduleResult result{cluster_.broken, cluster_.answered, 0, cluster_.status(1).epoch};
        for (std::uint64_t ticket = 1; ticket <= made_; ++ticket) {
            result.acknowledged += cluster_.done(ticket) ? 1 : 0;
        }
        return result;
    }

  private:
    std::uint32_t any() { return nodes_[draws_.below(nodes_.size())]; }

    void one() {
        if (votes_change_ && draws_.below(400) == 0) {
            change_votes();
        }
        const std::uint64_t what = draws_.below(1000);
        if (what < 940) {
            act_or_wait();
        } else if (what < 992) {
            write(any());
        } else {
            trouble(any());
        }
    }

    void act_or_wait() {
        if (draws_.below(150) == 0) {
            restore(any());
        }
        if (draws_.below(40) == 0 || !cluster_.act(draws_.below(1U << 20U))) {
            cluster_.next_instant(cluster_.now + milliseconds{draws_.below(400)});
        }
    }

    static void relieve(Cluster::Node& node) {
        node.paused = node.deaf = node.disk_stuck = node.disk_full = false;
    }

    void restore(std::uint32_t node) {
        relieve(cluster_.node(node));
        if (!cluster_.node(node).up) {
            cluster_.power_on(node);
        } else if (!cluster_.node(node).replica) {
            cluster_.start(node);
        }
    }

    void write(std::uint32_t node) {
        if (cluster_.node(node).replica) {
            made_ = cluster_.make(node, "f" + std::to_string(made_ + 1));
        }
    }

    void trouble(std::uint32_t node) {
        Cluster::Node& chosen = cluster_.node(node);
        switch (draws_.below(9)) {
            case 0:
                chosen.paused = !chosen.paused;
                break;
            case 1:
                chosen.deaf = !chosen.deaf;
                break;
            case 2:
                chosen.disk_stuck = !chosen.disk_stuck;
                break;
            case 3:
                restart(node);
                break;
            case 4:
                power(node);
                break;
            case 5:
                chosen.disk_full = !chosen.disk_full;
                break;
            case 6:
            case 7:
                split();
                break;
            default:
                cluster_.heal(draws_.below(1U << 20U));
                break;
        }
    }

    void restart(std::uint32_t node) {
        if (cluster_.node(node).replica) {
            cluster_.kill(node);
        } else if (cluster_.node(node).up) {
            cluster_.start(node);
        }
    }

    void power(std::uint32_t node) {
        if (draws_.below(6) == 0) {
            for (const std::uint32_t each : nodes_) {
                if (cluster_.node(each).up) {
                    cluster_.power_cut(each, draws_.below(2) == 0);
                }
            }
        } else if (cluster_.node(node).up) {
            cluster_.power_cut(node, draws_.below(2) == 0);
        } else {
            cluster_.power_on(node);
        }
    }

    void split() {
        std::vector<std::vector<std::uint32_t>> parts(2);
        for (const std::uint32_t node : nodes_) {
            parts[draws_.below(2)].push_back(node);
        }
        cluster_.split(parts, draws_.below(1U << 20U));
    }

    // Another node list. Of at least two: who is listed alone asks nobody. With one that has taken
    // part: who are all new begin a new cluster. Some learn of it later.
    void change_votes() {
        Voting voting = equal_votes(nodes_);
        std::erase_if(voting.voters, [&](const Voter&) { return draws_.below(3) == 0; });
        const auto took_part = [&](NodeId node) {
            return cluster_.node(raw(node)).durable_promise.epoch != 0;
        };
        const bool known = std::ranges::any_of(voting.voters, took_part, &Voter::node);
        if (voting.voters.size() < 2 || !known) {
            return;
        }
        voting.voters.back().votes = static_cast<std::uint32_t>(1 + draws_.below(2));
        voting.tie_break = voting.voters.front().node;
        voting.expected = voting.total();
        cluster_.options.voting = voting;
        const bool everywhere = draws_.below(2) == 0;
        for (const std::uint32_t node : nodes_) {
            if (everywhere || draws_.below(2) == 0) {
                cluster_.set_voting(node, voting);
            }
        }
    }

    // Nodes are added and taken back while all lose power, so that some have promised by votes that
    // nobody has now. The others return at one time, or a part of them first.
    void take_back_votes() {
        const Voting voting = cluster_.options.voting;
        std::vector<std::uint32_t> listed = nodes_;
        std::erase_if(listed, [&](std::uint32_t node) { return !voting.listed(NodeId{node}); });
        set_all_well(nodes_);
        cluster_.set_voting(voting);
        cluster_.run(milliseconds{5000});
        if (draws_.below(2) == 0) {
            std::vector<std::uint32_t> some = nodes_;
            std::erase_if(some, [&](std::uint32_t node) {
                return !voting.listed(NodeId{node}) && draws_.below(2) == 0;
            });
            add_votes(some);
        }
        add_votes(nodes_);
        for (const std::uint32_t node : nodes_) {
            cluster_.power_cut(node);
        }
        cluster_.options.voting = voting;
        cluster_.set_voting(voting);

        std::vector<std::uint32_t> first = listed;
        std::erase_if(first, [&](std::uint32_t /*node*/) { return draws_.below(3) == 0; });
        for (std::uint64_t epochs = draws_.below(4); epochs != 0; --epochs) {
            return_together(first);
        }
        return_together(listed);
    }

    void add_votes(const std::vector<std::uint32_t>& nodes) {
        for (const std::uint32_t node : nodes_) {
            cluster_.node(node).disk_stuck = draws_.below(2) == 0;
        }
        cluster_.options.voting = equal_votes(nodes);
        cluster_.set_voting(cluster_.options.voting);
        cluster_.run(milliseconds{draws_.below(6000)});
    }

    // Who can go on does.
    void return_together(const std::vector<std::uint32_t>& nodes) {
        set_all_well(nodes);
        const bool possible = cluster_.can_go_on(nodes);
        cluster_.run(milliseconds{15000});
        const std::uint32_t stuck = who_is_stuck(nodes);
        if (possible && stuck != 0 && cluster_.broken.empty()) {
            cluster_.broken = "L8: after votes were taken back node " + std::to_string(stuck) +
                              " is not writable: " + to_string(cluster_.status(stuck).obstacle);
        }
    }

    // Any that cannot write, or 0.
    std::uint32_t who_is_stuck(const std::vector<std::uint32_t>& nodes) {
        const auto stuck = std::ranges::find_if(
            nodes, [&](std::uint32_t node) { return !cluster_.replica(node).writable(); });
        return stuck == nodes.end() ? 0 : *stuck;
    }

    void set_all_well(const std::vector<std::uint32_t>& nodes) {
        for (const std::uint32_t node : nodes) {
            restore(node);
        }
        cluster_.heal();
    }

    // All is well again; then all must agree, be writable, and have what was acknowledged.
    void end() {
        if (votes_change_) {
            cluster_.options.voting = equal_votes(nodes_);
            cluster_.set_voting(cluster_.options.voting);
        }
        set_all_well(nodes_);
        cluster_.run(milliseconds{15000});
        if (!cluster_.broken.empty()) {
            return;
        }
        for (const std::uint32_t node : nodes_) {
            if (!cluster_.replica(node).writable()) {
                cluster_.broken = "L8: node " + std::to_string(node) +
                                  " is not writable: " + to_string(cluster_.status(node).obstacle);
                return;
            }
        }
        made_ = cluster_.make(nodes_.front(), "last");
        cluster_.run(milliseconds{500});
        if (!cluster_.done(made_)) {
            cluster_.broken = "L8: the last write was not done";
        }
        cluster_.check_final();
    }

    Draws draws_;
    Cluster cluster_;
    std::vector<std::uint32_t> nodes_;
    bool votes_change_;
    std::uint64_t made_ = 0;
};

ClusterOptions options_of(std::uint64_t seed) {
    ClusterOptions options;
    const std::size_t size = 2 + seed % 4;  // 2 to 5 nodes
    options.nodes.clear();
    for (std::uint32_t node = 1; node <= size; ++node) {
        options.nodes.push_back(node);
    }
    options.always_quorate = seed % 3 == 0;
    options.disk = milliseconds{1 + seed % 20};
    if (seed % 7 == 0) {
        options.unvouched.insert(options.nodes.begin(), options.nodes.end());
    } else if (seed % 7 == 1) {
        options.unvouched.insert(options.nodes[seed / 7 % size]);
    }
    return options;
}

// Node 3 did not get the others' last messages, and they did not get its own.
void lose_last_messages(Cluster& cluster) {
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        const auto lost = [&](const Cluster::Event& event) {
            return !event.view && (event.sender.node == NodeId{3}) != (id == 3);
        };
        bool gap = false;
        for (Cluster::Event& event : cluster.node(id).inbox) {
            gap = gap || lost(event);
            event.after_gap = event.after_gap || gap;
        }
        std::erase_if(cluster.node(id).inbox, lost);
    }
}

}  // namespace

std::string run_power_cut_of_all() {
    Cluster cluster({.unvouched = {1, 2, 3}});
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.start(id);
    }
    cluster.run(milliseconds{100});
    cluster.node(3).deaf = true;
    const auto acknowledged = cluster.make(1, "acknowledged");
    cluster.run(milliseconds{200});
    if (!cluster.done(acknowledged)) {
        return "the write was not acknowledged";
    }
    cluster.node(1).deaf = cluster.node(2).deaf = true;
    cluster.make(3, "alone");
    cluster.run(milliseconds{1});
    cluster.split({{1, 2}, {3}});
    lose_last_messages(cluster);
    cluster.node(1).deaf = cluster.node(2).deaf = cluster.node(3).deaf = false;
    cluster.run(milliseconds{20});
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.power_cut(id);
    }
    cluster.power_on(2);
    cluster.power_on(3);
    cluster.split({{2, 3}});
    cluster.run(milliseconds{1000});
    if (!cluster.broken.empty()) {
        return cluster.broken;
    }
    for (const std::uint32_t id : {2U, 3U}) {
        if (!cluster.replica(id).writable()) {
            return std::string("S7: nobody can tell: ") + to_string(cluster.status(id).obstacle);
        }
        if (!cluster.has(id, "acknowledged")) {
            return "S3: /acknowledged is lost";
        }
    }
    return "";
}

namespace {

// What 5 has said last in the view that its ring has now.
Cluster::Event last_hello(Cluster& cluster) {
    const auto& log = cluster.node(5).ring->log;
    const auto said = std::find_if(log.rbegin(), log.rend(), [](const Cluster::Event& event) {
        if (event.view || event.sender.node != NodeId{5}) {
            return false;
        }
        const auto message = decode_message(event.bytes);
        return message && std::holds_alternative<Hello>(*message);
    });
    return said == log.rend() ? Cluster::Event{} : *said;
}

}  // namespace

std::string run_old_hello() {
    ClusterOptions options;
    options.nodes = {1, 2, 3, 4, 5};
    Cluster cluster(options);
    for (const std::uint32_t id : options.nodes) {
        cluster.start(id);
    }
    cluster.run(milliseconds{100});
    cluster.heal();  // the first Hello is a newcomer's, which would not count
    cluster.run(milliseconds{100});
    const Cluster::Event old = last_hello(cluster);
    cluster.node(1).disk_stuck = cluster.node(2).disk_stuck = true;
    const auto acknowledged = cluster.make(5, "acknowledged");
    cluster.run(milliseconds{200});
    if (!cluster.done(acknowledged) || old.bytes.empty()) {
        return "the write was not acknowledged";
    }
    for (const std::uint32_t id : {3U, 4U, 5U}) {
        cluster.node(id).paused = true;
    }
    for (const std::uint32_t id : {1U, 2U}) {
        cluster.node(id).disk_full = true;
        cluster.node(id).disk_stuck = false;
    }
    cluster.run(milliseconds{100});
    cluster.node(1).disk_full = cluster.node(2).disk_full = false;
    while (!cluster.node(1).joined || !cluster.node(2).joined) {
        cluster.settle();
        if (!cluster.next_instant(cluster.now + milliseconds{3000})) {
            return "the full disks did not come back";
        }
    }
    cluster.node(5).ring->log.push_back(old);
    cluster.run(milliseconds{1000});
    cluster.node(5).paused = false;
    cluster.run(milliseconds{8000});
    cluster.node(3).paused = cluster.node(4).paused = false;
    cluster.run(milliseconds{8000});
    if (cluster.broken.empty() && !cluster.all_writable()) {
        return std::string("L8: not writable: ") + to_string(cluster.status(5).obstacle);
    }
    cluster.check_final();
    return cluster.broken;
}

std::string run_retry_in_later_epoch() {
    Cluster cluster;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.start(id);
    }
    cluster.run(milliseconds{100});
    cluster.node(2).disk_stuck = cluster.node(3).disk_stuck = true;
    const auto first = cluster.make(1, "first");  // ordered, and on the disk of 1 only
    cluster.run(milliseconds{50});
    cluster.node(1).paused = true;  // else it would give the write up when it is cut off
    cluster.split({{1}, {2, 3}});
    cluster.power_cut(2);
    cluster.power_cut(3);
    cluster.node(2).disk_stuck = cluster.node(3).disk_stuck = false;
    cluster.power_on(2);
    cluster.power_on(3);
    cluster.split({{1}, {2, 3}});
    cluster.run(milliseconds{500});
    cluster.node(2).disk_stuck = true;
    cluster.make(3, "second");  // on the disk of 3 only
    cluster.run(milliseconds{50});
    cluster.power_cut(2);
    cluster.node(2).disk_stuck = false;
    cluster.power_on(2);
    cluster.split({{1, 2}, {3}});
    cluster.node(1).paused = false;
    cluster.run(milliseconds{2000});
    if (!cluster.done(first)) {
        return "the write was not acknowledged";
    }
    cluster.split({{1}, {2, 3}});
    cluster.run(milliseconds{2000});
    cluster.heal();
    cluster.run(milliseconds{5000});
    cluster.check_final();
    return cluster.broken;
}

std::string run_votes_of_two_more() {
    ClusterOptions options;
    options.nodes = {1, 2, 3, 4, 5};
    options.voting = equal_votes({1, 2, 3});
    Cluster cluster(options);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.start(id);
    }
    cluster.run(milliseconds{100});
    cluster.split({{1, 2}, {3, 4, 5}});
    cluster.run(milliseconds{300});
    const auto acknowledged = cluster.make(1, "acknowledged");
    cluster.run(milliseconds{200});
    if (!cluster.done(acknowledged)) {
        return "the write was not acknowledged";
    }
    cluster.options.voting = equal_votes(options.nodes);
    for (const std::uint32_t id : {3U, 4U, 5U}) {
        cluster.set_voting(id, cluster.options.voting);
    }
    cluster.split({{1, 2}, {3, 4, 5}});
    cluster.start(4);
    cluster.start(5);
    cluster.run(milliseconds{5000});
    cluster.make(3, "without them");
    cluster.run(milliseconds{200});
    const Obstacle obstacle = cluster.status(3).obstacle;
    cluster.set_voting(cluster.options.voting);
    cluster.heal();
    cluster.run(milliseconds{8000});
    if (cluster.broken.empty() && !cluster.all_writable()) {
        return std::string("L8: not writable: ") + to_string(cluster.status(3).obstacle);
    }
    cluster.check_final();
    const bool told = obstacle == Obstacle::kEarlierVotes;
    return !cluster.broken.empty() || told ? cluster.broken : to_string(obstacle);
}

ScheduleResult run_schedule(std::uint64_t seed, std::size_t steps) {
    return Schedule(seed, options_of(seed), false).run(steps);
}

// Up to seven nodes, so that those of before can be too few by the votes that were taken back.
ScheduleResult run_schedule_with_votes(std::uint64_t seed, std::size_t steps) {
    ClusterOptions options = options_of(seed);
    for (std::uint64_t more = seed / 4 % 3; more != 0; --more) {
        options.nodes.push_back(options.nodes.back() + 1);
    }
    return Schedule(seed, options, true).run(steps);
}

}  // namespace cfs::testing
