#include "totem/config/review.h"

#include <set>
#include <string_view>

namespace totem::config {

Verdict examine_for_cluster(const Candidate& file, ResolveOptions options) {
    const auto& draft = file.loaded.draft;
    if (!draft || draft->nodes.empty() || !resolve(*draft, file.facts, options).local_absent) {
        return examine(file.loaded, file.facts, options);
    }
    const NodeConfig& first = draft->nodes.front();
    HostFacts facts = file.facts;
    facts.hostname =
        first.name.empty() && !first.addresses.empty() ? first.addresses.front().text : first.name;
    options.local_node = NodeId{first.nodeid};
    return examine(file.loaded, facts, options);
}

std::vector<Problem> new_problems(const std::vector<Problem>& wanted,
                                  const std::vector<Problem>& present) {
    std::set<std::string_view> known;
    for (const Problem& problem : present) {
        known.insert(problem.text);
    }
    std::vector<Problem> fresh = wanted;
    std::erase_if(fresh, [&](const Problem& problem) { return known.contains(problem.text); });
    return fresh;
}

}  // namespace totem::config
