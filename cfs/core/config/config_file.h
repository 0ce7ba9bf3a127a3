// The rules for corosync.conf in the tree: when it may replace a host's file, and when it needs a
// higher version.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cfs/core/tree/entry.h"
#include "totem/config/load.h"

namespace cfs {

// What is in a file of the tree.
[[nodiscard]] std::string text_of(const Entry& file);

// totem.config_version; absent: there is none.
[[nodiscard]] std::optional<std::uint64_t> config_version_of(std::string_view text);
[[nodiscard]] std::optional<std::uint64_t> config_version_of(const totem::config::LoadResult& file);

// "of cluster 'a', and this node is in 'b'", by the texts of corosync.conf in the tree and on the
// host; empty: they are of one, or do not say.
[[nodiscard]] std::string strange_cluster(std::string_view tree, std::string_view host);

struct Succession {
    const totem::config::LoadResult& wanted;   // the tree's file
    const totem::config::LoadResult& present;  // the host's, which differs from it
    bool present_is_copy = false;              // cfsd has put it there
};
// Why the tree's file is no successor of the host's; empty if it is one.
[[nodiscard]] std::string out_of_line(const Succession& files);
// Why it would leave two quorate sides: it drops running `members` that have a majority by the
// host's file. They cannot load it, and would go on without the others. Empty otherwise.
[[nodiscard]] std::string splits_cluster(const Succession& files, std::span<const NodeId> members);

// A corosync.conf among the saved files.
struct SavedConfig {
    std::uint64_t version = 0;  // its config_version; 0: there is none
    Digest content;
};
struct RaisedConfig {
    std::uint64_t version = 0;
    std::string text;  // no shorter than the file, so that one write replaces it
};
// A side that edited corosync.conf and then lost a conflict has installed that edit on its hosts.
// They take the winner's `file` only with a higher version. Absent if it has one, or if it cannot
// be edited.
[[nodiscard]] std::optional<RaisedConfig> raise_above(const Entry& file, const SavedConfig& saved);

}  // namespace cfs
