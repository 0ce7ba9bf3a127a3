#include "cfs/daemon/ring_start.h"

#include "cfs/daemon/config_copy.h"
#include "totem/host/boot.h"

namespace cfs {

bool ring_daemon_runs(const CommandLine& line) {
    return totem::host::lock_holder(line.root + "/run/corosync.pid").has_value();
}

bool host_config_awaits_repair(const CommandLine& line, const TreeView& tree) {
    const EntryRef shared = tree.child(kRootInode, "corosync.conf");
    if (!shared || shared->is_directory() || shared->content.size() == 0) {
        return false;
    }
    return needs_repair({line.corosync_conf(), line.root}, text_of(*shared));
}

}  // namespace cfs
