// The state of this node's ring for reconfig/rejoin, read from the services. The daemon and the
// simulator both use it.
#pragma once

#include <optional>
#include <span>

#include "reconfig/rejoin/setup.h"
#include "totem/group/cmap_store.h"
#include "totem/group/service.h"
#include "votequorum/core/ballot.h"
#include "votequorum/core/device.h"

namespace reconfig::rejoin {

struct RingServices {
    std::span<const NodeId> members;  // ascending
    const totem::group::CmapStore& map;
    const votequorum::Ballot* ballot = nullptr;  // null without a quorum provider
};

[[nodiscard]] RingState ring_state_of(const Setup& setup, const RingServices& services);

// Whether the state may differ after a step with this notice. Overrides and a device's vote can
// change it without one, so the host also reads it every second or two.
[[nodiscard]] bool changes_ring_state(const totem::group::Notice& notice);

class Reconciler;
// What votequorum must know of a file that has removed this node, if `core` has heard of one.
[[nodiscard]] std::optional<votequorum::Removal> removal_of(const Reconciler& core);

}  // namespace reconfig::rejoin
