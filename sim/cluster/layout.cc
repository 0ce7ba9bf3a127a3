#include "sim/cluster/layout.h"

#include <string>

#include "sim/model/quorum_rules.h"

namespace sim {

reconfig::change::Layout layout_of(const Options& options, const ClusterConfig& config) {
    reconfig::change::Layout layout{.device_votes = config.device_votes,
                                    .two_node = either_of_two(options, config),
                                    .tie_break = id_of(tie_break_node(options, config))};
    layout.ffsplit = options.quorum.device_upkeep && options.quorum.device_votes == 1 &&
                     (!config.device_removed || config.device_paused);
    if (options.quorum.expected_votes != 0) {
        layout.expected_votes = expected_by_file(options, config);
    }
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            layout.nodes[id_of(node)] = {config.votes.of(node),
                                         {{totem::LinkId{0}, std::to_string(node)}},
                                         (config.asleep & mask_of(node)) != 0};
        }
        if ((config.listed & config.keepers & mask_of(node)) != 0) {
            layout.nodes[id_of(node)].own_votes = config.own_votes.of(node);
        }
    }
    return layout;
}

}  // namespace sim
