// FrameTransport: what carries the ring's frames between nodes. It is either our UDP links
// (networks.h) or knet over them (knet_transport.h). Received frames go to a LinkListener.
#pragma once

#include <cstddef>
#include <span>

#include "totem/net/udp_link.h"

namespace totem::net {

class FrameTransport {
  public:
    FrameTransport() = default;
    FrameTransport(const FrameTransport&) = delete;
    FrameTransport& operator=(const FrameTransport&) = delete;
    FrameTransport(FrameTransport&&) = delete;
    FrameTransport& operator=(FrameTransport&&) = delete;
    virtual ~FrameTransport() = default;

    // Never blocks. Datagrams leave in this order, at the next flush() at the latest.
    virtual void queue(const Datagram& datagram) = 0;
    virtual void flush() = 0;
    // Sends a datagram that is not part of the ring, at once.
    virtual void send_to(LinkId link, const IpAddress& address,
                         std::span<const std::byte> datagram) = 0;
    // Passes what is readable now to the listener. True: there may be more.
    virtual bool receive_now() = 0;
    // Nothing is sent or received afterwards. Idempotent.
    virtual void close() = 0;

    [[nodiscard]] virtual bool any_up() const = 0;
    [[nodiscard]] virtual LinkStats stats() const = 0;
};

}  // namespace totem::net
