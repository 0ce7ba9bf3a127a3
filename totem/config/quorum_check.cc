#include "totem/config/quorum_check.h"

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "totem/config/device_check.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"
#include "totem/core/votes.h"

namespace totem::config {

namespace {

constexpr std::string_view kVotequorum = "corosync_votequorum";

// Nodes tell each other their votes in 32 bits, and the clients' tools print them with a sign: a
// sum beyond that would be another number on the way, and each node alone might hold a majority of
// it.
constexpr std::uint64_t kVotesMax = std::numeric_limits<std::int32_t>::max();

struct GivenOption {
    std::string_view name;
    bool on;
};

std::uint64_t node_votes(const ClusterConfig& config) {
    std::uint64_t votes = 0;
    for (const auto& node : config.nodes) {
        votes += node.quorum_votes;
    }
    return votes;
}

// Those of the quorum device included.
std::uint64_t all_votes(const ClusterConfig& config) {
    return node_votes(config) +
           (config.quorum.device.model.empty() ? 0 : effective_device_votes(config));
}

std::uint64_t expected_votes(const ClusterConfig& config) {
    return config.quorum.expected_votes ? *config.quorum.expected_votes : node_votes(config);
}

// The larger part of an odd number of votes is quorate without the node that breaks ties.
// The listed votes count too: they are expected once all nodes have met, whatever the file says.
bool needs_wait_for_all(const ClusterConfig& config) {
    const bool odd = expected_votes(config) % 2 == 1 ||
                     (!config.nodes_are_members && node_votes(config) % 2 == 1);
    return odd && !effective_wait_for_all(config.quorum);
}

// The ids up to the first word that is none, as corosync reads them.
std::vector<NodeId> leading_ids(std::string_view text) {
    std::vector<NodeId> ids;
    for (std::string_view rest = text;;) {
        rest.remove_prefix(std::min(rest.find_first_not_of(" \t"), rest.size()));
        const std::uint32_t id = take_number<std::uint32_t>(rest).value_or(0);
        if (id == 0) {
            return ids;
        }
        ids.push_back(NodeId{id});
    }
}

TieBreaker named_tie_breaker(const QuorumConfig& quorum) {
    if (quorum.auto_tie_breaker_node == "lowest") {
        return {TieBreaker::Kind::kLowest};
    }
    if (quorum.auto_tie_breaker_node == "highest") {
        return {TieBreaker::Kind::kHighest};
    }
    auto ids = leading_ids(quorum.auto_tie_breaker_node);
    return ids.empty() ? TieBreaker{} : TieBreaker{TieBreaker::Kind::kList, std::move(ids)};
}

class Checker {
  public:
    Checker(const ClusterConfig& config, Report& report)
        : config_(config), quorum_(config.quorum), report_(report) {}

    void check(bool local_listed);

  private:
    void check_votes();
    void check_expected_votes();
    void check_two_node();
    void check_device();
    void check_tie_breaker();
    void check_last_man_standing();
    void check_downscale();
    void wrong(std::string_view key, std::string text) {
        report_.problem(Stage::kService, config_.line_of("quorum." + std::string{key}),
                        std::move(text));
    }
    // Not wrong enough to refuse the file.
    void doubt(std::string_view key, std::string text) {
        report_.warning(config_.line_of("quorum." + std::string{key}), std::move(text));
    }
    [[nodiscard]] bool listed() const {
        return !config_.nodes.empty() && !config_.nodes_are_members;
    }
    [[nodiscard]] bool all_have_one_vote() const;

    const ClusterConfig& config_;
    const QuorumConfig& quorum_;
    Report& report_;
};

bool Checker::all_have_one_vote() const {
    return std::all_of(config_.nodes.begin(), config_.nodes.end(),
                       [](const auto& node) { return node.quorum_votes == 1; });
}

void Checker::check_votes() {
    const auto too_many = [](std::uint64_t votes) {
        return totem::text("{} votes are more than the {} that a cluster can have", votes,
                           kVotesMax);
    };
    if (all_votes(config_) > kVotesMax) {
        report_.problem(Stage::kService,
                        config_.nodes.empty() ? config_.line_of("quorum.device.votes")
                                              : config_.nodes.front().line,
                        "configuration error: " + too_many(all_votes(config_)));
    }
    if (quorum_.expected_votes.value_or(0) > kVotesMax) {
        wrong("expected_votes", "configuration error: " + too_many(*quorum_.expected_votes));
    }
}

// A number that was not changed when nodes came or went.
void Checker::check_expected_votes() {
    if (!listed() || !quorum_.expected_votes) {
        return;
    }
    const std::uint64_t expected = *quorum_.expected_votes;
    const std::uint64_t votes = all_votes(config_);
    const std::string both =
        totem::text("{} votes are expected, and the nodes {}have {}", expected,
                    quorum_.device.model.empty() ? "" : "and their device ", votes);
    if (expected < votes) {
        doubt("expected_votes",
              both + ": two partitions that start separately can both be quorate");
    } else if (!Votes{votes, expected}.is_majority(Tie::kLoses)) {
        doubt("expected_votes", both + ": no majority, so the cluster can never be quorate");
    }
}

// Left behind when a third node was added.
void Checker::check_two_node() {
    if (quorum_.device.model.empty() && quorum_.two_node && !quorum_.wait_for_all &&
        expected_votes(config_) > 2) {
        doubt("two_node", totem::text("two_node is for two votes, but {} are expected: its only "
                                      "effect is to switch wait_for_all on",
                                      expected_votes(config_)));
    }
}

void Checker::check_device() {
    for (DeviceMistake& mistake : device_mistakes(config_)) {
        report_.warning(mistake.line, std::move(mistake.text));
    }
    if (quorum_.device.model.empty()) {
        return;
    }
    if (quorum_.two_node) {
        wrong("two_node",
              "configuration error: two_node and quorum device cannot be configured at the same "
              "time!");
    }
    for (const auto& option : {GivenOption{"last_man_standing", quorum_.last_man_standing},
                               GivenOption{"auto_tie_breaker", quorum_.auto_tie_breaker},
                               GivenOption{"allow_downscale", quorum_.allow_downscale}}) {
        if (option.on) {
            wrong(option.name, "configuration error: quorum.device is not compatible with " +
                                   std::string{option.name});
        }
    }
    if (!quorum_.device.votes && quorum_.expected_votes) {
        wrong("device.model",
              "configuration error: quorum.device.votes must be specified when "
              "quorum.expected_votes is set");
        return;
    }
    if (!quorum_.device.votes && !all_have_one_vote()) {
        wrong("device.model",
              "configuration error: quorum.device.votes must be specified when not all nodes votes "
              "1");
        return;
    }
    const std::uint64_t votes = effective_device_votes(config_);
    if (quorum_.expected_votes && votes > 0 && *quorum_.expected_votes < votes + 2) {
        wrong("device.votes",
              "configuration error: quorum.device.votes is too high or expected_votes is too low");
    }
}

void Checker::check_tie_breaker() {
    if (!quorum_.auto_tie_breaker) {
        if (config_.find("quorum.auto_tie_breaker_node") != nullptr) {
            doubt("auto_tie_breaker_node",
                  "auto_tie_breaker_node: is meaningless if auto_tie_breaker is set to 0");
        }
        return;
    }
    if (named_tie_breaker(quorum_).kind == TieBreaker::Kind::kNone) {
        doubt("auto_tie_breaker_node",
              "auto_tie_breaker_nodes is not valid. It must be 'lowest', 'highest' or a "
              "space-separated list of node IDs. auto_tie_breaker is disabled");
        return;
    }
    if (quorum_.two_node) {
        doubt("two_node",
              "two_node and auto_tie_breaker are both specified but are not compatible.");
        doubt("two_node", "two_node has been disabled, please fix your corosync.conf");
    }
    if (!needs_wait_for_all(config_)) {
        return;
    }
    if (quorum_.last_man_standing && expected_votes(config_) % 2 == 1) {
        wrong(
            "auto_tie_breaker",
            "configuration error: auto_tie_breaker & last_man_standing not available in odd sized "
            "cluster");
        return;
    }
    doubt("auto_tie_breaker",
          "auto_tie_breaker is set and the cluster has an odd number of nodes.");
    doubt("auto_tie_breaker",
          "wait_for_all needs to be set for this configuration but it is missing");
    doubt("auto_tie_breaker",
          "Therefore auto_tie_breaker has been disabled. Please fix your corosync.conf");
}

void Checker::check_last_man_standing() {
    if (!quorum_.last_man_standing) {
        return;
    }
    const bool weights = std::any_of(config_.nodes.begin(), config_.nodes.end(),
                                     [](const auto& node) { return node.quorum_votes > 1; });
    if (weights) {
        doubt("last_man_standing",
              "Last Man Standing feature is supported only when all cluster nodes votes are set to "
              "1. Disabling LMS.");
    } else if (!effective_wait_for_all(quorum_)) {
        doubt(
            "last_man_standing",
            "last_man_standing without wait_for_all: nodes that were dropped can restart and form "
            "a second quorate partition");
    }
}

void Checker::check_downscale() {
    if (!quorum_.allow_downscale) {
        return;
    }
    if (!quorum_.expected_votes) {
        doubt("allow_downscale",
              "allow_downscale never goes below the votes of the nodelist: set "
              "quorum.expected_votes to the fewest that the cluster may shrink to");
    } else if (!effective_wait_for_all(quorum_)) {
        doubt("allow_downscale",
              "allow_downscale without wait_for_all: nodes that were stopped cleanly can restart "
              "and form a second quorate partition");
    }
}

void Checker::check(bool local_listed) {
    if (quorum_.provider.empty()) {
        return;
    }
    if (quorum_.provider != kVotequorum) {
        wrong("provider", "Invalid quorum provider");
        return;
    }
    if (!(listed() && local_listed) && !quorum_.expected_votes) {
        wrong("provider",
              "configuration error: nodelist or quorum.expected_votes must be configured!");
    }
    check_votes();
    check_expected_votes();
    check_two_node();
    check_device();
    check_tie_breaker();
    check_last_man_standing();
    check_downscale();
}

}  // namespace

void check_quorum(const ClusterConfig& config, bool local_listed, Report& report) {
    Checker{config, report}.check(local_listed);
}

bool effective_wait_for_all(const QuorumConfig& quorum) noexcept {
    return quorum.wait_for_all.value_or(quorum.two_node);
}

std::uint32_t effective_device_votes(const ClusterConfig& config) {
    const auto others = config.nodes.empty() ? 0 : config.nodes.size() - 1;
    return config.quorum.device.votes.value_or(static_cast<std::uint32_t>(others));
}

TieBreaker effective_tie_breaker(const ClusterConfig& config) {
    return needs_wait_for_all(config) ? TieBreaker{} : requested_tie_breaker(config.quorum);
}

TieBreaker requested_tie_breaker(const QuorumConfig& quorum) {
    return quorum.auto_tie_breaker ? named_tie_breaker(quorum) : TieBreaker{};
}

}  // namespace totem::config
