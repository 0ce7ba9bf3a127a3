#include "sim/cluster/device_steps.h"

#include "reconfig/change/device_upkeep.h"
#include "sim/cluster/layout.h"
#include "sim/trace/recorder.h"

namespace sim {

bool DeviceSteps::admits(Instant now, const reconfig::change::Request& request,
                         reconfig::change::Observation seen) const {
    if (request.joining == totem::kNoNode || !request.from.ffsplit) {
        return true;
    }
    seen.members.try_emplace(request.joining);  // an interrupted join may have listed it
    const auto plan = plan_device_at_join(request.from, request.to, seen);
    const bool admitted = !plan.manual && plan.missing.empty() && !plan.silent;
    if (!admitted) {
        world_.recorder.log(now, "pvecm refuses the join, because of the quorum device");
    }
    return admitted;
}

std::optional<DeviceSteps::Repair> DeviceSteps::plan_repair(const ClusterConfig& file) const {
    const reconfig::change::Layout layout = layout_of(world_.options, file);
    if (why_device_is_manual(layout)) {
        return std::nullopt;
    }
    Repair repair{plan_device_repair(layout, file.version), file};
    repair.target.device_votes = repair.request.to.device_votes;
    repair.target.device_removed = repair.target.device_paused = repair.target.device_votes == 0;
    return repair;
}

}  // namespace sim
