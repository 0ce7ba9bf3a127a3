// The replies to the requests of cfs/control/history.h.
#pragma once

#include "cfs/control/history.h"
#include "cfs/history/database.h"

namespace cfs {

// `tree` is the one that the newest rows of `database` lead to. A list adds its versions to `page`.
// An error is the database's; any other refusal is in the reply.
[[nodiscard]] totem::Result<control::Reply, StoreError> answer_from_history(
    file_history::Database& database, const TreeView& tree, const control::Request& request,
    control::HistoryPage page);

}  // namespace cfs
