// The cluster engine of this machine, asked as totemctl does.
#pragma once

#include "pvecm/cluster.h"

namespace pvecm {

class ClientDoors final : public Cluster {
  public:
    [[nodiscard]] totem::Result<View, ClusterError> look() override;
    [[nodiscard]] std::optional<ClusterError> set_expected(std::uint32_t votes) override;
    [[nodiscard]] totem::Result<MapKeys, ClusterError> keys(const std::string& prefix) override;
    [[nodiscard]] std::optional<ClusterError> reload() override;
    [[nodiscard]] std::optional<ClusterError> kill_node(totem::NodeId node) override;
    [[nodiscard]] std::string name_of(const std::string& address) override;
};

}  // namespace pvecm
