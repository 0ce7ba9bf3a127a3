// RepairingStore: the daemon's database. It notices damage, and repairs it.
//
// While it is open, it knows what the database must hold, and rewrites a damaged one from memory.
// At the start, a cluster member's damaged database gives way to an empty one, and the replica
// fetches the files. One that is whole but older than its mark stays, with a note of the loss
// (cfs/core/replica/recovery.h). Thread-safe.
//
// Source: docs/internals/files.md, "Damage".
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "cfs/core/tree/stored_state.h"
#include "cfs/store/mark_file.h"
#include "cfs/store/sqlite_store.h"
#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

struct StoreEvent {
    enum class Kind : std::uint8_t { kRepaired, kNotRepaired, kWarning, kOlder, kBacklogUnused };
    Kind kind{};
    std::string text;
};

class RepairingStore final : public Store {
  public:
    using Report = std::function<void(const StoreEvent&)>;

    // `report` is called in any thread, and must not call the store.
    RepairingStore(SqliteOptions options, Report report);
    ~RepairingStore() override;
    RepairingStore(const RepairingStore&) = delete;
    RepairingStore& operator=(const RepairingStore&) = delete;
    RepairingStore(RepairingStore&&) = delete;
    RepairingStore& operator=(RepairingStore&&) = delete;

    // Comes first. Outside a cluster, a damaged database is refused and stays where it is.
    [[nodiscard]] totem::Result<void, StoreError> open(bool in_cluster, State& state,
                                                       Promise& promise);
    // Right after open(): see SqliteStore.
    [[nodiscard]] bool disk_full() const { return !damage_.empty() || store_->disk_full(); }
    // Starts the thread that calls check() and syncs the mark.
    void start();
    // Looks for damage and repairs it. It reads the whole database if `scrub` is set, or if another
    // process has written to it. Commits go on meanwhile. For one thread at a time.
    void check(bool scrub, const std::stop_token& stop = {});

    [[nodiscard]] totem::Result<Loaded, StoreError> load() override;
    [[nodiscard]] totem::Result<Committed, StoreError> commit(const Batch& batch) override;
    [[nodiscard]] totem::Result<std::vector<AsideHead>, StoreError> asides() override;
    [[nodiscard]] totem::Result<Aside, StoreError> read_aside(std::uint64_t id) override;
    [[nodiscard]] totem::Result<Committed, StoreError> drop_aside(std::uint64_t id) override;

  private:
    struct Stamp {
        std::uint64_t inode = 0;  // 0: there is no such file
        std::int64_t size = 0;
        std::chrono::nanoseconds modified{};
    };
    using Change = std::function<totem::Result<Committed, StoreError>()>;

    [[nodiscard]] totem::Result<void, StoreError> open_checked(
        const std::optional<MarkFile::Content>& marked, bool in_cluster, State& state,
        Promise& promise);
    void run(const std::stop_token& stop);
    // The rest needs the mutex.
    [[nodiscard]] totem::Result<Committed, StoreError> change(const Change& write);
    void reserve_room();
    [[nodiscard]] int descriptor();
    void sync_opened();
    bool compare_stamps();
    void take_stamps();
    void scrub(std::unique_lock<std::mutex>& lock, const std::stop_token& stop);
    [[nodiscard]] totem::Result<void, StoreError> repair_if_damaged();
    void note_mark(bool written);

    const SqliteOptions options_;
    const Report report_;
    MarkFile mark_file_;  // writing and closing it need the mutex
    std::mutex mutex_;
    // The database, for what sqlite has no call for. Closing it would drop sqlite's lock.
    std::optional<totem::net::FileDescriptor> cached_;
    std::unique_ptr<SqliteStore> store_;  // null only with damage_, or before open()
    StoredState stored_;
    StoreMark mark_;  // of stored_
    bool mark_failed_ = false;
    bool opened_synced_ = false;
    std::array<Stamp, 2> stamps_{};           // of the database and its log
    std::chrono::nanoseconds reserved_at_{};  // the database's mtime after reserve_room()
    bool suspect_ = false;  // another process has written to them since the last scrub
    std::string damage_;    // what is wrong; empty: nothing that is known
    bool older_ = false;    // and that is only that the database was older than its mark
    std::uint64_t repairs_ = 0;
    // Set while a repair has failed: when check() tries again.
    std::optional<std::chrono::steady_clock::time_point> retry_at_;
    std::jthread thread_;
};

}  // namespace cfs
