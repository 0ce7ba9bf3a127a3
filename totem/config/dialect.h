// What a file means when it has no transport or no secauth line.
//
// corosync 2 reads such a file as udp and on, corosync 3 as knet and off. totemd follows the
// version that ran the file: the host's History where there is one, otherwise the options that only
// one version has. See "Missing transport or secauth" in docs/admin/configuration.md.
#pragma once

#include "totem/config/cluster_config.h"
#include "totem/config/flatten.h"
#include "totem/config/problem.h"

namespace totem::config {

[[nodiscard]] bool means_knet(const FlatConfig& flat, History history);

// Sets dialect, transport, secauth, knet, assumption and choice of `totem`. A file that asks for
// protection in secauth, crypto_cipher or crypto_hash gets it.
void decide_reading(const FlatConfig& flat, History history, TotemConfig& totem, Report& report);

}  // namespace totem::config
