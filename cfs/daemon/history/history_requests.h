// The replies to the requests of cfs/control/history.h.
#pragma once

#include <string>

#include "cfs/control/protocol.h"
#include "cfs/history/database.h"

namespace cfs {

// `tree` is the one that the newest rows of `database` lead to. `problem` is passed on in a list.
// An error is the database's; any other refusal is in the reply.
[[nodiscard]] totem::Result<control::Reply, StoreError> answer_from_history(
    file_history::Database& database, const TreeView& tree, const control::Request& request,
    const std::string& problem);

}  // namespace cfs
