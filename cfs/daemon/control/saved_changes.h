// SavedChanges: the divergent changes in this node's store, as the control protocol shows them.
// Calls block for as long as the disk does.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cfs/control/protocol.h"
#include "cfs/core/config/config_file.h"
#include "cfs/core/tree/store.h"

namespace cfs {

class SavedChanges {
  public:
    // `store` outlives it.
    explicit SavedChanges(Store& store) : store_(store) {}

    // Reads what the store has saved since the last call. Returns a line for each problem.
    [[nodiscard]] std::vector<std::string> refresh();

    // Oldest first, without `nodes`. An id appears twice if the same files were saved twice.
    [[nodiscard]] std::vector<control::SavedSet> sets() const;
    // The one with the highest version.
    [[nodiscard]] SavedConfig config() const;

    [[nodiscard]] control::Reply list(const control::Request& request);
    [[nodiscard]] control::Reply read(const control::Request& request);
    [[nodiscard]] control::Reply dismiss(const control::Request& request);

  private:
    struct Known {
        control::SavedSet set;
        SavedConfig config;
    };

    // Puts the set's files into open_files_. Empty, or why not.
    [[nodiscard]] std::string open(const std::string& id);

    Store& store_;
    std::map<std::uint64_t, Known> known_;  // by the store's number
    std::string open_id_;                   // the set that was read last
    std::vector<AsideEntry> open_files_;
};

}  // namespace cfs
