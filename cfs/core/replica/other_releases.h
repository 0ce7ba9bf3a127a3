// OtherReleases: notices a member whose release is too new or too old to write with, and has its
// owner end the epoch.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cfs/core/replica/exchange.h"

namespace cfs::replication {

template <typename Owner>
class OtherReleases {
  public:
    OtherReleases(Owner& owner, Context& context, Group& group, Exchange& exchange)
        : owner_(&owner), context_(&context), group_(&group), exchange_(&exchange) {}

    // A member that has used this format in this view uses no other. That would be damage.
    void unreadable(NodeId sender, DecodeError error) {
        const bool first = !group_->is_understood(sender);
        const bool older = std::ranges::contains(group_->older(), sender);
        if (first && error == DecodeError::kNewerFormat) {
            met_newer_format(sender, "a message");
        } else if ((first || older) && error == DecodeError::kUnknownFormat) {
            met_format(sender, Format{});
        } else {
            context_->malformed(sender, to_string(error));
        }
    }

    void met_newer_format(NodeId node, std::string detail) {
        group_->met_newer_format();
        owner_->end_epoch();
        context_->notify(Notice::Kind::kNewerFormat, node, 0, std::move(detail));
    }

    void met_wrapped_hello(NodeId node) {
        exchange_->formats().wraps_hello(node);
        met_format(node, Format{});
    }

    // An older member stays one until its process leaves the group.
    void met_format(NodeId node, Format announced) {
        exchange_->formats().receive(node, announced);
        std::vector<NodeId> older = exchange_->formats().older();
        if (older.size() > group_->older().size()) {
            owner_->end_epoch();
            exchange_->repeat_hello();
            context_->notify(Notice::Kind::kOlderRelease, node);
        }
        group_->set_older(std::move(older));
    }

  private:
    Owner* owner_;
    Context* context_;
    Group* group_;
    Exchange* exchange_;
};

}  // namespace cfs::replication
