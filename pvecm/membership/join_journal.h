// The journal of `pvecm add`, from before its first change until the join is finished or undone.
//
// It is a Message with the request for the member, and with these fields:
//
//     format            "1". Other releases skip the fields that they do not know. A witness's has
//                       "2", which release 0.13.0 refuses: it would list the node without its mark.
//     cluster, host     the cluster's name, and the member that was asked
//     key_path          where the cluster's key goes
//     backup            the directory for the node's state from before the join
//     added             whether this join has listed the node
//     ring_ran, files_ran   whether the daemons ran before it
//
// These are absent until they apply:
//
//     keep_guests       the option was given
//     installed         the node has the cluster's corosync.conf, and no longer its own database
//     replaced          it was installed, and the backup has not been restored yet
//     guests_begun      something may have been written to the cluster
//     files_arrived     the storages and the node's directory have been written
//     arrived           the ids of the guests that have been written. Release 0.5.0 lacks it.
//     arriving          the id of a guest whose file was staged, and may have been renamed
//     interim           backups of the databases that the node has had since, a line each
#pragma once

#include <string>

#include "pvecm/command.h"
#include "pvecm/guests/plan.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/remote/message.h"

namespace pvecm::membership {

[[nodiscard]] inline std::string join_journal_format(const Message& journal) {
    return journal.has("witness") ? "2" : "1";
}

// Empty if there is none.
[[nodiscard]] Result<Message> read_join_journal(const std::string& path);
[[nodiscard]] Result<void> save_join_journal(const Context& context, const Message& journal);

// A guest's file is written under this name, recorded as arriving, and then renamed. So the cluster
// shows whether the rename took place, even if the guest has been moved or destroyed since.
[[nodiscard]] std::string staged_path(const guests::Guest& guest);

// What the journal's join has written to `sides.cluster`. Only the cluster's `current` files prove
// a rename: a node's own copy may be from before the file was staged.
[[nodiscard]] guests::Arrived arrivals_of(const Message& journal, const guests::Sides& sides,
                                          bool current);
// Replaces what the journal says about guests' arrivals.
void set_arrived(Message& journal, const std::set<std::string>& ids);

}  // namespace pvecm::membership
