// ApiThread: serves pve2 and replicates status values, the cluster log and metrics.
//
// It has a thread of its own, so that neither a client nor this traffic delays a write, and a stuck
// disk delays no client.
#pragma once

#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "cfs/daemon/options.h"
#include "cfs/daemon/published.h"
#include "cfs/fuse/mount.h"
#include "totem/process/log.h"

namespace cfs {

class ApiThread {
  public:
    // All of these outlive it.
    struct Around {
        const CommandLine& line;
        Published& published;
        Mount& mount;
        totem::process::Log& log;
    };
    // Starts the thread. Clients can connect on return, unless the log says why not.
    ApiThread(const Around& around, bool local);
    ~ApiThread();
    ApiThread(const ApiThread&) = delete;
    ApiThread& operator=(const ApiThread&) = delete;
    ApiThread(ApiThread&&) = delete;
    ApiThread& operator=(ApiThread&&) = delete;

    void begin_to_stop();
    // Waits until the clients are disconnected; false when that took longer.
    [[nodiscard]] bool stop(std::chrono::steady_clock::time_point deadline);

  private:
    class Loop;

    std::unique_ptr<Loop> loop_;
    std::future<void> thread_;
};

}  // namespace cfs
