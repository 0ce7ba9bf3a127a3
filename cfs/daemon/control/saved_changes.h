// SavedChanges: this node's saved divergent changes, as the control protocol shows them. They are
// held in memory, so that no request waits for the disk.
#pragma once

#include <string>
#include <vector>

#include "cfs/control/protocol.h"
#include "cfs/core/config/config_file.h"
#include "cfs/core/tree/store.h"

namespace cfs {

class SavedChanges {
  public:
    // At the start: reads those of the store and of the backlog. Returns a line for each problem.
    [[nodiscard]] std::vector<std::string> load(Store& store, const std::vector<Batch>& backlog);
    void add(const Aside& aside);

    // Oldest first, without `nodes`. An id appears twice if the same files were saved twice.
    [[nodiscard]] std::vector<control::SavedSet> sets() const;
    // The one with the highest version.
    [[nodiscard]] SavedConfig config() const;

    [[nodiscard]] control::Reply list(const control::Request& request) const;
    [[nodiscard]] control::Reply read(const control::Request& request) const;

    // Dismissing takes both. The first waits for the disk; it returns nothing, or why it failed.
    [[nodiscard]] static std::string delete_from(Store& store, const std::string& id);
    void forget(const std::string& id);
    // Empty if the set exists.
    [[nodiscard]] std::string missing(const std::string& id) const;

  private:
    struct Known {
        control::SavedSet set;
        SavedConfig config{};
        std::vector<AsideEntry> files{};
        std::string problem{};  // why they could not be read
    };

    [[nodiscard]] static Known known_of(const Aside& aside);
    [[nodiscard]] static Known read_from(Store& store, const AsideHead& head);
    [[nodiscard]] const Known* find(const std::string& id) const;

    std::vector<Known> known_;
};

}  // namespace cfs
