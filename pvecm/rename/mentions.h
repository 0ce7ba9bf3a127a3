// Searches the files of the cluster and of this host for a node's name, at each of places().
#pragma once

#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/rename/places.h"

namespace pvecm::renaming {

// A file that names the node, or that may do so.
struct Mention {
    const Place* place = nullptr;
    std::string path;
    std::string text = {};
    std::vector<Match> matches = {};
    std::string error = {};  // why the file could not be searched; it begins with the path
};

// A missing file has no matches, and no error.
[[nodiscard]] Mention search_file(const Place& place, const std::string& path,
                                  const std::string& name);
// Only the files with a match or an error.
[[nodiscard]] std::vector<Mention> find_mentions(const Context& context, const std::string& name);
[[nodiscard]] std::vector<Mention> with_action(std::vector<Mention> mentions, Action action);

// The heading, and an indented line such as "/etc/pve/storage.cfg:7: nodes pve1 (in tank)" for each
// line with a match. Empty if there are no mentions.
[[nodiscard]] std::string mentions_text(const std::string& heading,
                                        const std::vector<Mention>& mentions);

}  // namespace pvecm::renaming
