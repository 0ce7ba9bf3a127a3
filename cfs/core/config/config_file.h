// The rules for corosync.conf in the tree: when it replaces a host's file, and when cfsd itself
// rewrites it. cfsd and the simulator both decide by them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/tree/tree_view.h"
#include "totem/config/load.h"

namespace cfs {

// What is in a file of the tree.
[[nodiscard]] std::string text_of(const Entry& file);

// totem.config_version; absent: there is none.
[[nodiscard]] std::optional<std::uint64_t> config_version_of(std::string_view text);
[[nodiscard]] std::optional<std::uint64_t> config_version_of(const totem::config::LoadResult& file);
// Of the tree's corosync.conf; 0: there is none.
[[nodiscard]] std::uint64_t config_version_in(const TreeView& tree);

// "of cluster 'a', and this node is in 'b'", by the texts of corosync.conf in the tree and on the
// host; empty: they are of one, or do not say. If both list the same nodes, one of them has
// renamed the cluster.
[[nodiscard]] std::string strange_cluster(std::string_view tree, std::string_view host);

// Whether the file lists several nodes, and not this one. Those keep their quorum when it stops,
// unlike the last node of two.
[[nodiscard]] bool goes_on_without(const totem::config::LoadResult& file, NodeId node);

struct InstallFacts {
    std::string_view tree{};
    std::optional<std::string_view> host{};  // absent: it has no file
    std::string_view last_copy{};            // the tree's text that the host took last
    std::vector<NodeId> members{};
    // The tree is not known to be the cluster's: it replaces only a missing or invalid file.
    bool repair_only = false;
    bool regular = false;  // Status::commits_config holds for the tree's epoch
    // The host's file parses, but the host's own checks refuse it, and pass the tree's.
    bool fails_host_checks = false;
};
struct InstallVerdict {
    enum class Action : std::uint8_t {
        kKeep,     // with `repair_only`: the host's file is valid
        kFound,    // the host has this text
        kInstall,  // provided that it passes the host's own checks
        kRefuse,   // until one of the files changes
        kWait,     // until other members run
    };
    Action action{};
    std::string why{};  // for kRefuse and kWait
    // With kInstall: the host marks the file as committed, so that other nodes may fetch it.
    bool committed = false;
};
[[nodiscard]] InstallVerdict decide_install(const InstallFacts& facts);
// The same for a caller that has parsed the tree's file and the host's.
[[nodiscard]] InstallVerdict decide_install(const InstallFacts& facts,
                                            const totem::config::LoadResult& wanted,
                                            const totem::config::LoadResult& present);

// A corosync.conf among the saved files.
struct SavedConfig {
    std::uint64_t version = 0;  // its config_version; 0: there is none
    Digest content;
};
struct MemberConfig {
    std::string text{};         // the host's file; empty if its release cannot tell
    std::uint64_t running = 0;  // the config_version of its ring daemon
};
// As a writable member sees them.
struct UpdateFacts {
    std::string tree{};
    Digest content{};                   // of the tree's file
    std::vector<MemberConfig> hosts{};  // of the members that have answered, this one included
    bool complete = true;               // all have
    SavedConfig saved{};
    std::uint64_t highest_seen = 0;  // config_version in the tree, since this cfsd started
    bool lowest = true;              // this member has the lowest id
};
struct TreeUpdate {
    std::uint64_t version = 0;
    std::string text;
    bool from_hosts = false;
};
// False if decide_update() has no result for a member that runs this version, whatever `hosts` is.
[[nodiscard]] bool may_update(const UpdateFacts& facts, std::uint64_t running);
// The text that this member is to write over the tree's file.
// - If all hosts have left that file behind, it is never brought back. The tree takes their file
//   if all run the same one, unless an administrator has put the older one into the tree.
// - Otherwise it gets a version above a discarded edit, so that hosts with that edit install it.
[[nodiscard]] std::optional<TreeUpdate> decide_update(const UpdateFacts& facts);

}  // namespace cfs
