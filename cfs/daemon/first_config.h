// A new tree begins with the host's corosync.conf.
//
// Whoever reads the file in the tree finds all of it or none, and it comes there once, whatever
// crashes when: it is written under a name that only this process uses, then renamed to where there
// is none. A tree in which nothing was ever done is new; so is one in which such a name was left
// behind, since they are removed once corosync.conf is there. That one was removed later makes no
// tree new.
//
// Pure: what is to be done next follows from the tree alone.
#pragma once

#include <optional>
#include <string>

#include "cfs/core/tree/tree_view.h"
#include "cfs/core/tree/types.h"
#include "cfs/fuse/files.h"

namespace cfs {

class FirstConfig {
  public:
    // Of a node in one life of its daemon. An empty text: never anything to do.
    FirstConfig(std::string text, NodeId self, Life life);

    // For the one member that does it, whenever the tree may be written: the next operation, to be
    // asked for again when it is done. `untouched`: nothing was ever done in this tree.
    [[nodiscard]] std::optional<Wish> next(const TreeView& tree, bool untouched) const;
    // Whether to ask for the next step at once. One that has timed out may have taken effect, and
    // no change of the status need follow.
    [[nodiscard]] static bool goes_on_after(const Done& done) {
        return done.refusal == Refusal::kUncertain ||
               (done.refusal == Refusal::kNone && done.outcome.error == Errno::kOk);
    }

  private:
    std::string text_;
    std::string own_name_;
};

}  // namespace cfs
