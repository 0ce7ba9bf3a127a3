// LocalConfig: what a change of the tree's corosync.conf in local mode does to this host. An edit
// is installed, without a reload, and a removal separates the node from its cluster.
#pragma once

#include <string>

#include "cfs/core/tree/tree_view.h"
#include "cfs/daemon/config_copy.h"
#include "cfs/daemon/options.h"
#include "totem/process/log.h"

namespace cfs {

class LocalConfig {
  public:
    // With the tree at the start. `log` outlives it.
    LocalConfig(const CommandLine& line, const TreeView& tree, totem::process::Log& log);

    // At the start: whether the tree's file was removed in local mode, and the host's was left.
    [[nodiscard]] bool separated() const;
    // At a start in cluster mode. Local mode may have ended too abruptly to install its edit.
    void rejoin(bool written_locally);
    // In local mode, periodically. A change counts once it has lasted from one call to the next,
    // and at the `last` call.
    void poll(const TreeView& tree, bool last);

  private:
    [[nodiscard]] std::string host_text() const;
    void install();

    CopyTarget target_;
    std::string removed_path_;  // has the removed file while the node is separated
    totem::process::Log* log_;
    EntryRef settled_;  // the tree's file as it last counted; null: there was none
    EntryRef polled_;
};

}  // namespace cfs
