// Alone or in a cluster (docs/admin/cfsd.md, "Local mode").
#include <string>

#include "cfs/daemon/config_copy.h"
#include "cfs/daemon/daemon.h"
#include "cfs/daemon/exit_codes.h"
#include "totem/process/read_file.h"

namespace cfs {

// Replicas compare positions in one history. Of two histories the one with more epochs would take
// the place of the other, however many nodes have that.
totem::Result<void, totem::process::Failure> Daemon::refuse_strange_files() const {
    const EntryRef ours = loaded_->state.tree().child(kRootInode, "corosync.conf");
    const auto host = totem::process::read_file(line_.corosync_conf());
    if (line_.local || !ours || ours->is_directory() || !host) {
        return {};
    }
    const std::string strange = strange_cluster(text_of(*ours), *host);
    if (strange.empty()) {
        return {};
    }
    const std::string database = line_.database_path();
    return std::unexpected{totem::process::Failure{
        database + ": this database holds the files " + strange + ". Move " + database +
            "* away and start cfsd again, or correct the name in " + line_.corosync_conf(),
        kExitStart}};
}

Mode mode_of(const ModeFacts& facts) {
    if (facts.asked) {
        return {true, facts.was_in_cluster
                          ? "local mode as asked (-l): changes made now leave /etc/pve when this "
                            "node rejoins its cluster, unless files_follow_quorum is on and no "
                            "other node has written (see pvecm conflict show)"
                          : "local mode as asked (-l)"};
    }
    if (facts.separated && facts.written_locally) {
        return {true,
                "local mode: corosync.conf was removed from /etc/pve in local mode. To rejoin the "
                "cluster, run pvecm leave, and then pvecm add"};
    }
    if (facts.host_config || facts.tree_config) {
        return {};
    }
    return {true,
            "local mode: there is no corosync.conf, or only Debian's example: this node is in no "
            "cluster. Restart cfsd after joining one"};
}

}  // namespace cfs
