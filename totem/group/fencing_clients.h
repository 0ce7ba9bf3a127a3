// The clients that fence: Pacemaker, sbd and dlm. They need no lease, and cannot undo a loss of
// quorum or a split of the ring. So the stack is as patient under them as corosync is.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "totem/group/cpg_types.h"
#include "totem/link/config.h"

namespace totem::group {

// The name of the client that joins `group`, if it is one that fences.
[[nodiscard]] inline std::optional<std::string_view> fencing_client_of(const GroupName& group) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kClients{{
        {"pacemakerd", "Pacemaker"},
        {"crmd", "Pacemaker"},
        {"stonith-ng", "Pacemaker"},
        {"sbd:cluster", "sbd"},
        {"dlm:controld", "dlm"},
    }};
    auto name = group.bytes();
    if (!name.empty() && name.back() == std::byte{0}) {
        name = name.first(name.size() - 1);
    }
    for (const auto& [known, client] : kClients) {
        if (std::ranges::equal(name, as_byte_span(known))) {
            return client;
        }
    }
    return std::nullopt;
}

[[nodiscard]] inline link::Config under_fencing(link::Config config) {
    if (!config.detection_explicit) {
        config.detection = {};
    }
    return config;
}

}  // namespace totem::group
