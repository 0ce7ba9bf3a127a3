// SnapshotPages: answers the control request "snapshot". It keeps each snapshot until its last page
// has been fetched, so a backup is of one instant while writes go on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cfs/backup/tree_stream.h"
#include "cfs/control/protocol.h"
#include "cfs/fuse/files.h"
#include "totem/core/types.h"

namespace cfs {

class SnapshotPages {
  public:
    [[nodiscard]] control::Reply answer(Instant now, const control::Request& request, Files& files);
    // Drops the snapshots of clients that have stopped asking. Returns when to call it again.
    [[nodiscard]] std::optional<Instant> expire(Instant now);

  private:
    struct Session {
        TreeStream stream;
        std::uint64_t offset = 0;
        Instant deadline{};
    };
    std::map<std::string, Session> sessions_;
};

}  // namespace cfs
