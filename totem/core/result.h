// Result<T, E>: a value, or the reason why there is none. It is true on success.
//
// No exceptions cross a room's border, so every call that can fail for reasons of its caller or of
// the outside returns one of these. A step without a value returns Result<void>. The usual reason
// is a text for the user, without the last line end.
#pragma once

#include <string>

#include "totem/core/check.h"

// A wrong access must not be undefined. The library checks it only with _GLIBCXX_ASSERTIONS, which
// checks all containers too, and compiles an eighth longer. So only this header gets its checks.
#ifdef _GLIBCXX_EXPECTED
#error "include totem/core/result.h in place of <expected>"
#endif
#pragma push_macro("__glibcxx_assert")
#undef __glibcxx_assert
#define __glibcxx_assert TOTEM_CHECK  // NOLINT: the library's name
#include <expected>
#pragma pop_macro("__glibcxx_assert")

namespace totem {

template <typename T, typename E = std::string>
using Result = std::expected<T, E>;

}  // namespace totem
