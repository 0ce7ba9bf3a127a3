#include "totemd/report/network_status.h"

#include <cstring>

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
    const net::KnetSample* hosts = knet_->sampler().current();
    if (hosts == nullptr || !hosts->contains(node)) {
        return std::nullopt;
    }
    const net::KnetHostStatus& host = hosts->at(node);
    ipc::KnetNodeStatus status{host.reachable, {}};
    for (const net::KnetLinkStatus& link : host.links) {
        status.links.push_back(
            {link.link, link.enabled, link.connected, link.mtu, link.source, link.destination});
    }
    return status;
}

}  // namespace totem::daemon
