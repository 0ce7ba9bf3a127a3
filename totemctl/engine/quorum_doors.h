// Quorum and votes of the cluster engine on this machine, through Debian's client libraries:
// libcmap, libquorum, libcfg and libvotequorum.
//
// Source: ipc.md 9, 10, 12; texts of failures are corosync-quorumtool's.
#pragma once

#include <corosync/quorum.h>
#include <corosync/votequorum.h>
#include <functional>

#include "totem/core/result.h"
#include "totemctl/engine/cfg.h"
#include "totemctl/engine/door.h"
#include "totemctl/engine/map.h"
#include "totemctl/engine/quorum_view.h"

namespace totemctl {

class QuorumDoors {
  public:
    // To be called first.
    [[nodiscard]] totem::Result<void, DoorError> open();

    // False: there is no quorum provider, and none of the changes below can be asked for.
    [[nodiscard]] bool votequorum() const { return votequorum_; }

    [[nodiscard]] totem::Result<View, DoorError> look();
    // Gives the present state, then every new one. Ends only with an error.
    [[nodiscard]] DoorError follow(const std::function<void(const View&)>& see);

    [[nodiscard]] totem::Result<void, DoorError> set_expected(std::uint32_t votes);
    // kNoNode: of this node.
    [[nodiscard]] totem::Result<void, DoorError> set_votes(totem::NodeId node, std::uint32_t votes);
    // Done as well when there is none.
    [[nodiscard]] totem::Result<void, DoorError> unregister_device();

  private:
    // What the engine has told of quorum last.
    struct Told {
        bool told = false;
        bool quorate = false;
        totem::RingId ring;
        std::vector<totem::NodeId> members;
    };
    static void on_quorum(quorum_handle_t door, std::uint32_t quorate, quorum_ring_id ring,
                          std::uint32_t count, const std::uint32_t* members);

    [[nodiscard]] totem::Result<void, DoorError> subscribe(unsigned flags);
    enum class Wait { kForAnswer, kForChange };
    [[nodiscard]] totem::Result<void, DoorError> wait(Wait wait);
    // All that is asked for anew after on_quorum().
    [[nodiscard]] totem::Result<View, DoorError> view();
    [[nodiscard]] totem::Result<void, DoorError> read_votes(View& view) const;
    [[nodiscard]] cs_error_t info(totem::NodeId node, votequorum_info& info) const;

    Map map_;
    Door quorum_{&::quorum_finalize, &::quorum_fd_get};
    Door votes_{&::votequorum_finalize, &::votequorum_fd_get};
    Cfg cfg_;
    bool votequorum_ = false;
    Told told_;
};

}  // namespace totemctl
