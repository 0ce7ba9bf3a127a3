// OwnFiles: gives a node its own files back, from the backup of a join that has not finished.
//
// The node may have run since, with an empty database or with the cluster's. So the guests that had
// arrived in the cluster do not come back from the backup, and those that the node has now are
// added to it. Each step can be repeated. The journal (join_journal.h) stays.
#pragma once

#include <iosfwd>
#include <string>
#include <utility>

#include "pvecm/membership/guest_transfer.h"
#include "pvecm/membership/local_state.h"

namespace pvecm::membership {

class OwnFiles {
  public:
    OwnFiles(Context& context, Message& journal, LocalState state, std::ostream& steps)
        : context_(context), journal_(journal), state_(std::move(state)), steps_(steps) {}

    // An error if a guest that the running cfsd has shares its id with one that would come back.
    [[nodiscard]] Result<void> check() const;
    // First copies the present state to a backup with `reason` in its name. Without a reason, the
    // caller knows that the present state holds nothing new. Starts the daemons that ran before.
    [[nodiscard]] Result<void> restore(const std::string& reason);

  private:
    [[nodiscard]] bool is_own(const cfs::TreeView& present, const cfs::TreeView& saved) const;
    [[nodiscard]] bool keeps_present_guests() const;
    // Whether the present database is still the node's own, and needs no copy.
    [[nodiscard]] Result<bool> set_aside(const std::string& reason);
    [[nodiscard]] Result<void> replace_state(const std::string& reason);
    [[nodiscard]] Result<void> remove_arrived_guests();
    [[nodiscard]] Result<void> add_guests_of(const std::string& interim);

    Context& context_;
    Message& journal_;
    LocalState state_;
    std::ostream& steps_;
};

}  // namespace pvecm::membership
