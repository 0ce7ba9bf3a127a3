// Refuses the start of a node whose id another machine has (properties.md X6).
//
// Corosync takes the joins of both for those of one node, and forms new rings for as long as both
// run. As with addresses (RFC 5227, 2.1) the newcomer gives way, but only if nobody lets it in: the
// commit token goes to the address that the members' own lists have for the id, so that is their
// verdict. Once the start is over nothing that is heard ends the daemon.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/core/types.h"
#include "totem/group/service.h"
#include "totem/net/address.h"

namespace totem::daemon {

class DuplicateIdWatch {
  public:
    // `refuse` is called from the loop, once at most, with a line for the log.
    DuplicateIdWatch(boost::asio::io_context& io, NodeId self,
                     std::function<void(const std::string&)> refuse);

    // With the first join; `probation` is the longest that members take to let a node in.
    void start(Duration probation);
    // A frame from `source` has this node's id.
    void on_claim(const net::IpAddress& source) { rival_ = source; }
    // Of Notice::Kind::kMembershipFormed.
    void on_membership(const group::Notice& formed);

  private:
    boost::asio::steady_timer timer_;
    NodeId self_;
    std::function<void(const std::string&)> refuse_;
    std::optional<net::IpAddress> rival_;
    bool admitted_ = false;
};

}  // namespace totem::daemon
