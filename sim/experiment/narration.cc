#include "sim/experiment/narration.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "sim/experiment/setup.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::chrono::milliseconds kSameTime{100};

struct Happening {
    Duration at{};
    std::string what;
    NodeMask nodes = 0;  // none: it is about a fault
};

std::string files_text(const NodeState& state) {
    if (state.writable) {
        return "writable";
    }
    return state.read_only.empty() ? "writes wait" : "read-only (" + state.read_only + ")";
}

std::vector<std::string> changes_text(const NodeState& before, const NodeState& state,
                                      const Cluster& cluster) {
    std::vector<std::string> changes;
    const auto add = [&changes](bool happened, const std::string& what) {
        if (happened) {
            changes.push_back(what);
        }
    };
    add(before.quarantined != state.quarantined,
        state.quarantined ? "in quarantine" : "quarantine ends");
    if (!state.up) {
        add(before.up, "down");
        return changes;
    }
    add(!before.up, "totemd starts");
    add(before.frozen != state.frozen, state.frozen ? "frozen" : "running again");
    add(before.operational && !state.operational, "forming a new ring");
    add(before.ring != state.ring && state.ring != 0,
        totem::text("in ring {} of {}", state.ring, cluster.describe(state.members)));
    add(before.quorate != state.quorate, state.quorate ? "quorate" : "quorum lost");
    add(before.up && files_text(before) != files_text(state), files_text(state));
    return changes;
}

void add_changes(std::uint32_t node, const std::vector<NodeState>& states, const Cluster& cluster,
                 std::vector<Happening>& all) {
    for (std::size_t index = 1; index < states.size(); ++index) {
        for (const std::string& what : changes_text(states[index - 1], states[index], cluster)) {
            all.push_back({states[index].at, what, mask_of(node)});
        }
    }
}

std::vector<Happening> happenings_of(const Experiment& experiment, const Observation& observation) {
    std::vector<Happening> all;
    for (const Span& span : observation.spans) {
        const bool lasts = span.until > span.from;
        all.push_back({span.from, (lasts ? "Fault begins: " : "Command: ") + span.label});
        if (lasts && span.until < experiment.length) {
            all.push_back({span.until, "Fault ends: " + span.label});
        }
    }
    for (std::uint32_t node = 0; node < observation.nodes.size(); ++node) {
        add_changes(node, observation.nodes[node], experiment.cluster, all);
    }
    std::erase_if(all, [&](const Happening& each) { return each.at > observation.length; });
    std::ranges::stable_sort(all, {}, &Happening::at);
    return all;
}

// A node joins an earlier line only if that keeps its own lines in order.
std::vector<Happening> grouped(const std::vector<Happening>& all) {
    std::vector<Happening> lines;
    std::map<std::string, std::size_t> last_with_text;
    std::map<NodeMask, std::size_t> next_of_node;
    for (const Happening& each : all) {
        const auto found = last_with_text.find(each.what);
        std::size_t line = found == last_with_text.end() ? lines.size() : found->second;
        if (each.nodes == 0 || line == lines.size() || each.at - lines[line].at > kSameTime ||
            line < std::max(next_of_node[each.nodes], next_of_node[0])) {
            line = last_with_text[each.what] = lines.size();
            lines.push_back(each);
        }
        lines[line].nodes |= each.nodes;
        next_of_node[each.nodes] = line + 1;
    }
    return lines;
}

std::string log_line(Duration at, const std::string& sentence) {
    return totem::text("{:8.3f} s  {}", std::chrono::duration<double>(at).count(), sentence);
}

}  // namespace

std::vector<std::string> narrate(const Experiment& experiment, const Observation& observation) {
    std::vector<std::string> lines{
        log_line({}, observation.formed ? "The cluster has formed, and is writable"
                                        : "The cluster has not become one writable ring")};
    for (const Happening& each : grouped(happenings_of(experiment, observation))) {
        const std::string who =
            each.nodes == 0 ? "" : experiment.cluster.describe(nodes_of_mask(each.nodes)) + ": ";
        lines.push_back(log_line(each.at, who + each.what));
    }
    if (observation.violation) {
        lines.push_back(log_line(observation.violation->at, observation.violation->text));
    }
    return lines;
}

}  // namespace sim
