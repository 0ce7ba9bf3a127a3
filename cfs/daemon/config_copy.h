// The host's corosync.conf, replaced by a newer text from the tree.
//
// A text with which totemd could not start on this host replaces nothing. Only new problems count:
// the ring daemon may accept more than totemd does, as corosync accepts SCTP. The file that is
// replaced is kept under another name.
//
// Source: cfs.md 4.3.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cfs/core/tree/entry.h"

namespace cfs {

// What is in a file of the tree.
[[nodiscard]] std::string text_of(const Entry& file);

// totem.config_version; absent: there is none.
[[nodiscard]] std::optional<std::uint64_t> config_version_of(std::string_view text);

// "of cluster 'a', and this node is in 'b'", by the texts of corosync.conf in the tree and on the
// host; empty: they are of one, or do not say.
[[nodiscard]] std::string strange_cluster(std::string_view tree, std::string_view host);

struct ConfigCopied {
    std::uint64_t version = 0;  // that the host's file has now
    bool replaced = false;
    std::string problem;  // one line; empty: all is well
    bool retry = false;   // the problem may pass by itself, such as a name that does not resolve
};

struct CopyTarget {
    std::string path;
    std::string root = {};  // totemd's files lie below it
    NodeId self = totem::kNoNode;
    // The tree's text that the host took last. A text of the same version may replace it.
    std::string last_copy = {};
};

// Replaces the host's file if `text` is newer. Any other text that differs from it is a problem.
// Blocks as long as the disk and the resolver do.
[[nodiscard]] ConfigCopied copy_config(const CopyTarget& to, std::string_view text);

}  // namespace cfs
