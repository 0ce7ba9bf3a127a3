#include "pvecm/change/review.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>

#include "pvecm/change/running_config.h"
#include "pvecm/membership/witness.h"
#include "pvecm/remote/message.h"
#include "totem/config/device.h"
#include "totem/config/device_check.h"
#include "totem/core/parse_number.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/health/host_file.h"
#include "totemctl/health/status_blocks.h"

namespace pvecm {

namespace config = totem::config;

namespace {

std::string text_or_empty(const std::string& path) {
    const auto text = read_text(path);
    return text ? *text : std::string{};
}

// 0 if the ring daemon does not answer or has no such key.
std::uint64_t map_number(Context& context, const std::string& key) {
    const auto keys = context.cluster.keys(key);
    return keys && keys->contains(key)
               ? totem::parse_number<std::uint64_t>(keys->at(key)).value_or(0)
               : 0;
}

// Warns of each key whose running value the result lacks.
config::Verdict examine_running(Context& context, ConfigReview& review) {
    const std::string path = context.config.path();
    const ConfigInUse used = config_in_use(context);
    for (const std::string& key : used.unmatched) {
        review.warnings.push_back(
            {path, 0,
             "the ring daemon runs with another " + key +
                 ", which this comparison misses. See it with corosync-cmapctl"});
    }
    return examine_for_cluster(candidate_of(context, used.text, path), resolve_options());
}

// A node that is added or removed moves all its votes.
std::int64_t votes_moved(const config::ResolvedConfig& from, const config::ResolvedConfig& to) {
    std::map<totem::NodeId, std::int64_t> gains;
    for (const config::ResolvedNode& node : to.nodes) {
        gains[node.id] = node.votes;
    }
    for (const config::ResolvedNode& node : from.nodes) {
        gains[node.id] -= node.votes;
    }
    std::int64_t moved = 0;
    for (const auto& [node, gain] : gains) {
        moved += std::abs(gain);
    }
    return moved;
}

std::string device_note_of(const config::Verdict& file) {
    return file.config
               ? totemctl::health::paused_device_note(totemctl::health::device_in(*file.config),
                                                      device_net_option(*file.config, "host"))
               : "";
}

// For totemd they are warnings, so that a node with such a file still starts.
void refuse_new_device_mistakes(Context& context, const std::string& text,
                                const std::string& file_name, ConfigReview& review) {
    const auto mistakes_in = [&file_name](const std::string& each) {
        const auto file = config::parse(each, file_name).draft;
        return file ? device_mistakes(*file) : std::vector<config::DeviceMistake>{};
    };
    const auto installed = mistakes_in(text_or_empty(context.config.path()));
    for (const config::DeviceMistake& mistake : mistakes_in(text)) {
        if (!std::ranges::contains(installed, mistake.text, &config::DeviceMistake::text)) {
            std::erase(review.warnings, config::Warning{file_name, mistake.line, mistake.text});
            review.problems.push_back(
                {config::Stage::kTotem, file_name, mistake.line, mistake.text});
        }
    }
}

}  // namespace

bool ConfigReview::needs_device_restart() const {
    return std::ranges::contains(comparison.differences, config::Difference::Effect::kDeviceRestart,
                                 &config::Difference::effect);
}

bool ConfigReview::needs_restart() const {
    return std::ranges::contains(comparison.differences, config::Difference::Effect::kRestart,
                                 &config::Difference::effect);
}

ConfigReview review_config(Context& context, const std::string& text,
                           const std::string& file_name) {
    const std::string installed = text_or_empty(context.config.path());
    config::Verdict verdict = examine_successor(context, installed, text, file_name);
    const config::Candidate file = candidate_of(context, text, file_name);
    // A problem that the installed file has too does not stop a change, but it is shown.
    const config::Verdict alone = examine_successor(context, {}, text, file_name);
    for (const auto& problem : new_problems(alone.problems, verdict.problems)) {
        verdict.warnings.push_back({problem.file, problem.line,
                                    "the installed file has this problem too: " + problem.text});
    }
    ConfigReview review{verdict.problems, verdict.warnings, false, {}, device_note_of(verdict)};
    review.problems.append_range(membership::witness_problems(context, text, file_name, {}));
    refuse_new_device_mistakes(context, text, file_name, review);
    const config::Verdict running = examine_running(context, review);
    if (!review.problems.empty() || !verdict.config || !running.config) {
        return review;
    }
    const std::int64_t moved = running.resolved && verdict.resolved
                                   ? votes_moved(*running.resolved, *verdict.resolved)
                                   : 0;
    if (moved > 1) {
        review.warnings.push_back(
            {file_name, 0,
             totem::text(
                 "this changes {} votes at once, so nodes that miss the change might keep a quorum "
                 "of their own. It is safer to add or remove one vote with each file",
                 moved)});
    }
    std::vector<totem::NodeId> members;
    if (const auto view = context.cluster.look()) {
        std::ranges::transform(view->members, std::back_inserter(members), &Member::id);
    }
    review.compared = true;
    review.comparison = compare_configs({*running.config, *running.resolved}, *verdict.config,
                                        file.facts, resolve_options(), members);
    return review;
}

ConfigReview review_for_restart(Context& context, const std::string& text,
                                const std::string& file_name) {
    const config::Verdict verdict = examine_successor(context, {}, text, file_name);
    ConfigReview review{verdict.problems, verdict.warnings, false, {}, device_note_of(verdict)};
    // The mount may hang, so it is asked only about a new witness.
    review.problems.append_range(membership::witness_problems(
        context, text, file_name, text_or_empty(context.config.path())));
    refuse_new_device_mistakes(context, text, file_name, review);
    const config::Verdict running = examine_running(context, review);
    review.compared = verdict.config && running.config;
    if (review.compared) {
        review.comparison =
            compare_configs({*running.config, *running.resolved}, *verdict.config,
                            context.host.facts_for(*verdict.config), resolve_options(), {});
    }
    review.comparison.refusals.clear();
    for (config::Difference& one : review.comparison.differences) {
        one.effect = config::Difference::Effect::kRestart;
    }
    return review;
}

std::vector<config::ResolvedNode> nodes_of(Context& context, const std::string& text) {
    const auto verdict =
        examine_for_cluster(candidate_of(context, text, "corosync.conf"), resolve_options());
    return verdict.resolved ? verdict.resolved->nodes : std::vector<config::ResolvedNode>{};
}

std::string label_of(const config::ResolvedNode& node) {
    return totem::printable_text(node.name.empty() ? node.address_text : node.name);
}

bool is_member(const View& view, totem::NodeId node) {
    return std::ranges::find(view.members, node, &Member::id) != view.members.end();
}

std::vector<NodeUptake> uptake_of(Context& context, const WrittenConfig& written) {
    const auto view = context.cluster.look();
    std::vector<NodeUptake> found;
    for (const config::ResolvedNode& node : nodes_of(context, written.text)) {
        NodeUptake& one = found.emplace_back(NodeUptake{label_of(node), raw(node.id)});
        if (view && is_member(*view, node.id)) {
            one.version =
                map_number(context, totem::text("runtime.members.{}.config_version", one.id));
            one.state = one.version >= written.version ? NodeUptake::State::kApplied
                                                       : NodeUptake::State::kNotApplied;
        }
    }
    return found;
}

bool all_members_applied(const std::vector<NodeUptake>& nodes) {
    return std::ranges::contains(nodes, NodeUptake::State::kApplied, &NodeUptake::state) &&
           !std::ranges::contains(nodes, NodeUptake::State::kNotApplied, &NodeUptake::state);
}

}  // namespace pvecm
