// The cluster engine's maps, through libcmap: configuration and present state, or statistics.
//
// Source: ipc.md 11 to 13.
#pragma once

#include <corosync/cmap.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "totemctl/engine/door.h"

namespace totemctl {

// In the engine's own layout: numbers in the order of the machine, strings with their NUL.
struct MapValue {
    cmap_value_types_t type = CMAP_VALUETYPE_BINARY;
    std::vector<std::byte> bytes;
};

// Its bytes; of a string without the NUL.
[[nodiscard]] std::string content(const MapValue& value);

class Map {
  public:
    [[nodiscard]] cs_error_t open(cmap_map_t which = CMAP_MAP_ICMAP);

    [[nodiscard]] cs_error_t get(const std::string& key, MapValue& value) const;
    [[nodiscard]] cs_error_t set(const std::string& key, const MapValue& value) const;
    [[nodiscard]] cs_error_t remove(const std::string& key) const;
    // All keys with that beginning, in their order.
    [[nodiscard]] cs_error_t keys(const std::string& prefix, std::vector<std::string>& keys) const;

    // Empty when the key is missing, or has another type.
    [[nodiscard]] std::optional<std::uint32_t> number(const std::string& key) const;
    [[nodiscard]] std::string text(const std::string& key) const;
    // N of every nodelist.node.N, ascending.
    [[nodiscard]] std::vector<std::uint32_t> node_positions() const;

    [[nodiscard]] cmap_handle_t handle() const { return door_.handle(); }

  private:
    Door door_{&::cmap_finalize, &::cmap_fd_get};
};

}  // namespace totemctl
