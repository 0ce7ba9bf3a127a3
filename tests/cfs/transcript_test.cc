// Plays the files of tests/cfs/transcripts on real replicas. The README there has the notation.
#include "tests/cfs/transcript.h"

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

#include "cfs/core/replica/recovery.h"
#include "tests/support/datadriven.h"

namespace cfs::testing::transcript_test {

using datadriven::Command;

class Script {
  public:
    std::string execute(const Command& command) {
        if (command.name == "cluster") {
            found(command);
        } else if (!cluster_) {
            return "the first command must be cluster\n";
        } else if (command.name == "files") {
            return files();
        } else if (!act_on_network(command) && !act_on_node(command)) {
            return "unknown command\n";
        }
        const milliseconds time{command.options.contains("ms") ? command.number("ms") : 500};
        std::string output = transcript_->run(time, command.text("until"), hidden(command));
        EXPECT_EQ(cluster_->broken, "") << "line " << command.line;
        return output;
    }

  private:
    static bool has_word(const Command& command, const std::string& word) {
        return std::ranges::count(command.args, word) != 0;
    }

    static std::vector<std::string> hidden(const Command& command) {
        std::vector<std::string> words;
        if (has_word(command, "quiet")) {
            words = {"->", "view", "applied", "stored p"};
        }
        std::istringstream list(command.text("hide"));
        for (std::string word; std::getline(list, word, ',');) {
            words.push_back(word);
        }
        return words;
    }

    // All daemons start in one view.
    void found(const Command& command) {
        ClusterOptions options{.nodes = {}, .batches = true, .overrides = true, .own_votes = true};
        for (std::uint32_t id = 1; id <= command.number("nodes"); ++id) {
            options.nodes.push_back(id);
        }
        cluster_ = std::make_unique<Cluster>(options);
        for (const std::uint32_t id : options.nodes) {
            cluster_->node(id).follows_quorum = has_word(command, "files_follow_quorum");
            cluster_->start(id);
        }
        std::vector<Cluster::Event>& log = cluster_->node(1).ring->log;
        log.erase(log.begin(), log.end() - 1);
        transcript_ = std::make_unique<Transcript>(*cluster_);
    }

    bool act_on_network(const Command& command) {
        if (command.name == "cut") {
            cluster_->split({command.numbers("one"), command.numbers("other")}, Cluster::kOnlyOwn);
        } else if (command.name == "heal") {
            cluster_->set_voting(cluster_->options.voting);
            cluster_->heal();
        } else {
            return command.name == "run";
        }
        for (const std::uint32_t id : cluster_->options.nodes) {
            cluster_->node(id).deaf = false;
            cluster_->node(id).outbox.clear();  // as cfsd does at a new view
        }
        return true;
    }

    bool act_on_node(const Command& command) {
        const std::uint32_t id = command.number("node");
        Cluster::Node& node = cluster_->node(id);
        const std::map<std::string, std::function<void()>> actions{
            {"create", [&] { create(id, command.word(0)); }},
            {"stop", [&] { cluster_->kill(id); }},
            {"start", [&] { cluster_->power_on(id); }},
            {"power-cut", [&] { cut_power(node); }},
            {"delay-messages", [&] { node.deaf = true; }},
            {"resume-messages", [&] { node.deaf = false; }},
            {"stall-disk", [&] { node.disk_stuck = true; }},
            {"resume-disk", [&] { node.disk_stuck = false; }},
            {"empty-disk", [&] { node.disk = std::make_unique<MemoryDisk>(); }},
            {"damage-database", [&] { replace_damaged_database(node); }},
            {"override", [&] { override_votes(id); }},
            {"keep", [&] { keep(id, command.number("side")); }},
        };
        const auto action = actions.find(command.name);
        if (action != actions.end()) {
            action->second();
        }
        return action != actions.end();
    }

    void create(std::uint32_t id, const std::string& path) {
        paths_.insert(path);
        transcript_->await(id, cluster_->make(id, path.substr(1)), "create " + path);
    }

    void keep(std::uint32_t id, std::uint32_t side) {
        transcript_->await(id, cluster_->keep(id, NodeId{side}), "keep");
    }

    void cut_power(Cluster::Node& node) {
        cluster_->power_cut(raw(node.id));
        node.disk_stuck = false;
    }

    // As the store does at the next start.
    static void replace_damaged_database(Cluster::Node& node) {
        Batch batch;
        batch.promise = promise_after_damage(
            mark_of(node.durable_promise, node.durable.rbegin()->second.position));
        node.disk = std::make_unique<MemoryDisk>();
        EXPECT_TRUE(node.disk->open().value()->commit(batch));
    }

    // As `pvecm expected 1`. The ring gains quorum without a new view.
    void override_votes(std::uint32_t id) {
        cluster_->set_voting(id, {cluster_->options.voting.voters, NodeId{1}, 1});
        cluster_->input(id, QuorumIs{true});
    }

    std::string files() {
        std::string text;
        for (const std::uint32_t id : cluster_->options.nodes) {
            if (!cluster_->node(id).replica) {
                continue;
            }
            std::string paths;
            for (const std::string& path : paths_) {
                paths += cluster_->has(id, path) ? ' ' + path : "";
            }
            const std::string saved = transcript_->saved_paths(id);
            text += "  " + std::to_string(id) + " shows" + (paths.empty() ? " no file" : paths);
            text += saved.empty() ? "\n" : ", and has saved" + saved + '\n';
        }
        return text;
    }

    std::unique_ptr<Cluster> cluster_;
    std::unique_ptr<Transcript> transcript_;
    std::set<std::string> paths_;  // that a caller has tried to create
};

class ReplicaTranscript : public ::testing::TestWithParam<std::filesystem::path> {};

TEST_P(ReplicaTranscript, MatchesRecordedOutput) {
    Script script;
    datadriven::run(GetParam(), true,
                    [&script](const Command& command) { return script.execute(command); });
}

INSTANTIATE_TEST_SUITE_P(All, ReplicaTranscript,
                         ::testing::ValuesIn(datadriven::scripts("tests/cfs/transcripts")),
                         [](const auto& script) { return datadriven::stem(script.param); });

}  // namespace cfs::testing::transcript_test
