#include "sim/model/quorum_rules.h"

#include <vector>

#include "totem/core/check.h"

namespace sim {

ClusterConfig first_config(const Options& options) {
    return {1, all_nodes(options.nodes) & ~options.quorum.unlisted, options.votes,
            options.quorum.device_votes};
}

bool waits_for_all(const Options& options) {
    const bool implied = options.two_node || options.quorum.downscale_to != 0;
    return options.wait_for_all || (implied && !options.quorum.never_wait);
}

std::uint32_t expected_by_file(const Options& options, const ClusterConfig& config) {
    const QuorumOptions& quorum = options.quorum;
    if (config.expected_in_cmap != 0) {
        return config.expected_in_cmap;
    }
    const std::uint32_t given =
        quorum.downscale_to != 0 ? quorum.downscale_to : quorum.expected_votes;
    // pvecm takes the device's votes out of the number.
    const std::uint32_t removed = config.device_removed ? quorum.device_votes : 0;
    return given > removed ? given - removed : config.total();
}

bool breaks_ties(const Options& options, const ClusterConfig& config) {
    const bool even = expected_by_file(options, config) % 2 == 0 && config.total() % 2 == 0;
    return options.quorum.tie_breaker.on() && (even || waits_for_all(options));
}

bool either_of_two(const Options& options, const ClusterConfig& config) {
    return options.two_node && expected_by_file(options, config) <= 2 &&
           !breaks_ties(options, config);
}

std::uint32_t tie_break_node(const Options& options, const ClusterConfig& config) {
    std::vector<NodeId> listed;
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            listed.push_back(id_of(node));
        }
    }
    TOTEM_CHECK(!listed.empty());
    return totem::raw(options.quorum.tie_breaker.among(listed).value_or(listed.front())) - 1;
}

bool needs_fencing(const Options& options, const ClusterConfig& config) {
    const bool shrinks =
        options.quorum.last_man_standing.count() != 0 || options.quorum.downscale_to != 0;
    const std::uint32_t from_votes = breaks_ties(options, config) ? 4 : 5;
    return either_of_two(options, config) ||
           (shrinks && !waits_for_all(options) && config.total() >= from_votes);
}

totem::Result<void> check_quorum_options(const Options& options) {
    const QuorumOptions& quorum = options.quorum;
    const ClusterConfig config = first_config(options);
    const bool last_man = quorum.last_man_standing.count() != 0;
    if (config.node_votes() == 0) {
        return std::unexpected{"at least one listed node must have a vote"};
    }
    if (quorum.device_votes != 0 &&
        (options.two_node || last_man || quorum.tie_breaker.on() || quorum.downscale_to != 0)) {
        return std::unexpected{
            "a device cannot be combined with two_node, last_man_standing, auto_tie_breaker "
            "or allow_downscale"};
    }
    if (last_man && quorum.tie_breaker.on() && !waits_for_all(options) &&
        expected_by_file(options, config) % 2 == 1) {
        return std::unexpected{
            "last_man_standing with auto_tie_breaker and an odd number of votes needs "
            "wait_for_all"};
    }
    if (quorum.downscale_to > config.total()) {
        return std::unexpected{"downscale_to must not exceed the votes of the listed nodes"};
    }
    return {};
}

}  // namespace sim
