// What would make a step of a rename fail after earlier ones were done: a limit of /etc/pve, a name
// that is in the way, or a file of the host that cannot be replaced.
#pragma once

#include "pvecm/command.h"
#include "pvecm/guests/text.h"
#include "pvecm/rename/request.h"

namespace pvecm::renaming {

// Adds a text for each, which says what to do.
void add_step_refusals(const Context& context, const Request& request, guests::Lines& lines);

}  // namespace pvecm::renaming
