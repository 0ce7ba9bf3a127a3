// The host's corosync.conf, replaced by a newer text from the tree.
//
// A text with which totemd could not start on this host replaces nothing. Only new problems count:
// the ring daemon may accept more than totemd does, as corosync accepts SCTP. The file that is
// replaced is kept under another name.
//
// Source: cfs.md 4.3.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/config/config_file.h"

namespace cfs {

struct ConfigCopied {
    std::uint64_t version = 0;  // that the host's file has now
    bool replaced = false;
    std::string problem;   // one line; empty: all is well. An invalid file is one, even if replaced
    bool retry = false;    // the problem may pass by itself, such as a name that does not resolve
    bool found = false;    // the host had this very text
    bool leaving = false;  // the cluster goes on without this node
};

struct CopyTarget {
    std::string path;
    std::string root = {};  // totemd's files lie below it
    NodeId self = totem::kNoNode;
    // The tree's text that the host took last. A text of the same version may replace it.
    std::string last_copy = {};
    std::vector<NodeId> members = {};  // of the group
    // The text is not known to be the cluster's: it replaces only a file that is missing or
    // invalid.
    bool repair_only = false;
    bool committed = false;  // Status::commits_config holds for the text's epoch
    // How long a sync is waited for; absent: until it ends. totemd syncs what it confirms.
    std::optional<totem::Duration> disk_wait = {};
};

// Whether the host's file is missing or invalid, as `repair_only` means it. If the file differs
// from `text`, this blocks as long as the resolver does.
[[nodiscard]] bool needs_repair(const CopyTarget& to, std::string_view text);

// Replaces the host's file if `text` is newer. Any other text that differs from it is a problem.
// Blocks as long as the disk and the resolver do.
[[nodiscard]] ConfigCopied copy_config(const CopyTarget& to, std::string_view text);

}  // namespace cfs
