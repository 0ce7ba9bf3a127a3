// Result<T, E>: a value, or the reason why there is none. It is true on success.
//
// No exceptions cross a room's border, so every call that can fail for reasons of its caller or of
// the outside returns one of these. A step without a value returns Result<void>. The usual reason
// is a text for the user, without the last line end. _GLIBCXX_ASSERTIONS checks each access.
#pragma once

#include <expected>
#include <string>

namespace totem {

template <typename T, typename E = std::string>
using Result = std::expected<T, E>;

}  // namespace totem
