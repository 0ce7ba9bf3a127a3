// PendingCommands: this node's reconfigure messages that are queued and not yet delivered.
//
// They are bound to their ring. A node delivers all that it has sent before the next regular
// configuration, so those that are still pending then were dropped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "totem/group/state_hash.h"

namespace votequorum {

class PendingCommands {
  public:
    enum class Origin : std::uint8_t { kAdministrator, kReload };

    void queued(Origin origin) { origins_.push_back(origin); }
    void delivered() {
        if (!origins_.empty()) {
            origins_.erase(origins_.begin());
        }
    }
    [[nodiscard]] bool any_from(Origin origin) const {
        return std::ranges::find(origins_, origin) != origins_.end();
    }
    void clear() noexcept { origins_.clear(); }

    void hash(totem::group::StateHash& hasher) const {
        hasher.add(origins_.size());
        for (const Origin origin : origins_) {
            hasher.add(static_cast<std::uint64_t>(origin));
        }
    }

  private:
    std::vector<Origin> origins_;  // oldest first
};

}  // namespace votequorum
