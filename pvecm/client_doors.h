// The cluster engine of this machine, asked as totemctl does.
#pragma once

#include "pvecm/cluster.h"
#include "totemctl/engine/door.h"

namespace pvecm {

class ClientDoors final : public Cluster {
  public:
    [[nodiscard]] totem::Result<View, ClusterError> look() override;
    [[nodiscard]] std::optional<ClusterError> set_expected(std::uint32_t votes) override;
    [[nodiscard]] totem::Result<MapKeys, ClusterError> keys(const std::string& prefix) override;
    [[nodiscard]] std::optional<ClusterError> reload() override;
    [[nodiscard]] std::optional<ClusterError> kill_node(totem::NodeId node) override;
    [[nodiscard]] std::optional<ClusterError> unregister_device() override;
    [[nodiscard]] std::optional<ClusterError> stay_in_group(std::string_view group) override;
    [[nodiscard]] totem::Result<std::set<totem::NodeId>, ClusterError> nodes_in_group(
        std::string_view group) override;
    [[nodiscard]] std::string name_of(const std::string& address) override;

  private:
    std::optional<totemctl::Door> joined_;
};

}  // namespace pvecm
