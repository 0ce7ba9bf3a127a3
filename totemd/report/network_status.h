// NetworkStatus: gives the cfg IPC service the state of the link layer and the learnt addresses.
#pragma once

#include <optional>
#include <vector>

#include "totem/api/cfg_door.h"
#include "totem/group/stack.h"
#include "totem/net/networks.h"

namespace totem::daemon {

class NetworkStatus final : public ipc::NetworkSource {
  public:
    // Both must outlive it.
    NetworkStatus(const group::Stack& stack, const net::Networks& networks)
        : stack_(&stack), networks_(&networks) {}

    [[nodiscard]] std::vector<link::PathStatus> paths() const override { return stack_->paths(); }
    [[nodiscard]] std::optional<group::NodeAddress> learnt_address(NodeId node,
                                                                   LinkId link) const override;

  private:
    const group::Stack* stack_;
    const net::Networks* networks_;
};

}  // namespace totem::daemon
