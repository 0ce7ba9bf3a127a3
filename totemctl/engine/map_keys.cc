#include "totemctl/engine/map_keys.h"

#include <algorithm>
#include <cstring>

#include "totem/core/setting_keys.h"
#include "totemctl/engine/map.h"

namespace totemctl {

namespace {

template <typename Number>
std::string decimal(const MapValue& value) {
    Number number = 0;
    std::memcpy(&number, value.bytes.data(), std::min(sizeof number, value.bytes.size()));
    return std::to_string(number);
}

std::string value_text(const MapValue& value) {
    switch (value.type) {
        case CMAP_VALUETYPE_UINT8:
            return decimal<std::uint8_t>(value);
        case CMAP_VALUETYPE_UINT16:
            return decimal<std::uint16_t>(value);
        case CMAP_VALUETYPE_INT32:
            return decimal<std::int32_t>(value);
        case CMAP_VALUETYPE_UINT32:
            return decimal<std::uint32_t>(value);
        case CMAP_VALUETYPE_UINT64:
            return decimal<std::uint64_t>(value);
        default:
            return content(value);
    }
}

}  // namespace

totem::Result<MapKeys, DoorError> read_keys(const std::string& prefix) {
    Map map;
    std::vector<std::string> names;
    cs_error_t error = map.open(prefix.starts_with("stats.") ? CMAP_MAP_STATS : CMAP_MAP_ICMAP);
    error = error == CS_OK ? map.keys(prefix, names) : error;
    std::vector<std::string> in_force;
    if (error == CS_OK && totem::in_writable_section(prefix)) {
        error = map.keys(std::string(totem::kInForcePrefix) + prefix, in_force);
    }
    if (error != CS_OK) {
        return std::unexpected{DoorError{failed("Cannot read the CMAP service", error).text, true}};
    }
    MapKeys found;
    for (const std::string& name : names) {
        if (MapValue value; map.get(name, value) == CS_OK) {
            found[name] = value_text(value);
        }
    }
    for (const std::string& name : in_force) {
        MapValue value;
        if (map.get(name, value) != CS_OK) {
            continue;
        }
        const std::string setting = name.substr(totem::kInForcePrefix.size());
        found.erase(setting);
        if (const std::string text = value_text(value); !text.empty()) {
            found[setting] = text;
        }
    }
    return found;
}

}  // namespace totemctl
