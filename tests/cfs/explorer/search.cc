#include "tests/cfs/explorer/search.h"

#include <algorithm>
#include <memory>
#include <unordered_set>

#include "tests/cfs/explorer/arena.h"

namespace cfs::explorer {

namespace {

// Plays the moves again, outside the arena, and says what happens.
std::string narrate(const Configuration& configuration, const std::vector<Move>& moves) {
    Story story(configuration);
    std::string words = "With " + text(configuration) + ". All nodes are connected, and have " +
                        "corosync.conf, A and B. Each disk has a snapshot from before A.\n";
    for (std::size_t i = 0; i < moves.size(); ++i) {
        story.play(moves[i]);
        words += "  " + std::to_string(i + 1) + ". " + text(moves[i], configuration) + "\n" +
                 story.nodes_state();
    }
    words += "  At the end, all nodes are on, and meet.";
    if (const std::optional<Move> command = story.end()) {
        words += " They report a conflict. " + text(*command, configuration);
    }
    words += "\n" + story.nodes_state();
    if (const auto violation = story.violation(); violation && violation->missing != 0) {
        words += "  Acknowledged, and missing: " + files_text(violation->missing) + ".\n";
    }
    if (!story.broken_invariant().empty()) {
        words += "  Broken invariant: " + std::string(story.broken_invariant()) + ".\n";
    }
    return words;
}

class Search {
  public:
    Search(const Configuration& configuration, const Bounds& bounds)
        : configuration_(configuration), bounds_(bounds), copies_(bounds.moves + 1) {
        arena::clear();
        const arena::Allocating allocating;
        story_ = std::make_unique<Story>(configuration).release();
    }

    Result run() {
        arena::save(copies_.front());
        result_.states.push_back(0);
        visit(0, {});
        std::size_t next = 0;
        for (unsigned depth = 1; depth <= bounds_.moves && !stopped(); ++depth) {
            result_.states.push_back(0);
            for (const std::size_t end = queue_.size(); next < end && !stopped(); ++next) {
                expand(next);
            }
        }
        return result_;
    }

  private:
    // A state whose moves are yet to be tried. The first one is the start.
    struct Step {
        std::size_t parent = 0;
        Move move{};
    };

    [[nodiscard]] bool stopped() const {
        return bounds_.stops_at_violation && !result_.stories.empty();
    }

    // The steps that lead there, without the start.
    [[nodiscard]] std::vector<std::size_t> path_to(std::size_t step) const {
        std::vector<std::size_t> path;
        for (; step != 0; step = queue_[step].parent) {
            path.insert(path.begin(), step);
        }
        return path;
    }

    void play(const Move& move) {
        const arena::Allocating allocating;
        story_->play(move);
    }

    // Neighbours in the queue share most of their path, so this mostly plays one move.
    void go_to(std::size_t step) {
        const std::vector<std::size_t> path = path_to(step);
        auto depth =
            static_cast<std::size_t>(std::ranges::mismatch(path, path_).in1 - path.begin());
        arena::restore(copies_[depth]);
        for (; depth < path.size(); ++depth) {
            play(queue_[path[depth]].move);
            arena::save(copies_[depth + 1]);
        }
        path_ = path;
    }

    void expand(std::size_t step) {
        go_to(step);
        for (const Move& move : story_->moves()) {
            if (bounds_.kinds.empty() || std::ranges::count(bounds_.kinds, move.kind) != 0) {
                arena::restore(copies_[path_.size()]);
                play(move);
                visit(step, move);
            }
        }
    }

    Fingerprints take_fingerprints() {
        const arena::Allocating allocating;
        return story_->take_fingerprints();
    }

    // Returns whether there was a conflict.
    bool end() {
        const arena::Allocating allocating;
        return story_->end().has_value();
    }

    void visit(std::size_t parent, const Move& move) {
        const Fingerprints prints = take_fingerprints();
        const bool is_new = states_.insert(prints.state).second;
        result_.states.back() += is_new ? 1 : 0;
        if ((is_new || !bounds_.merges_states) && result_.states.size() <= bounds_.moves) {
            queue_.push_back({parent, move});
        }
        if (!endings_.insert(prints.ending).second && bounds_.merges_states) {
            return;
        }
        const bool conflict = end();
        const std::uint64_t verdict = (prints.ending ^ story_->outcome()) + (conflict ? 1 : 0);
        result_.verdicts += verdicts_.insert(verdict).second ? verdict : 0;
        const std::optional<Violation> violation = story_->violation();
        if (violation && !result_.stories.contains(violation->property)) {
            result_.stories[violation->property] = narrate(configuration_, moves_until(move));
        }
    }

    [[nodiscard]] std::vector<Move> moves_until(const Move& last) const {
        std::vector<Move> moves;
        for (const std::size_t step : path_) {
            moves.push_back(queue_[step].move);
        }
        if (result_.states.size() > 1) {
            moves.push_back(last);
        }
        return moves;
    }

    Configuration configuration_;
    Bounds bounds_;
    Story* story_ = nullptr;  // in the arena
    std::vector<Step> queue_;
    std::vector<std::size_t> path_;    // to the step that is being expanded
    std::vector<arena::Copy> copies_;  // of the start, and after each step of that path
    std::unordered_set<std::uint64_t> states_;
    std::unordered_set<std::uint64_t> endings_;
    std::unordered_set<std::uint64_t> verdicts_;
    Result result_;
};

}  // namespace

Result explore(const Configuration& configuration, const Bounds& bounds) {
    return Search(configuration, bounds).run();
}

}  // namespace cfs::explorer
