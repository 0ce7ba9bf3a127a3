// The file cluster-id, by which the programs of Proxmox VE 9.3 tell clusters apart.
//
// Source: docs/internals/files.md, "The cluster's id".
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "cfs/core/tree/tree_view.h"

namespace cfs {

inline constexpr std::string_view kClusterIdPath = "/cluster-id";
inline constexpr std::string_view kClusterIdName = kClusterIdPath.substr(1);
inline constexpr std::size_t kClusterIdLength = 20;

// What programs on this node may do with the file.
enum class IdProtection : std::uint8_t {
    kNone,       // no Proxmox VE that knows the id is installed, so it is an ordinary file
    kRemovable,  // cfsd -l: it can be removed or renamed away, and nothing else
    kFull,
};

[[nodiscard]] constexpr bool is_cluster_id(Inode parent, std::string_view name) noexcept {
    return parent == kRootInode && name == kClusterIdName;
}

// Its newline is optional.
[[nodiscard]] bool is_cluster_id_text(std::string_view text);
// Whether `file`, which may be null, has the content of an id.
[[nodiscard]] bool holds_cluster_id(const EntryRef& file);
// The content of a new file.
[[nodiscard]] std::string cluster_id_text(std::span<const std::uint8_t, kClusterIdLength> random);

// Whether the tree has an entry besides its root and a generated id.
[[nodiscard]] bool has_more_than_id(const TreeView& tree);

}  // namespace cfs
