#include "tests/cfs/explorer/search.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <unordered_map>
#include <unordered_set>

#include "tests/cfs/explorer/arena.h"
#include "totem/core/check.h"

namespace cfs::explorer {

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
    if (const auto breach = story.violation()) {
        words += "  Wrong: " + breach->evidence + ".\n";
    }
    return words;
}

namespace {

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
        visit(0);
        std::size_t next = 0;
        for (unsigned depth = 1; depth <= bounds_.moves && !stopped(); ++depth) {
            result_.states.push_back(0);
            for (const std::size_t end = queue_.size(); next < end && !stopped(); ++next) {
                expand(next);
            }
        }
        return result_;
    }

    // Of the story that is being played.
    [[nodiscard]] std::vector<Move> moves() const {
        std::vector<Move> all;
        all.reserve(path_.size());
        for (const std::size_t step : path_) {
            all.push_back(queue_[step].move);
        }
        if (last_) {
            all.push_back(*last_);
        }
        return all;
    }

    void print_moves() const {
        std::cerr << "With " << text(configuration_) << ":\n";
        for (const Move& move : moves()) {
            std::cerr << "  " << text(move, configuration_) << '\n';
        }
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
                last_ = move;
                play(move);
                visit(step);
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

    void visit(std::size_t parent) {
        const Fingerprints prints = take_fingerprints();
        const bool is_new = states_.insert(prints.state).second;
        result_.states.back() += is_new ? 1 : 0;
        if ((is_new || !bounds_.merges_states) && result_.states.size() <= bounds_.moves) {
            queue_.push_back({parent, last_.value_or(Move{})});
        }
        const auto [known, is_new_ending] = verdicts_.try_emplace(prints.ending);
        if (!is_new_ending && bounds_.merges_states) {
            return;
        }
        const bool conflict = end();
        const std::uint64_t verdict = (prints.ending ^ story_->outcome()) + (conflict ? 1 : 0);
        result_.verdicts += std::exchange(known->second, verdict) != verdict ? verdict : 0;
        const sim::oracle::Verdict violation = story_->violation();
        if (violation && !result_.stories.contains(violation->property)) {
            result_.stories[violation->property] = narrate(configuration_, moves());
        }
    }

    Configuration configuration_;
    Bounds bounds_;
    Story* story_ = nullptr;  // in the arena
    std::vector<Step> queue_;
    std::vector<std::size_t> path_;    // to the step that is being expanded
    std::optional<Move> last_;         // the move that is being tried from there
    std::vector<arena::Copy> copies_;  // of the start, and after each step of the path
    std::unordered_set<std::uint64_t> states_;
    std::unordered_map<std::uint64_t, std::uint64_t> verdicts_;  // by Fingerprints::ending
    Result result_;
};

}  // namespace

Result explore(const Configuration& configuration, const Bounds& bounds) {
    static const Search* running = nullptr;
    Search search(configuration, bounds);
    running = &search;
    totem::set_check_handler([](const totem::CheckFailure& failure) {
        std::cerr << failure.file << ':' << failure.line << ": failed: " << failure.expression
                  << '\n';
        running->print_moves();
    });
    Result result = search.run();
    totem::set_check_handler(nullptr);
    running = nullptr;
    return result;
}

}  // namespace cfs::explorer
