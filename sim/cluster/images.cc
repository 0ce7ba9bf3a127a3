#include "sim/cluster/images.h"

namespace sim {

void Images::take(const SimNode& node) {
    if (node.config_host() != nullptr && node.files() != nullptr) {
        Image& image = images_[&node] = {node.config_host()->image(), node.files()->disk()};
        image.database.cut_power(0);
    }
}

void Images::restore(Instant now, SimNode& node, fault::Restore::Part part) {
    using Part = fault::Restore::Part;
    const auto image = images_.find(&node);
    if (image == images_.end()) {
        return;
    }
    const bool was_off = node.switched_off();
    const DiskFate ring_id = part == Part::kWholeDisk ? DiskFate::kRolledBack : DiskFate::kLost;
    node.crash(now, part == Part::kEtcCorosync ? DiskFate::kPowerCut : ring_id, node);
    node.switch_off(now);
    node.crash_client(now, kCfsd, DiskFate::kPowerCut, node);
    if (part != Part::kEtcCorosync) {
        // A database is replaced only as its cfsd ends.
        node.start_client(now, kCfsd);
        node.files()->prepare_crash(part == Part::kWholeDisk ? DiskFate::kCloned : DiskFate::kLost,
                                    image->second.database);
        node.client(kCfsd).crash(now);
    }
    node.config_host()->restore(image->second.config, part);
    if (!was_off) {
        node.switch_on(now);
    }
}

}  // namespace sim
