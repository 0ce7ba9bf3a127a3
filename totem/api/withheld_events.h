// WithheldEvents: the events of one process group that its local members get later, in order.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "totem/group/cpg_types.h"
#include "totem/group/service.h"

namespace totem::ipc {

class WithheldEvents {
  public:
    void begin(const group::GroupName& group) { group_ = group; }
    // Sends all that was withheld, and withholds no more.
    void release(group::Outbox& out) {
        for (group::ClientMessage& event : events_) {
            out.send(std::move(event));
        }
        *this = {};
    }

    // Sends an event of `group`, or keeps it. `own`: it is a message from this node.
    void pass(const group::GroupName& group, group::ClientMessage event, bool own,
              group::Outbox& out) {
        if (group_ != group) {
            out.send(std::move(event));
            return;
        }
        has_own_ = has_own_ || own;
        bytes_ += sizeof event + event.body.size();
        events_.push_back(std::move(event));
    }
    void forget(group::ConnectionId connection) {
        std::erase_if(events_, [=](const auto& event) { return event.connection == connection; });
    }

    // Both count all that was kept since begin().
    [[nodiscard]] bool has_own() const noexcept { return has_own_; }
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  private:
    std::optional<group::GroupName> group_;
    std::vector<group::ClientMessage> events_;
    std::size_t bytes_ = 0;
    bool has_own_ = false;
};

}  // namespace totem::ipc
