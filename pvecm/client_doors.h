// The cluster engine of this machine, asked as totemctl does.
#pragma once

#include "pvecm/cluster.h"
#include "totemctl/engine/door.h"

namespace pvecm {

class ClientDoors final : public Cluster {
  public:
    [[nodiscard]] totem::Result<View, ClusterError> look() override;
    [[nodiscard]] totem::Result<void, ClusterError> set_expected(std::uint32_t votes) override;
    [[nodiscard]] totem::Result<MapKeys, ClusterError> keys(const std::string& prefix) override;
    [[nodiscard]] totem::Result<void, ClusterError> reload() override;
    [[nodiscard]] totem::Result<void, ClusterError> kill_node(totem::NodeId node) override;
    [[nodiscard]] totem::Result<void, ClusterError> unregister_device() override;
    [[nodiscard]] totem::Result<void, ClusterError> stay_in_group(std::string_view group) override;
    [[nodiscard]] totem::Result<std::set<totem::NodeId>, ClusterError> nodes_in_group(
        std::string_view group) override;
    [[nodiscard]] std::string name_of(const std::string& address) override;

  private:
    std::optional<totemctl::Door> joined_;
};

}  // namespace pvecm
