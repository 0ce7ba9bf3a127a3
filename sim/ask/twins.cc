// `totem-sim twins`: generated stories, each on Quorate and on a model of corosync and pmxcfs.
#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/experiment/story.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

Standing story_standing(const Experiment& story, const Observation& seen) {
    return trouble_with(seen) ? Standing::kFailed : compare_with_peer(story, seen).standing;
}

// What other seeds of the same story must bear out: that it fails, or else on which stack alone a
// node is reset. Empty if neither.
std::string claim_of(const Experiment& story, const Observation& seen) {
    if (story_standing(story, seen) == Standing::kFailed) {
        return "fails";
    }
    const WatchdogReport watchdog(story, seen);
    const NodeList ours = watchdog.reset_nodes();
    const NodeList peer = watchdog.peer_reset_nodes();
    if (!std::ranges::includes(peer, ours)) {
        return "resets a node only on Quorate";
    }
    return ours == peer ? "" : "resets a node only on the model";
}

class StoryResults {
  public:
    void add(const Experiment& story, const Observation& seen);
    // Plays each story that has a claim with other seeds.
    [[nodiscard]] totem::Result<void> repeat(const std::vector<Experiment>& stories, unsigned jobs);
    // Writes each failed story there, shrunk.
    [[nodiscard]] totem::Result<void> save(const std::filesystem::path& directory);
    [[nodiscard]] Reply reply(std::uint64_t first_seed);

  private:
    [[nodiscard]] std::size_t& count(Standing standing) {
        return counts_.at(static_cast<std::size_t>(standing));
    }

    struct Claim {
        std::size_t story = 0;
        std::string text{};
        std::size_t recurs = 0;  // with so many of the other seeds
    };
    static constexpr std::size_t kOtherSeeds = 3;
    void add_claims(report::Answer& answer);

    std::array<std::size_t, 4> counts_{};
    std::vector<Experiment> failed_;
    std::vector<Claim> claims_;
    Json stories_ = Json::array();
    report::Section section_{
        .heading = "Stories that end worse",
        .table = {{"seed", "result", "node", "its gap", "on corosync", "writes failed only here"},
                  {},
                  3}};
};

void StoryResults::add(const Experiment& story, const Observation& seen) {
    const Standing standing = story_standing(story, seen);
    const auto trouble = trouble_with(seen);
    ++count(standing);
    Json entry{{"seed", story.seed},
               {"result", to_string(standing)},
               {"violation", trouble ? Json(*trouble) : Json()},
               {"ha", WatchdogReport(story, seen).json()},
               {"service", service_json(service_during(seen, {{}, seen.length}))}};
    for (const Incident& incident : story.timeline) {
        entry["troubles"].push_back(describe(incident, story.cluster));
    }
    if (std::string claim = claim_of(story, seen); !claim.empty()) {
        claims_.push_back({stories_.size(), std::move(claim)});
    }
    stories_.push_back(std::move(entry));
    if (standing >= Standing::kWorse) {
        const Comparison found = compare_with_peer(story, seen);
        section_.table.rows.push_back({std::to_string(story.seed), to_string(standing),
                                       story.cluster.nodes[found.node].name,
                                       duration_text(found.gap), duration_text(found.peer_gap),
                                       std::to_string(found.failed_writes)});
    }
    if (trouble) {
        section_.paragraphs.push_back(story.title + ": " + *trouble);
    }
    if (standing == Standing::kFailed) {
        failed_.push_back(story);
    }
}

totem::Result<void> StoryResults::repeat(const std::vector<Experiment>& stories, unsigned jobs) {
    std::vector<Experiment> runs;
    for (const Claim& claim : claims_) {
        for (std::size_t step = 1; step <= kOtherSeeds; ++step) {
            runs.emplace_back(stories[claim.story]).seed += step;
        }
    }
    const auto take = [&](std::size_t index, const Observation& seen) {
        Claim& claim = claims_[index / kOtherSeeds];
        claim.recurs += claim_of(runs[index], seen) == claim.text ? 1U : 0U;
    };
    return runs.empty() ? totem::Result<void>{} : run_all(runs, jobs, take);
}

void StoryResults::add_claims(report::Answer& answer) {
    if (claims_.empty()) {
        return;
    }
    report::Section section{.heading = "Stories that were played again with other seeds",
                            .table = {{"seed", "the story", "recurs in"}, {}, 2}};
    std::size_t unsure = 0;
    for (const Claim& claim : claims_) {
        Json& story = stories_[claim.story];
        story["other_seeds"] = {
            {"verdict", claim.text}, {"runs", kOtherSeeds}, {"recurs", claim.recurs}};
        section.table.rows.push_back(
            {story["seed"].dump(), claim.text, totem::text("{} of {}", claim.recurs, kOtherSeeds)});
        unsure += claim.recurs < kOtherSeeds ? 1U : 0U;
    }
    answer.sections.push_back(std::move(section));
    answer.verdict.push_back(
        totem::text("Stories that fail, or reset a node on only one stack: {}. The verdict differs "
                    "between seeds in {} of them.",
                    claims_.size(), unsure));
}

totem::Result<void> StoryResults::save(const std::filesystem::path& directory) {
    const auto fails = [](const Experiment& story) {
        return story_standing(story, run_experiment(story)) == Standing::kFailed;
    };
    for (const Experiment& story : failed_) {
        const std::string path = directory / (totem::text("story-{}.toml", story.seed));
        const std::string text = story_text(shrink_story(story, fails));
        std::ofstream file(path);
        if (!(file << text << std::flush)) {
            return std::unexpected{path + ": " + std::generic_category().message(errno)};
        }
        section_.paragraphs.push_back(story.title + " is shrunk to " + path + '.');
    }
    return {};
}

Reply StoryResults::reply(std::uint64_t first_seed) {
    report::Answer answer;
    answer.title = "Generated stories beside corosync and pmxcfs";
    answer.setup = {totem::text("The stories are those of seeds {} to {}.", first_seed,
                                first_seed + stories_.size() - 1),
                    kPeerIsModel};
    Json json{{"command", "twins"}, {"seed", first_seed}};
    std::vector<std::string> parts;
    for (const Standing each :
         {Standing::kBetter, Standing::kSame, Standing::kWorse, Standing::kFailed}) {
        json[to_string(each)] = count(each);
        answer.figures.push_back({std::to_string(count(each)), to_string(each)});
        parts.push_back(totem::text("{} {}", count(each), to_string(each)));
    }
    answer.verdict = {"Results: " + listed(parts) + '.'};
    add_claims(answer);
    if (!section_.table.rows.empty()) {
        answer.grade = failed_.empty() ? report::Grade::kWarning : report::Grade::kBad;
        answer.sections.insert(answer.sections.begin(), section_);
        answer.verdict.emplace_back(
            "To see a story, save it with --seed N --print and the same options, and play it with "
            "totem-sim run FILE "
            "--compare.");
    }
    json["stories"] = std::move(stories_);
    return make_reply(std::move(answer), std::move(json));
}

}  // namespace

ReplyOrError ask_twins(const TwinsQuestion& question, unsigned jobs) {
    std::error_code ignored;
    if (!question.out.empty() && !std::filesystem::is_directory(question.out, ignored)) {
        return std::unexpected{"--out " + question.out + ": there is no such directory"};
    }
    std::vector<Experiment> stories;
    for (std::uint64_t index = 0; index < question.seeds; ++index) {
        stories.push_back(draw_story(question.seed + index, question.nodes));
        stories.back().cluster.files_follow_quorum = question.files_follow_quorum;
    }
    StoryResults results;
    auto done = run_all(stories, jobs, [&](std::size_t index, const Observation& seen) {
        results.add(stories[index], seen);
    });
    done = done ? results.repeat(stories, jobs) : done;
    if (done && !question.out.empty()) {
        done = results.save(question.out);
    }
    if (!done) {
        return std::unexpected{done.error()};
    }
    return results.reply(question.seed);
}

}  // namespace sim::ask
