// LinkSockets: the sockets of one link, and which address each is bound to.
#pragma once

#include <cstdint>
#include <optional>

#include "totem/core/result.h"
#include "totem/net/address.h"
#include "totem/net/file_descriptor.h"
#include "totem/net/udp_link.h"
#include "totem/net/udp_socket.h"

namespace totem::net {

class LinkSockets {
  public:
    // A link-local address without a scope gets that of the interface which has it.
    [[nodiscard]] static Result<LinkSockets, LinkError> open(const LinkConfig& config);

    // Each is -1 when the link has no such socket.
    [[nodiscard]] int unicast() const noexcept { return unicast_.get(); }
    [[nodiscard]] int multicast() const noexcept { return multicast_.get(); }
    [[nodiscard]] int sender() const noexcept {
        return sender_.valid() ? sender_.get() : unicast_.get();
    }

    // The local address, with a scope exactly if it is link-local.
    [[nodiscard]] const IpAddress& local() const noexcept { return local_; }
    // The group or the broadcast address; empty on udpu.
    [[nodiscard]] const IpAddress& group() const noexcept { return group_; }
    [[nodiscard]] std::optional<MulticastSockets> multicast_sockets() const;

    // errno with which the kernel refused to send runs of datagrams, or to receive them; else 0.
    [[nodiscard]] int segmentation_error() const noexcept { return segmentation_error_; }
    [[nodiscard]] int coalescing_error() const noexcept { return coalescing_error_; }

    // One more socket that sends as sender() does. Not valid if it cannot be opened.
    [[nodiscard]] FileDescriptor open_extra_sender(unsigned interface_index) const;

  private:
    [[nodiscard]] Result<void, LinkError> open_multicast(const LinkConfig& config);
    [[nodiscard]] Result<void, LinkError> bind(FileDescriptor& socket, const IpAddress& address,
                                               std::uint16_t port) const;
    [[nodiscard]] LinkError error(const std::string& text, int code) const;

    LinkId link_{};
    IpAddress local_;
    IpAddress group_;
    std::uint8_t ttl_ = 1;
    // Of extra senders. On udpu the kernel picks it, because a second socket on the link's own port
    // would take incoming datagrams away from the first.
    std::uint16_t sending_port_ = 0;
    BindOptions options_;
    int segmentation_error_ = 0;
    int coalescing_error_ = 0;
    FileDescriptor unicast_;    // udpu: everything; udp: receives what is sent to this node
    FileDescriptor multicast_;  // udp: receives what is sent to the group
    FileDescriptor sender_;     // udp: sends everything, from port - 1
};

}  // namespace totem::net
