// What the link layer must know of knet below it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "totem/core/check.h"
#include "totem/knet/config.h"
#include "totem/knet/packet.h"
#include "totem/link/config.h"

namespace totem::link {

// `layer` has one network for each link of `below`.
inline void run_on_knet(Config& layer, const knet::Config& below) {
    // Probes are as large as on udpu. knet's own search adapts its fragments to jumbo frames.
    constexpr std::uint32_t kProbedMtu = 1500;
    const std::uint32_t mtu =
        below.mtu != 0 ? std::clamp(below.mtu, knet::kMtuMin, kProbedMtu) : kProbedMtu;
    TOTEM_CHECK(layer.networks.size() == below.links.size());
    layer.knet = true;
    layer.on_all_best = below.mode == knet::LinkMode::kActive;
    for (std::size_t index = 0; index < below.links.size(); ++index) {
        const knet::LinkConfig& link = below.links[index];
        Network& network = layer.networks[index];
        network.priority = below.precedence(index);
        network.overhead = link.overhead(below.protection) + knet::kDataHeadBytes;
        network.probe_max = link.capacity(mtu, below.protection) - knet::kDataHeadBytes;
    }
}

}  // namespace totem::link
