#include "cfs/daemon/ring_start.h"

#include <string>

#include "totem/host/boot.h"
#include "totem/host/history.h"
#include "totem/process/read_file.h"

namespace cfs {

bool ring_daemon_runs(const CommandLine& line) {
    return totem::host::lock_holder(line.root + "/run/corosync.pid").has_value();
}

bool host_config_awaits_repair(const CommandLine& line, const TreeView& tree) {
    const EntryRef shared = tree.child(kRootInode, "corosync.conf");
    if (!shared || shared->is_directory() || shared->content.size() == 0) {
        return false;
    }
    const std::string path = line.corosync_conf();
    const auto host = totem::process::read_file(path);
    return !host || !totem::host::parse_on_host(*host, path, line.root).config;
}

}  // namespace cfs
