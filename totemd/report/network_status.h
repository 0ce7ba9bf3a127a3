// NetworkStatus: gives the cfg IPC service the state of the links and the learnt addresses.
#pragma once

#include <optional>
#include <vector>

#include "totem/api/cfg_door.h"
#include "totem/group/stack.h"
#include "totem/net/knet_transport.h"
#include "totem/net/networks.h"

namespace totem::daemon {

class NetworkStatus final : public ipc::NetworkSource {
  public:
    // All must outlive it.
    NetworkStatus(const group::Stack& stack, const net::Networks& networks,
                  const net::KnetTransport& knet)
        : stack_(&stack), networks_(&networks), knet_(&knet) {}

    [[nodiscard]] std::vector<link::PathStatus> paths() const override { return stack_->paths(); }
    [[nodiscard]] std::optional<group::NodeAddress> learnt_address(NodeId node,
                                                                   LinkId link) const override;
    [[nodiscard]] bool uses_knet() const override { return knet_->port() != nullptr; }
    [[nodiscard]] std::optional<ipc::KnetNodeStatus> knet_status(NodeId node) const override;

  private:
    const group::Stack* stack_;
    const net::Networks* networks_;
    const net::KnetTransport* knet_;
};

}  // namespace totem::daemon
