// The part of `pvecm preflight` that runs on every machine, as requests of `pvecm remote`.
//
// Lists in fields are words separated by blanks. N is the index of a network, M that of a machine.
#pragma once

#include <cstdint>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::preflight {

// To each machine on each network: the rate that the manual asks a firewall to admit.
inline constexpr int kProbesPerSecond = 500;
// Probes to each machine in one round of 250 ms, by unicast and by multicast.
inline constexpr std::uint64_t kProbesPerRound = kProbesPerSecond / 4;
// Multicast probes in one round of the long test, which takes a second.
inline constexpr std::uint64_t kProbesPerLongRound = 20;

// Replies with "name", and "interfaces": NAME ADDRESS PREFIX for each address that is up.
[[nodiscard]] Reply answer_interfaces(Context& context, const Message& request, Channel& caller);

// Takes "token", "self", "mtu", and "network.N": PORT TTL ADDRESS... Opens the sockets and replies
// with "port.N". Then it serves these requests until "report":
//   ports                 takes "ports.N", where each machine listens
//   round, early, late    sends one round of the short test, or of either part of the long one
//   report                replies with "N.M", the numbers of Arrivals from machine M
[[nodiscard]] Reply answer_probe(Context& context, const Message& request, Channel& caller);

}  // namespace pvecm::preflight
