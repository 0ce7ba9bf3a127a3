// RecordsStore: writes the records file of `pvecm explain` on a thread of its own.
//
// Each write replaces the whole file atomically. The daemon works without the file, so a full or
// stuck disk costs only records.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "totemd/state/disk_thread.h"

namespace totem::daemon {

class RecordsStore {
  public:
    static constexpr std::chrono::seconds kWriteEvery{1};

    // With `keep_old`, the file that is there is first renamed to old_path(). `pause` is the least
    // time between two writes.
    RecordsStore(std::string path, bool keep_old, std::chrono::seconds pause = kWriteEvery);

    [[nodiscard]] static std::string old_path(const std::string& path) { return path + ".old"; }

    // Never waits for the disk. Replaces a text that has not been written yet.
    void write(std::string text);

    using Status = DiskThread::Status;
    [[nodiscard]] Status status() const { return thread_.status(); }

  private:
    std::string path_;
    std::shared_ptr<bool> keep_old_;  // until the first write
    DiskThread thread_;
};

}  // namespace totem::daemon
