// The text of .vmlist, byte for byte as clients parse it.
//
// Finding all guests in the tree takes most of its time. So that is a step of its own, whose result
// stays valid while configurations are only edited.
//
// Source: docs/internals/files.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cfs/core/tree/tree_view.h"
#include "cfs/fuse/path_versions.h"

namespace cfs {

struct GuestLine {
    std::uint32_t id = 0;
    std::string text;  // up to its version

    friend bool operator==(const GuestLine&, const GuestLine&) = default;
};
using GuestLines = std::vector<GuestLine>;  // ascending

[[nodiscard]] GuestLines guest_lines(const TreeView& view);
// True only if both trees have the same lines. `changed` is what differs between the two.
[[nodiscard]] bool keeps_guest_lines(const TreeView& before, const TreeView& after,
                                     const std::vector<Changed>& changed);
[[nodiscard]] std::string guests_text(const GuestLines& lines, const PathVersions& versions);

}  // namespace cfs
