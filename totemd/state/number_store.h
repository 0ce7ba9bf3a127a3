// Files of the state directory that hold one number in host order each: ringid_<nodeid> (8 bytes,
// the number that no ring of this node has used yet) and ev_tracking (4 bytes, the most votes that
// it ever expected).
//
// It must never be forgotten what was written, so each number goes to a new file that is synced and
// then takes the old one's place. That can take seconds on a busy disk, so a thread of its own does
// it: the ring goes on, and the core asks early enough (effects.h, Persist). If no new file
// can be made, as on a full disk, the old one is overwritten in place.
//
// Source: config.md 15, totem.md 9 (16), properties.md M2.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "totem/core/result.h"
#include "totem/core/types.h"

namespace totem::daemon {

struct NumberFile {
    std::string directory;
    std::string name;
    std::size_t bytes = sizeof(std::uint64_t);

    [[nodiscard]] std::string path() const { return directory + '/' + name; }
};
[[nodiscard]] NumberFile ring_id_file(const std::string& directory, NodeId self);

// The number in the file, whatever it is; 0: there is no file, or only a part of one. The error is
// one line for the log.
[[nodiscard]] Result<std::uint64_t, std::string> read_number(const NumberFile& where);

// Writes it, durable on return. Empty, or one line for the log.
[[nodiscard]] std::string write_number(const NumberFile& where, std::uint64_t number);

class NumberStore {
  public:
    static constexpr std::chrono::seconds kRetry{1};

    // `done` is called by the store's thread: with the number that is now durable, or with what
    // went wrong, once for each new reason while the store goes on trying every kRetry.
    using Done = std::function<void(std::uint64_t number, const std::string& problem)>;
    // Called by the store's thread with a line for the log, when it begins to overwrite in place.
    using Warn = std::function<void(const std::string& text)>;
    NumberStore(
        NumberFile file, Done done, Warn warn = [](const std::string&) {});
    ~NumberStore();  // what was asked for is still written, unless it cannot be
    NumberStore(const NumberStore&) = delete;
    NumberStore& operator=(const NumberStore&) = delete;
    NumberStore(NumberStore&&) = delete;
    NumberStore& operator=(NumberStore&&) = delete;

    // Never waits. A later number makes an earlier one that is still waiting unnecessary.
    void persist(std::uint64_t number);

  private:
    void run();
    // Empty: the number is durable. Otherwise one line for the log.
    [[nodiscard]] std::string write(std::uint64_t number);

    const NumberFile file_;
    const Done done_;
    const Warn warn_;
    bool in_place_ = false;  // the last durable number was written in place; the thread's own
    std::mutex mutex_;
    std::condition_variable changed_;
    std::optional<std::uint64_t> wanted_;  // by mutex_
    bool stop_ = false;                    // by mutex_
    std::thread thread_;
};

}  // namespace totem::daemon
