// `pvecm add -keep-guests`: reads the files that guests/plan.h compares, and writes what it
// decides.
//
// Before the join, the plan is only shown. It is made again once the node is a member, from the
// database in the join's backup, and written through the mount. That step can be repeated.
#pragma once

#include <iosfwd>
#include <string>

#include "pvecm/command.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::membership {

// Lists what the join takes along and what it leaves, or names all reasons against it.
[[nodiscard]] Result<void> preview_guests(Context& context, RemoteHost& member,
                                          const std::string& node, std::ostream& out);
// The member's side of that: the request "guest-files". Its fields are the node's paths. The reply
// has the cluster's files that the plan compares, most of them without content.
[[nodiscard]] Reply answer_guest_files(Context& context, const Message& request, Channel& caller);

// Writes what `journal` (join_journal.h) does not have as arrived. Until that has "guests_begun",
// nothing was written.
[[nodiscard]] Result<void> bring_guests(Context& context, Message& journal, std::ostream& out);

}  // namespace pvecm::membership
