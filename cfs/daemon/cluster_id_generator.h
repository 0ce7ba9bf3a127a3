// ClusterIdGenerator: under a Proxmox VE that knows the file cluster-id, it has the mount protect
// that file, and writes it when generates_cluster_id() says so.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "cfs/daemon/dpkg_status.h"
#include "cfs/daemon/options.h"
#include "cfs/daemon/published.h"
#include "totem/process/log.h"

namespace cfs {

class ClusterIdGenerator {
  public:
    // Reads the host a first time. All arguments outlive it.
    ClusterIdGenerator(const CommandLine& line, Published& files, totem::process::Log& log);

    // Periodically, in a thread that may wait for the disk.
    void read_host();
    // In local mode, before the files are served. It waits briefly until the id is there.
    void generate_at_start();
    // Periodically, in the same thread as generate_at_start(). It never waits.
    void poll();

  private:
    void generate_if_due();

    const CommandLine* line_;
    Published* files_;
    totem::process::Log* log_;
    DpkgStatus dpkg_;
    std::string problem_;  // the last of read_host()
    // Instant::max() while an id is being written.
    std::shared_ptr<std::atomic<Instant>> not_before_ =
        std::make_shared<std::atomic<Instant>>(Instant::min());
};

}  // namespace cfs
