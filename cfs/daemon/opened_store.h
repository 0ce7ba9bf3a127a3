// Opens the database together with the backlog that the last run has left in /run.
#pragma once

#include <iosfwd>
#include <memory>
#include <optional>
#include <string>

#include "cfs/core/replica/replica.h"
#include "cfs/daemon/options.h"
#include "cfs/store/backlog_file.h"
#include "cfs/store/repairing_store.h"

namespace cfs {

struct OpenedStore {
    std::unique_ptr<RepairingStore> store;
    Replay replay;
    Loaded loaded;  // with the backlog
};

// It waits for no sync, unless the database is new or damaged.
[[nodiscard]] totem::Result<OpenedStore, StoreError> open_store(
    const CommandLine& line, const RepairingStore::Report& report);

// cfsd --store-backlog, and the first step of the options that read the database. Returns the exit
// status.
[[nodiscard]] int run_store_backlog(const CommandLine& line, std::ostream& err);

}  // namespace cfs
