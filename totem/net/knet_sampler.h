// KnetSampler: reads the state of libknet's links on a helper thread. libknet keeps a link locked
// while its send queue is full, which must not stop the protocol thread.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <utility>

#include "totem/net/knet_links.h"

namespace totem::net {

using KnetSample = std::map<NodeId, KnetHostStatus>;

// A returned sample is valid until the next call.
class KnetSampler {
  public:
    using Log = std::function<void(const KnetLogLine& line)>;

    // `links` must outlive this.
    KnetSampler(const KnetLinks& links, std::function<void()> on_thread_start, Log log)
        : links_(&links), on_thread_start_(std::move(on_thread_start)), log_(std::move(log)) {}

    // Starts a reading, and returns the one before. Null if that has not ended. Never waits.
    [[nodiscard]] const KnetSample* previous();
    // Waits briefly for a new reading. Null while libknet is stuck.
    [[nodiscard]] const KnetSample* current();
    // Must precede a change of the links or their counters. Waits until a reading has ended.
    void reset();

  private:
    using TimePoint = std::chrono::steady_clock::time_point;

    void start();
    // False if a reading is still under way at `deadline`.
    [[nodiscard]] bool finish(TimePoint deadline);

    const KnetLinks* links_;
    std::function<void()> on_thread_start_;
    Log log_;
    std::optional<KnetSample> latest_;
    TimePoint started_;                // of the last reading
    std::future<KnetSample> reading_;  // its destructor waits for the thread
};

}  // namespace totem::net
