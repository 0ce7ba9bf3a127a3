// What the replica relies on in a verdict, whichever rule has given it.
#pragma once

#include <optional>
#include <string_view>

#include "cfs/core/replica/histories/resolution.h"

namespace cfs::replication {

// `verdict` is what resolve() has made of the other two.
[[nodiscard]] std::optional<std::string_view> broken_by_verdict(const Resolution& verdict,
                                                                const Reports& reports,
                                                                const Circumstances& given);

}  // namespace cfs::replication
