// What `pvecm add -keep-guests` takes into the cluster, what it leaves, and why it must refuse.
// It is decided from two sets of files alone. membership/kept_guests.h reads and writes them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

struct Plan {
    Lines problems;
    // To be written before the guests: the node's directory, storage.cfg and the storages' files.
    Files files;
    bool merges_used_ids = false;  // the node has used ids that the cluster does not list
    bool files_fit = true;         // if not, nothing is to be written
    // Those that the cluster lacks, and that no problem affects.
    std::vector<Guest> guests;
    // The ids of those that it has already, unchanged.
    Lines present;
    // For people.
    Lines taken;
    Lines left;
    Lines notes;
};

// What an earlier run has written. It may have been changed, moved or removed since, so it is
// neither compared nor written again.
struct Arrived {
    std::set<std::string> guests = {};
    bool files = false;
};

[[nodiscard]] Plan plan_join(const Sides& sides, const Arrived& arrived = {});

// For a join that is undone. `sides.own` is what the node had meanwhile, and `sides.cluster` are
// its files from before the join, which the guests are to be added to. Only a taken id is a
// problem.
[[nodiscard]] Plan plan_return(const Sides& sides, const Arrived& arrived = {});

// The paths of the node's files, with empty content, which is all that compared_part() needs.
[[nodiscard]] Files paths_to_compare(const Files& own, const std::string& node);
// The part of the cluster's files that a member sends for the preview. The join is planned from the
// same part, so that it refuses nothing that the preview has accepted.
[[nodiscard]] Files compared_part(const Files& cluster, const Files& own_paths);

}  // namespace pvecm::guests
