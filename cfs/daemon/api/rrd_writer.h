// RrdWriter: hands metrics to rrdcached, in a thread that nothing else waits for.
//
// librrd is loaded when rrdcached's socket is first found. It brings a graphics stack with it,
// which a node without rrdcached should neither have to install nor keep in memory.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cfs/core/status/metric_table.h"

namespace cfs {

class RrdWriter {
  public:
    struct Options {
        std::string socket;       // of rrdcached; while there is none, samples are not written
        std::string directory;    // of its databases
        std::string dpkg_status;  // the file that tells the version of Proxmox VE
        // Called in any thread, at most once a minute, and not after the destructor has begun.
        std::function<void(const std::string&)> warn;
    };
    // What may wait for rrdcached; beyond it the oldest samples are dropped.
    static constexpr std::size_t kQueueBytesMax = std::size_t{8} << 20U;

    explicit RrdWriter(Options options);
    // Does not wait for the thread, which a hung rrdcached may hold for ever.
    ~RrdWriter();
    RrdWriter(const RrdWriter&) = delete;
    RrdWriter& operator=(const RrdWriter&) = delete;
    RrdWriter(RrdWriter&&) = delete;
    RrdWriter& operator=(RrdWriter&&) = delete;

    void write(std::vector<MetricSample> samples);

  private:
    class Queue;

    std::shared_ptr<Queue> queue_;  // shared with the thread
    bool started_ = false;
};

}  // namespace cfs
