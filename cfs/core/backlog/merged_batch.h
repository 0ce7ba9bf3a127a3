// MergedBatch: consecutive batches as one, so that a single sync stores them all. Its size is
// bounded by that of the state, however many batches it takes in.
#pragma once

#include <map>

#include "cfs/core/tree/store.h"

namespace cfs {

class MergedBatch {
  public:
    // Only the first batch may have saved changes: their backup must see all that came before.
    void add(const Batch& next);
    [[nodiscard]] Batch batch() const;
    [[nodiscard]] bool saves_changes() const { return rest_.aside.has_value(); }

  private:
    Batch rest_;  // without changes
    std::map<Inode, TreeChange> changes_;
};

}  // namespace cfs
