#include "totemd/report/network_status.h"

#include <cstring>

#include "totemd/report/knet_statistics.h"

namespace totem::daemon {

std::optional<group::NodeAddress> NetworkStatus::learnt_address(NodeId node, LinkId link) const {
    const net::UdpLink* network = networks_->find(link);
    const auto learnt = network == nullptr ? std::nullopt : network->address_of(node);
    if (!learnt) {
        return std::nullopt;
    }
    group::NodeAddress address;
    address.link = link;
    address.ipv6 = learnt->family == net::IpAddress::Family::kV6;
    address.text = learnt->without_scope().to_string();
    std::memcpy(address.bytes.data(), learnt->bytes.data(), address.bytes.size());
    return address;
}

std::optional<ipc::KnetNodeStatus> NetworkStatus::knet_status(NodeId node) const {
    const knet::Port& port = *knet_->port();
    ipc::KnetNodeStatus status;
    for (const KnetLinkState& state : knet_links(port, node)) {
        // The loopback has the address of the first link, whatever number that has.
        const LinkId link = state.link.id;
        const bool own = node == port.config().self;
        const net::UdpLink* network = networks_->find(own ? port.config().links.front().id : link);
        const auto text = [network](NodeId of) {
            const auto address = network->address_of(of);
            return address ? net::text_with_zone(*address) : "none";
        };
        status.reachable = status.reachable || state.connected;
        status.links.push_back(
            {link, true, state.connected, state.payload, text(port.config().self), text(node)});
    }
    if (status.links.empty()) {
        return std::nullopt;
    }
    return status;
}

}  // namespace totem::daemon
