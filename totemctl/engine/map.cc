#include "totemctl/engine/map.h"

#include <array>
#include <cstdlib>
#include <cstring>
#include <set>
#include <string_view>

#include "totem/core/setting_keys.h"

namespace totemctl {

std::string content(const MapValue& value) {
    std::string text(value.bytes.size(), '\0');
    std::memcpy(text.data(), value.bytes.data(), text.size());
    return value.type == CMAP_VALUETYPE_STRING ? text.substr(0, text.find('\0')) : text;
}

cs_error_t Map::open(cmap_map_t which) {
    return door_.open([&](auto* handle) { return ::cmap_initialize_map(handle, which); });
}

cs_error_t Map::get(const std::string& key, MapValue& value) const {
    return patiently([&] {
        std::size_t size = 0;
        cs_error_t error = ::cmap_get(handle(), key.c_str(), nullptr, &size, &value.type);
        value.bytes.resize(size);
        if (error == CS_OK && size > 0) {
            error = ::cmap_get(handle(), key.c_str(), value.bytes.data(), &size, &value.type);
            value.bytes.resize(size);
        }
        return error;
    });
}

cs_error_t Map::set(const std::string& key, const MapValue& value) const {
    return patiently([&] {
        return ::cmap_set(handle(), key.c_str(), value.bytes.data(), value.bytes.size(),
                          value.type);
    });
}

cs_error_t Map::remove(const std::string& key) const {
    return patiently([&] { return ::cmap_delete(handle(), key.c_str()); });
}

cs_error_t Map::keys(const std::string& prefix, std::vector<std::string>& keys) const {
    keys.clear();
    cmap_iter_handle_t iterator = 0;
    const cs_error_t error =
        patiently([&] { return ::cmap_iter_init(handle(), prefix.c_str(), &iterator); });
    if (error != CS_OK) {
        return error;
    }
    std::array<char, CMAP_KEYNAME_MAXLEN + 1> key{};
    while (patiently([&] {
               return ::cmap_iter_next(handle(), iterator, key.data(), nullptr, nullptr);
           }) == CS_OK) {
        keys.emplace_back(key.data());
    }
    ::cmap_iter_finalize(handle(), iterator);
    return CS_OK;
}

std::optional<std::uint32_t> Map::number(const std::string& key) const {
    MapValue value;
    std::uint32_t number = 0;
    if (get(key, value) != CS_OK || value.type != CMAP_VALUETYPE_UINT32 ||
        value.bytes.size() != sizeof number) {
        return std::nullopt;
    }
    std::memcpy(&number, value.bytes.data(), sizeof number);
    return number;
}

std::string Map::text(const std::string& key) const {
    MapValue value;
    const bool in_force = totem::in_writable_section(key) &&
                          get(std::string(totem::kInForcePrefix) + key, value) == CS_OK;
    const bool found =
        (in_force || get(key, value) == CS_OK) && value.type == CMAP_VALUETYPE_STRING;
    return found ? content(value) : std::string{};
}

std::vector<std::uint32_t> Map::node_positions() const {
    constexpr std::string_view kPrefix = "nodelist.node.";
    std::vector<std::string> found;
    static_cast<void>(keys(std::string{kPrefix}, found));  // none when it fails
    std::set<std::uint32_t> positions;
    for (const std::string& key : found) {
        const std::string position = key.substr(kPrefix.size());
        positions.insert(static_cast<std::uint32_t>(std::strtoul(position.c_str(), nullptr, 10)));
    }
    return {positions.begin(), positions.end()};
}

}  // namespace totemctl
