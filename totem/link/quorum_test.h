// QuorumTest: what the link layer asks the services before it leaves a node out.
#pragma once

#include <span>

#include "totem/core/types.h"
#include "totem/link/side_quorum.h"

namespace totem::link {

class QuorumTest {
  public:
    QuorumTest() = default;
    QuorumTest(const QuorumTest&) = delete;
    QuorumTest& operator=(const QuorumTest&) = delete;
    QuorumTest(QuorumTest&&) = delete;
    QuorumTest& operator=(QuorumTest&&) = delete;
    virtual ~QuorumTest() = default;

    // `nodes` ascend.
    [[nodiscard]] virtual SideQuorum quorum_of(std::span<const NodeId> /*nodes*/) const {
        return SideQuorum::kContested;
    }
};

}  // namespace totem::link
