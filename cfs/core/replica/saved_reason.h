// Words in the stored reason of saved changes that mark them as no loss to the cluster.
#pragma once

#include <string_view>

namespace cfs {

// The histories no longer overlap, and nothing shows that the kept one lacks a write.
inline constexpr std::string_view kReasonOutdated =
    " after a long absence: these files may only be old versions";
// The files are those of an import, of another cluster, or of the time before a join.
inline constexpr std::string_view kReasonForeign = " in place of files from outside the cluster";

}  // namespace cfs
