// The transport of a run, and the options that it has on knet.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/model/options.h"
#include "totem/config/cluster_config.h"
#include "totem/knet/config.h"

namespace sim {

using totem::config::Transport;

// "udp", "udpu" or "knet".
[[nodiscard]] std::optional<Transport> transport_named(std::string_view name);
[[nodiscard]] Transport transport_of(const Networks& networks);
[[nodiscard]] std::string_view link_mode_name(totem::knet::LinkMode mode);

// knet carries the link layer's frames, and has no seal of ours.
[[nodiscard]] bool can_run_knet(const Options& options);
// Puts the networks on knet. Their priorities become the order in which `config` chooses links.
void run_on_knet(Options& options, totem::knet::Config config);
// The same for a seed: encrypted, with corosync's ping timers and the priorities of the networks.
// Half of the seeds get frames as large as totemd's.
void run_seed_on_knet(Options& options, totem::knet::LinkMode mode);

}  // namespace sim
