// BacklogFile: the backlog's file, in a directory in memory. Only its owner can read it. Use it
// only while the database is open, whose lock keeps other processes away.
#pragma once

#include <string>
#include <utility>

#include "cfs/core/backlog/backlog.h"
#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

class BacklogFile {
  public:
    explicit BacklogFile(std::string path) : path_(std::move(path)) {}

    struct Opened {
        Replay replay;
        std::string warning;  // empty, unless the file could not be replayed
    };
    // Reads what the last run has left. A file that cannot be decoded moves to `backups`.
    [[nodiscard]] totem::Result<Opened, StoreError> open(Store& store, const std::string& backups);
    // Stores all of `replay` and removes the file. It waits for as long as the disk takes.
    [[nodiscard]] totem::Result<void, StoreError> flush(const Replay& replay, Store& store);

    // False, with errno set, if that fails. What the file held before is then still there.
    [[nodiscard]] bool write(const Backlog::WriteFile& write);
    void remove();

    [[nodiscard]] const std::string& path() const noexcept { return path_; }

  private:
    std::string path_;
    totem::net::FileDescriptor file_;
};

}  // namespace cfs
