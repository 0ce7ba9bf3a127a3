// Whether this node can be renamed now. Nothing here changes anything.
#pragma once

#include "pvecm/command.h"
#include "pvecm/rename/request.h"

namespace pvecm::renaming {

// An error with every reason against the rename, and what to do about each.
[[nodiscard]] Result<void> check_rename(Context& context, const Request& request);

}  // namespace pvecm::renaming
