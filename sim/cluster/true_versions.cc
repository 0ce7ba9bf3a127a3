#include "sim/cluster/true_versions.h"

#include "reconfig/rejoin/ring_state.h"

namespace sim {

void note_versions(const SimNodes& nodes, std::uint32_t index, PlanTruth& truth) {
    const SimNode& on = *nodes[index];
    const auto ring = ring_state_of(on.config_host()->core()->setup(), on.stack()->ring_services());
    for (std::uint32_t other = 0; other < nodes.size(); ++other) {
        const SimNode& host = *nodes[other];
        const auto* const member = ring.find(id_of(other));
        const std::uint64_t told = member != nullptr ? member->version : 0;
        const bool in_ring = host.alive() && host.configuration() && on.configuration() &&
                             host.configuration()->ring == on.configuration()->ring;
        // It has taken an earlier file, which does not list the planner's node.
        const bool deaf = in_ring && (host.stack()->config().listed & mask_of(index)) == 0;
        if (host.config_host()->synced_version() >= truth.from.version ||
            (deaf && told >= truth.from.version)) {
            truth.stored |= mask_of(other);
        }
        // Only the synchronisation will tell that a crash has undone the file.
        const bool untold = on.stack()->stack().synchronising() && told >= truth.to.version;
        if (in_ring && host.stack()->config().version < truth.to.version && !untold) {
            truth.outdated |= mask_of(other) & truth.members & truth.to.listed;
        }
    }
}

}  // namespace sim
