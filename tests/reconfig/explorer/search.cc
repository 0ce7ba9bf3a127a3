#include "tests/reconfig/explorer/search.h"

#include <sstream>
#include <unordered_set>

#include "tests/reconfig/explorer/cluster.h"

namespace reconfig::rejoin::explorer {

namespace {

class Search {
  public:
    explicit Search(const Site& site) : cores_(site) {}

    // An empty `story` allows every move.
    Result run(const Bounds& bounds, const std::vector<std::string>& story) {
        queue_.push_back({&*seen_.insert(Cluster(cores_).state()).first});
        for (; next_ < queue_.size() && queue_[next_].depth < bounds.moves; ++next_) {
            const Cluster from(cores_, *queue_[next_].state);
            std::vector<Move> moves = moves_in(from, bounds);
            std::erase_if(moves, [&](const Move& move) {
                return !story.empty() && story[queue_[next_].depth] != text(move);
            });
            for (const Move& move : moves) {
                visit(from, move);
            }
        }
        return {seen_.size(), repaired_.size(), next_ == queue_.size(), stories_};
    }

  private:
    struct Visit {
        const State* state = nullptr;
        std::size_t parent = 0;
        Move move{};
        unsigned depth = 0;
    };

    void visit(Cluster cluster, const Move& move) {
        ending_ = {move};
        cluster.play(move);
        if (cluster.violation() != nullptr) {
            return report(cluster, cluster.violation());
        }
        const auto [state, added] = seen_.insert(cluster.state());
        if (added) {
            queue_.push_back({&*state, next_, move, queue_[next_].depth + 1});
        }
        if (added && cluster.healed()) {
            repair(cluster);
        }
    }

    // The administrator may follow the advice of any node, each time.
    void repair(const Cluster& cluster) {
        if (cluster.violation() != nullptr) {
            return report(cluster, cluster.violation());
        }
        if (cluster.converged() || repaired_.contains(cluster.state())) {
            return;
        }
        const std::vector<Move> commands = cluster.commands();
        if (commands.empty() || ending_.size() > std::size_t{2} * cores_.site().nodes) {
            return report(cluster, commands.empty() ? "no node names a command"
                                                    : "the commands lead to no single ring");
        }
        for (const Move& command : commands) {
            Cluster after = cluster;
            after.play(command);
            ending_.push_back(command);
            repair(after);
            ending_.pop_back();
        }
        repaired_.insert(cluster.state());
    }

    void report(const Cluster& cluster, const char* property) {
        std::string& story = stories_[property];
        if (!story.empty()) {
            return;
        }
        for (std::size_t step = next_; step != 0; step = queue_[step].parent) {
            story.insert(0, text(queue_[step].move) + "; ");
        }
        for (const Move& move : ending_) {
            story += text(move) + "; ";
        }
        story += "then:\n" + cluster.text();
    }

    Cores cores_;
    std::unordered_set<State, ByteHash> seen_;
    std::unordered_set<State, ByteHash> repaired_;
    std::vector<Visit> queue_;
    std::size_t next_ = 0;
    std::vector<Move> ending_;  // the moves since queue_[next_]
    std::map<std::string, std::string> stories_;
};

}  // namespace

Result explore(const Site& site, const Bounds& bounds) { return Search(site).run(bounds, {}); }

Result replay(const Site& site, const Bounds& bounds, const std::string& story) {
    std::vector<std::string> moves;
    std::istringstream rest(story);
    for (std::string move; std::getline(rest >> std::ws, move, ';');) {
        moves.push_back(move);
    }
    Bounds along = bounds;
    along.moves = static_cast<unsigned>(moves.size());
    return Search(site).run(along, moves);
}

}  // namespace reconfig::rejoin::explorer
