// Puts a new database in the place of a damaged or older one.
#pragma once

#include <memory>
#include <string>

#include "cfs/store/sqlite_store.h"

namespace cfs {

// Writes `content` beside the database, with the saved divergent changes that `store` can still
// read, if it is open. Then it moves the old files to the backup directory, and opens the new one
// as `store`. Returns a sentence on what became of the old one. After a failure, `store` may be
// null.
[[nodiscard]] totem::Result<std::string, StoreError> replace_database(
    const SqliteOptions& options, const Store::Loaded& content,
    std::unique_ptr<SqliteStore>& store);

// Lets the node go on with what is left: the database as far as it can be read, or else the last
// one that was moved away as damaged, or else no files. Returns a sentence on what it took.
[[nodiscard]] totem::Result<std::string, StoreError> accept_older_state(SqliteOptions options);

}  // namespace cfs
