#include "reconfig/change/device_removal.h"

#include "reconfig/change/forecast.h"

namespace reconfig::change {

namespace {

// Those online would need an override, or have no quorum now, or would leave the device to nodes
// that have a quorum with it.
bool removal_may_split(const Layout& from, const Layout& to, const Observation& seen) {
    const std::uint64_t missing = from.node_votes() - from.votes_of(seen.online(from.ids()));
    return !seen.quorate || !has_quorum(to, seen) ||
           totem::Votes{missing + from.device_votes, from.expected()}.is_majority(
               totem::Tie::kLoses);
}

// With one vote, the device's side has at least half of the nodes' votes, so no majority is left.
bool device_can_split(const Layout& layout) { return layout.device_votes > 1; }

bool can_spare_device(const Layout& layout, Observation seen) {
    seen.device_voting = false;
    return seen.quorate && has_quorum(layout, seen);
}

}  // namespace

bool is_stranded(const Layout& file, std::uint64_t version, const Observation& seen) {
    return !seen.quorate && !not_running(file.ids(), version, seen).empty();
}

DeviceRemoval plan_device_removal(const Request& request, const Observation& seen) {
    if (request.from.ffsplit && request.from.device_votes == 0) {
        return {};  // it is paused, so no vote changes
    }
    // Until the reload, an interrupted run's quorum is still the device's.
    const bool lowered = request.written && seen.quorate && seen.lowered_to != 0 &&
                         not_running({seen.self}, request.version, seen).empty();
    const bool all_online = seen.online(request.from.ids()) == request.from.ids();
    return {.needs_others_off =
                !all_online && !lowered && removal_may_split(request.from, request.to, seen),
            .starts_on_hosts = !request.written && !seen.quorate && !seen.device_voting &&
                               !can_override(request.from, seen, kNoNode),
            .stops_device_first =
                device_can_split(request.from) && can_spare_device(request.from, seen)};
}

Nodes majority_without_device(const Layout& file, std::uint64_t version, const Observation& seen) {
    const Nodes running = without(seen.online(file.ids()), not_running(file.ids(), version, seen));
    const Nodes others = without(file.ids(), running);
    return device_can_split(file) && file.share_of(others).is_majority(totem::Tie::kLoses)
               ? others
               : Nodes{};
}

}  // namespace reconfig::change
