// The statistics that clients read (cmapctl -m stats, and runtime.services.* in the other map),
// from the counters of the ring, of its services and of clients. They are put there when somebody
// looks: counting costs additions only.
//
// Source: ipc.md 12 and 13; samples/cmapctl-stats-3node.txt; meaning as in cmap_keys(7) of corosync
// 3.1.7.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "totem/api/cmap_door.h"
#include "totem/core/stats.h"
#include "totem/group/cmap_store.h"
#include "totem/group/stack.h"
#include "totem/net/frame_transport.h"
#include "totem/net/knet_transport.h"
#include "totemd/report/client_statistics.h"
#include "totemd/report/knet_statistics.h"
#include "totemd/report/path_statistics.h"

namespace totem::daemon {

// What an administrator asks for when something hangs: lines for the log.
[[nodiscard]] std::vector<std::string> state_text(const group::Stack& stack,
                                                  const net::FrameTransport& link,
                                                  const FramePool& pool);

class Statistics final : public ipc::StatsSource {
  public:
    // All must outlive it. `knet` is `link`, or else not open.
    Statistics(const group::Stack& stack, const net::FrameTransport& link, net::KnetTransport& knet)
        : stack_(stack), link_(link), knet_(knet) {}

    void fill(group::CmapStore& stats, std::string_view about) override;
    void fill_services(group::CmapStore& icmap) override;
    void clear(std::string_view what) override;

    // Fills further keys of the statistics, whenever fill() is called.
    using Filler = std::function<void(group::CmapStore& stats, std::string_view about)>;
    void set_filler(Filler filler) { filler_ = std::move(filler); }

    [[nodiscard]] ClientStatistics& clients() noexcept { return clients_; }
    // The daemon did not run when it should have.
    void on_pause(std::chrono::system_clock::time_point end, Duration late);

  private:
    struct Pause {
        std::uint64_t timestamp = 0;  // milliseconds since 1970
        float delay = 0;              // milliseconds
    };
    static constexpr std::size_t kPausesMax = 10;

    void fill_ring(group::CmapStore& stats) const;
    void fill_queue(group::CmapStore& stats) const;
    void fill_pauses(group::CmapStore& stats) const;

    Filler filler_ = [](group::CmapStore&, std::string_view) {};
    ClientStatistics clients_;
    PathStatistics paths_;
    KnetStatistics knet_keys_;
    std::deque<Pause> pauses_;  // the last one first
    const group::Stack& stack_;
    const net::FrameTransport& link_;
    net::KnetTransport& knet_;
    NodeStats zero_;  // what the counters were when they were last cleared
};

}  // namespace totem::daemon
