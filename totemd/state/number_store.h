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

#include <cstdint>
#include <functional>
#include <string>

#include "totem/core/result.h"
#include "totem/core/types.h"
#include "totemd/state/disk_thread.h"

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
[[nodiscard]] Result<std::uint64_t> read_number(const NumberFile& where);

// Writes it, durable on return. Returns an errno, or 0.
[[nodiscard]] int write_number(const NumberFile& where, std::uint64_t number);

class NumberStore {
  public:
    // `done` is called by the store's thread: with the number that is now durable, or with what
    // went wrong, once for each new reason while the store goes on trying.
    using Done = std::function<void(std::uint64_t number, const std::string& problem)>;
    // Called by the store's thread with a line for the log, when it begins to overwrite in place.
    using Warn = std::function<void(const std::string& text)>;
    // Runs before each write, under the rules of DiskThread::Write. Returns a warning, or nothing.
    using Prepare = std::function<std::string()>;
    NumberStore(
        NumberFile file, Done done, Warn warn = [](const std::string&) {},
        Prepare prepare = [] { return std::string(); });

    // Never waits. A later number makes an earlier one that is still waiting unnecessary.
    void persist(std::uint64_t number);

  private:
    const NumberFile file_;
    const Done done_;
    const Warn warn_;
    const Prepare prepare_;
    std::string warned_;  // of the last write; the thread's own
    DiskThread thread_{"totemd-ringid"};
};

}  // namespace totem::daemon
