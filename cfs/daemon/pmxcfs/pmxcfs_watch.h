// PmxcfsWatch: hosts the PmxcfsGuard in the group thread, and logs and publishes what it finds.
#pragma once

#include <optional>
#include <string>

#include "cfs/core/pmxcfs/guard.h"
#include "cfs/daemon/published.h"
#include "cfs/daemon/status_text.h"
#include "totem/client/cluster_watch.h"
#include "totem/ipc/client_transport.h"
#include "totem/process/log.h"

namespace cfs {

class PmxcfsWatch {
  public:
    // All but the suffix outlive it.
    PmxcfsWatch(const std::string& door_suffix, Published& published, totem::process::Log& log,
                const Words& words);

    // After either has changed.
    void update(Instant now, const Status& status, const totem::client::ClusterWatch& cluster);

    // Call run() after each sleep on fd() and until wake_at().
    [[nodiscard]] int fd() const noexcept { return transport_.fd(); }
    [[nodiscard]] std::optional<Instant> wake_at() const;
    void run(Instant now, bool readable);

  private:
    void perform(Instant now, const PmxcfsGuard::Actions& actions);

    Published* published_;
    totem::process::Log* log_;
    const Words* words_;
    totem::ipc::ClientTransport transport_;
    PmxcfsGuard guard_;
    PmxcfsStates shown_;
};

}  // namespace cfs
