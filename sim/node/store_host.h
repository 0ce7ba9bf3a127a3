// StoreHost: what a simulated cfsd stores with. It runs cfs::Backlog on the disk and on a file in
// /run, which a crashed daemon keeps and a machine that goes down loses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "cfs/core/backlog/backlog.h"
#include "sim/model/options.h"
#include "sim/node/store_disk.h"
#include "sim/trace/file_record.h"
#include "sim/trace/recorder.h"
#include "sim/trace/store_record.h"

namespace sim {

class StoreHost {
  public:
    using Held = DiskLog::Held;

    // `takes` times each commit.
    StoreHost(const Options& options, Recorder& recorder, std::uint32_t node,
              std::function<StoreDisk::Takes()> takes)
        : recorder_(&recorder),
          node_(node),
          bytes_max_(options.files.backlog_bytes_max.value_or(cfs::kBacklogBytesMax)),
          takes_(std::move(takes)) {}

    // At the daemon's start, and when its disk has room again.
    [[nodiscard]] cfs::Store::Loaded open(Instant now);
    // After open().
    [[nodiscard]] cfs::Backlog& backlog() { return *backlog_; }
    void add(Instant now, cfs::Batch batch);
    // For the replica, if the disk has stored more of the backlog since the last call.
    [[nodiscard]] std::optional<cfs::Synced> take_synced() {
        return std::exchange(synced_, std::nullopt);
    }
    // Performs what the backlog wants. A daemon that stands still does not call it.
    void run(Instant now);
    // What is due on the disk happens. Returns the answer for the replica, once there is one.
    [[nodiscard]] std::optional<StoreDisk::Answer> settle(Instant now);
    // See StoreDisk::crash(). True if batches are lost that were reported early.
    [[nodiscard]] bool crash(DiskFate fate, const StoreDisk& other, std::uint64_t h);
    [[nodiscard]] bool replace_if_damaged();

    void set_run_full(bool full) noexcept { run_full_ = full; }

    [[nodiscard]] StoreDisk& disk() noexcept { return disk_; }
    [[nodiscard]] bool has_file() const noexcept { return !file_.empty(); }
    // While the daemon runs.
    [[nodiscard]] std::optional<Instant> wake_at() const;
    // What the disk has synced, or the replica was told is stored and the machine has not lost.
    [[nodiscard]] const Held& held() const noexcept { return held_; }
    // The last open() gave less than that.
    [[nodiscard]] bool forgot() const noexcept { return forgot_; }

  private:
    void hold_only_the_disk();
    void write_file(Instant now, const cfs::Backlog::WriteFile& write);
    void report(Instant now, const cfs::Backlog::Report& report);
    // Adds the place and the file.
    void tell(Instant now, StoreStep step);

    Recorder* recorder_;
    std::uint32_t node_;
    std::size_t bytes_max_;
    std::function<StoreDisk::Takes()> takes_;
    StoreDisk disk_;
    std::vector<std::byte> file_;
    std::optional<cfs::Backlog> backlog_;  // while the daemon runs
    std::optional<StoreDisk::Answer> answer_;
    std::optional<cfs::Synced> synced_;
    Held held_;
    Held opened_;  // with the reported batches since
    bool run_full_ = false;
    bool forgot_ = false;
    bool reported_early_ = false;  // the last batch, and the disk has been as it was since
};

}  // namespace sim
