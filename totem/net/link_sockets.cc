#include "totem/net/link_sockets.h"

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "totem/core/text.h"
#include "totem/net/interface_watch.h"

namespace totem::net {

namespace {

constexpr IpAddress kBroadcast{IpAddress::Family::kV4, {255, 255, 255, 255}, 0};
constexpr IpAddress kAnyV6{IpAddress::Family::kV6, {}, 0};

}  // namespace

Result<LinkSockets, LinkError> LinkSockets::open(const LinkConfig& config) {
    if (config.local.is_unspecified() || config.port < 2) {
        return std::unexpected{LinkError{"link without a local address or port", EINVAL}};
    }
    LinkSockets sockets;
    sockets.link_ = config.link;
    IpAddress& local = sockets.local_;
    local = config.local.needs_scope() ? config.local : config.local.without_scope();
    if (local.needs_scope() && local.scope == 0) {
        local.scope = interface_of(local).value_or(InterfaceState{}).index;
        if (local.scope == 0) {
            const std::string text = local.to_string();
            return std::unexpected{sockets.error("no interface has the link-local address " + text +
                                                     "; name one, as in " + text + "%eth0",
                                                 EADDRNOTAVAIL)};
        }
    }
    const bool udp = config.transport == Transport::kUdp;
    sockets.options_.reuse_address = udp;
    sockets.options_.dscp = config.dscp;
    auto opened = sockets.bind(sockets.unicast_, local, config.port);
    if (opened && udp) {
        opened = sockets.open_multicast(config);
    }
    if (!opened) {
        return std::unexpected{opened.error()};
    }
    sockets.segmentation_error_ = net::segmentation_error(sockets.sender());
    if (config.offload) {
        sockets.coalescing_error_ =
            receive_coalesced(udp ? sockets.multicast() : sockets.unicast());
    }
    return sockets;
}

Result<void, LinkError> LinkSockets::open_multicast(const LinkConfig& config) {
    // The interface is always that of the local address, whatever scope the group names.
    group_ = config.broadcast ? kBroadcast : config.group.without_scope();
    if (group_.family != local_.family || (!config.broadcast && !group_.is_multicast())) {
        return std::unexpected{error(
            group_.to_string() + " is no multicast address for " + text_with_zone(local_), EINVAL)};
    }
    ttl_ = config.ttl;
    options_.broadcast = config.broadcast;
    sending_port_ = static_cast<std::uint16_t>(config.port - 1);
    // A socket that is bound to a group of link-local scope is tied to one interface for good.
    if (auto bound = bind(multicast_, group_.needs_scope() ? kAnyV6 : group_, config.port);
        !bound) {
        return bound;
    }
    // Keeps frames of other links out until the interface is known. The interface watch repeats
    // this call, and reports its failure.
    static_cast<void>(receive_only_on(multicast_.get(), group_, 0));
    return bind(sender_, local_, sending_port_);
}

Result<void, LinkError> LinkSockets::bind(FileDescriptor& socket, const IpAddress& address,
                                          std::uint16_t port) const {
    Result<FileDescriptor, SocketError> opened = open_socket(address, port, options_);
    if (opened) {
        socket = std::move(*opened);
        return {};
    }
    const SocketError& failed = opened.error();
    return std::unexpected{
        error(totem::text("cannot open UDP socket {} port {}: {}: {}", text_with_zone(address),
                          port, failed.call, std::generic_category().message(failed.code)),
              failed.code)};
}

LinkError LinkSockets::error(const std::string& text, int code) const {
    return {totem::text("link {}: {}", static_cast<unsigned>(link_), text), code};
}

std::optional<MulticastSockets> LinkSockets::multicast_sockets() const {
    if (group_.is_unspecified()) {
        return std::nullopt;
    }
    return MulticastSockets{sender_.get(), multicast_.get(), group_, ttl_};
}

FileDescriptor LinkSockets::open_extra_sender(unsigned interface_index) const {
    BindOptions options = options_;
    options.send_only = true;
    Result<FileDescriptor, SocketError> opened = open_socket(local_, sending_port_, options);
    if (!opened || (group_.is_multicast() &&
                    set_multicast_out(opened->get(), {local_, interface_index, ttl_}) != 0)) {
        return {};
    }
    return std::move(*opened);
}

}  // namespace totem::net
