// Prober: the sockets of one machine on one network. It sends probes and counts those that arrive.
//
// Probes leave from a port that the kernel picks, and are never answered. So a stateful firewall
// cannot take one direction for the replies to the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "pvecm/preflight/survey.h"
#include "totem/net/udp_socket.h"

namespace pvecm::preflight {

enum class Probe : std::uint8_t { kUnicast, kMulticast, kLongEarly, kLongLate, kSize };

class Prober {
  public:
    struct Options {
        std::uint64_t token = 0;  // marks the probes of this run on this network
        std::size_t self = 0;     // index in `addresses`
        std::vector<totem::net::IpAddress> addresses;
        std::uint16_t port = 0;
        std::uint8_t ttl = 1;
    };

    // Never shares a port: beside a ring daemon it takes the next free one.
    [[nodiscard]] totem::Result<void> open(Options options);
    [[nodiscard]] std::uint16_t port() const { return port_; }
    // Where each machine listens; as many as there are addresses.
    void set_ports(const std::vector<std::uint16_t>& ports);

    // To every other machine. `bytes` counts the whole IP packet, which is never fragmented. A
    // probe that the kernel refuses is lost like any other.
    void send(Probe probe, std::size_t bytes);
    void receive();
    [[nodiscard]] Arrivals arrivals_from(std::size_t machine);

  private:
    [[nodiscard]] bool receive_one(int socket);
    [[nodiscard]] std::size_t header_bytes() const;

    Options options_;
    std::uint16_t port_ = 0;
    totem::net::FileDescriptor unicast_;
    totem::net::FileDescriptor multicast_;
    totem::net::FileDescriptor sender_;
    std::vector<totem::net::SocketAddress> peers_;
    std::vector<totem::net::SocketAddress> group_;
    std::vector<Arrivals> arrivals_;                 // by sender
    std::vector<std::vector<std::int64_t>> delays_;  // likewise
};

}  // namespace pvecm::preflight
