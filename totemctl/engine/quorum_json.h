// The state of quorum for programs.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "totemctl/engine/quorum_view.h"

namespace totemctl {

[[nodiscard]] nlohmann::ordered_json status_json(const View& view);
[[nodiscard]] nlohmann::ordered_json members_json(const View& view);

}  // namespace totemctl
