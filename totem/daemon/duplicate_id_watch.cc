#include "totem/daemon/duplicate_id_watch.h"

#include <algorithm>
#include <utility>

namespace totem::daemon {

DuplicateIdWatch::DuplicateIdWatch(boost::asio::io_context& io, NodeId self,
                                   std::function<void(const std::string&)> refuse)
    : timer_(io), self_(self), refuse_(std::move(refuse)) {}

void DuplicateIdWatch::start(Duration probation) {
    timer_.expires_after(probation);
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error && rival_ && !admitted_) {
            refuse_("Nodeid " + std::to_string(raw(self_)) + " is in use by " +
                    rival_->to_string() +
                    " and no ring has let this node in: exiting. The nodelist in corosync.conf "
                    "must be the same on all nodes");
        }
    });
}

void DuplicateIdWatch::on_membership(const group::Notice& formed) {
    admitted_ = admitted_ ||
                std::ranges::any_of(formed.nodes, [this](NodeId node) { return node != self_; });
}

}  // namespace totem::daemon
