// RecordsStore: writes the records file of `pvecm explain` on a thread of its own.
//
// Each write replaces the whole file atomically. The daemon works without the file, so a full or
// stuck disk costs only records.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

namespace totem::daemon {

class RecordsStore {
  public:
    using Clock = std::chrono::steady_clock;
    // The least time between two writes, and the time before a failed one is repeated.
    static constexpr std::chrono::seconds kWriteEvery{1};
    // How long the destructor waits for the last write.
    static constexpr std::chrono::seconds kLastWrite{1};

    // With `keep_old`, the file that is there is first renamed to old_path().
    RecordsStore(const std::string& path, bool keep_old);
    ~RecordsStore();
    RecordsStore(const RecordsStore&) = delete;
    RecordsStore& operator=(const RecordsStore&) = delete;
    RecordsStore(RecordsStore&&) = delete;
    RecordsStore& operator=(RecordsStore&&) = delete;

    [[nodiscard]] static std::string old_path(const std::string& path) { return path + ".old"; }

    // Never waits for the disk. Replaces a text that has not been written yet.
    void write(std::string text);

    struct Status {
        std::optional<Clock::time_point> writing_since;
        int error = 0;  // errno of the last write
    };
    [[nodiscard]] Status status() const;

  private:
    // The thread outlives the store if the disk hangs.
    struct Shared;
    std::shared_ptr<Shared> shared_;
};

}  // namespace totem::daemon
