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

}  // namespace totem::daemon
