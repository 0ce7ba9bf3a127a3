// Networks: the UDP links of a node, one per network. It opens and closes them as the configuration
// changes, and gives each datagram to the link that it names. Which network to use is decided
// above, by the link layer.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/result.h"
#include "totem/net/frame_transport.h"
#include "totem/net/udp_link.h"

namespace totem::net {

class Networks final : public FrameTransport {
  public:
    // All must outlive the networks.
    Networks(boost::asio::io_context& io, ReadySet& ready, FramePool& pool)
        : io_(&io), ready_(&ready), pool_(&pool) {}

    // Makes `configs` the links. A link whose sockets stay the same only gets the new node list.
    // After an error nothing has changed. Not to be called while a link is calling its listener.
    [[nodiscard]] Result<void, LinkError> configure(std::span<const LinkConfig> configs,
                                                    LinkListener& listener,
                                                    PacketSeal* seal = nullptr);
    void close() override;

    // As those of UdpLink, for all links. A datagram for a network that is gone is dropped.
    void queue(const Datagram& datagram) override;
    void queue_packet(const Datagram& packet, std::optional<FrameType> carries);
    // Before the packets of a frame are queued.
    void note_frame(const Datagram& frame) { guard_.on_queued(frame); }
    void flush() override;
    void send_to(LinkId link, const IpAddress& address,
                 std::span<const std::byte> datagram) override;
    bool receive_now() override;

    // Null when there is no such network.
    [[nodiscard]] const UdpLink* find(LinkId link) const;
    [[nodiscard]] bool any_up() const override;
    // Summed over all links since the start; failed_in_a_row is that of the best link.
    [[nodiscard]] LinkStats stats() const override;

  private:
    struct Entry {
        LinkConfig config;
        std::shared_ptr<UdpLink> link;
    };

    boost::asio::io_context* io_;
    ReadySet* ready_;
    FramePool* pool_;
    OffloadGuard guard_;
    std::vector<Entry> entries_;
    LinkId last_queued_{};
    LinkStats of_closed_;
};

}  // namespace totem::net
