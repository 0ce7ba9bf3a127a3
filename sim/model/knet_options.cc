#include "sim/model/knet_options.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sim/model/random.h"
#include "totem/config/knet.h"
#include "totem/config/knet_core.h"
#include "totem/core/codec.h"

namespace sim {

std::optional<Transport> transport_named(std::string_view name) {
    for (const Transport each : {Transport::kUdp, Transport::kUdpu, Transport::kKnet}) {
        if (name == to_string(each)) {
            return each;
        }
    }
    return std::nullopt;
}

Transport transport_of(const Networks& networks) {
    if (networks.knet) {
        return Transport::kKnet;
    }
    return networks.multicast ? Transport::kUdp : Transport::kUdpu;
}

std::string_view link_mode_name(totem::knet::LinkMode mode) {
    constexpr std::array kNames{"passive", "active", "rr"};
    return kNames.at(static_cast<std::size_t>(mode));
}

bool can_run_knet(const Options& options) {
    return options.layer == Layer::kStack && !options.sealed;
}

void run_on_knet(Options& options, totem::knet::Config config) {
    Networks& networks = options.networks;
    TOTEM_CHECK(can_run_knet(options) && config.links.size() == networks.count);
    for (std::size_t index = 0; index < networks.count; ++index) {
        networks.priorities.at(index) = config.precedence(index);
    }
    networks.multicast = false;
    networks.knet = std::move(config);
}

void run_seed_on_knet(Options& options, totem::knet::LinkMode mode) {
    const auto token = static_cast<std::uint32_t>(options.ring.token.count());
    totem::knet::Config config;
    config.mode = mode;
    config.protection = totem::config::knet_protection("aes256", "sha256");
    for (std::uint32_t index = 0; index < options.networks.count; ++index) {
        const totem::config::KnetLinkConfig given{options.networks.priorities.at(index)};
        config.links.push_back(totem::config::knet_core_link(
            static_cast<totem::LinkId>(index), totem::config::effective_knet_link(given, token)));
    }
    run_on_knet(options, std::move(config));
    if (Draws(options.seed, Purpose::kNetworks, 4).chance(500)) {
        options.ring.frame_data_max =
            totem::config::knet_frame_max(totem::config::kKnetFrameMax, token) -
            2 * totem::kDataHeaderBytes;
        options.host.socket_bytes = std::max(options.host.socket_bytes, std::size_t{16} << 20U);
    }
}

}  // namespace sim
