// OtherReleases: notices a member whose release is too new or too old to write with, and ends the
// epoch.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "cfs/core/replica/exchange.h"

namespace cfs::replication {

class OtherReleases {
  public:
    OtherReleases(Context& context, Group& group, Exchange& exchange,
                  std::function<void()> end_epoch)
        : context_(&context),
          group_(&group),
          exchange_(&exchange),
          end_epoch_(std::move(end_epoch)) {}

    void unreadable(NodeId sender, DecodeError error);
    void met_format(NodeId node, Format announced);
    void met_newer_format(NodeId node, std::string detail);

  private:
    Context* context_;
    Group* group_;
    Exchange* exchange_;
    std::function<void()> end_epoch_;
};

}  // namespace cfs::replication
