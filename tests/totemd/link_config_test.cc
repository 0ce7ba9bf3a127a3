// The links that a resolved configuration gives.
#include "totemd/link_config.h"

#include <gtest/gtest.h>

namespace totem::daemon {
namespace {

TEST(LinkConfig, AddressThatTheNodelistLacksIsLeftToBeLearnt) {
    config::ResolvedConfig resolved;
    resolved.transport = config::Transport::kUdp;
    resolved.links.resize(2);
    config::ResolvedNode& peer = resolved.nodes.emplace_back();
    peer.id = NodeId{2};
    peer.addresses = {config::IpAddress::v4(0x0A000002), config::IpAddress{}};
    const std::vector<net::LinkConfig> links = link_configs(resolved);
    EXPECT_EQ(links.at(0).peers.at(0).address.to_string(), "10.0.0.2");
    EXPECT_TRUE(links.at(1).peers.at(0).address.is_unspecified());
}

}  // namespace
}  // namespace totem::daemon
