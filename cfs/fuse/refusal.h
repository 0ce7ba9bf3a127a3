// What became of a change, as the errno that its caller gets.
#pragma once

#include "cfs/fuse/files.h"

namespace cfs {

// 0, or a positive errno.
[[nodiscard]] int errno_of(const Done& done) noexcept;

}  // namespace cfs
