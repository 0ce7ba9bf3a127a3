// The options of transport knet, with the meaning and the defaults of corosync 3.1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "totem/config/cluster_config.h"
#include "totem/config/flatten.h"
#include "totem/config/problem.h"

namespace totem::config {

// The largest frame that knet carries, in fragments, and so the default netmtu.
inline constexpr std::uint32_t kKnetFrameMax = 65536;

// The largest frame that totemd sends on knet. `detection` is that of fast exclusion in ms, or 0.
[[nodiscard]] std::size_t knet_frame_max(std::size_t netmtu, std::size_t detection);

// Reports crypto lines that ask for encryption and would not give it.
[[nodiscard]] KnetConfig build_knet(const FlatConfig& flat, Report& report);
[[nodiscard]] KnetLinkConfig build_knet_link(const FlatConfig& flat, std::uint32_t link);

// What knet requires of node ids and links. Does nothing for another transport.
void check_knet(const ClusterConfig& config, Report& report);

// The options of a link, with those that the file leaves out derived from the effective `token`.
[[nodiscard]] KnetLinkConfig effective_knet_link(KnetLinkConfig given, std::uint32_t token);
[[nodiscard]] std::uint16_t default_knet_port(const TotemConfig& totem, std::uint8_t link);

// What a key's public id is derived from besides the key. On knet it includes the algorithms, since
// changing them takes the same steps as changing the key.
[[nodiscard]] std::string key_context(const TotemConfig& totem);

}  // namespace totem::config
