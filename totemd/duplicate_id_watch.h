// Refuses the start of a node whose id another machine has (properties.md X6).
//
// Corosync takes the joins of both for those of one node, and forms new rings for as long as both
// run. As with addresses (RFC 5227, 2.1) the newcomer gives way, but only if a third node gathers
// with it and does not let it in: the commit token goes to the address that the members' own lists
// have for the id, so that is their verdict. Nothing ends a daemon that has been let in, or
// quorate.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/core/effects.h"
#include "totem/core/trace.h"
#include "totem/core/types.h"
#include "totem/net/address.h"

namespace totem::daemon {

class DuplicateIdWatch {
  public:
    // `refuse` is called from the loop, once at most, with a line for the log.
    DuplicateIdWatch(boost::asio::io_context& io, NodeId self,
                     std::function<void(const std::string&)> refuse);

    // Before the first join. `probation`: the time to be let in, once both others have been heard.
    void start(Duration probation);
    // A frame from `source` has this node's id.
    void on_claim(const net::IpAddress& source);
    // Needs those of TraceKind::kJoinReceived and kCommitReceived.
    void on_trace(const Trace& trace);
    void on_quorum() noexcept { established_ = true; }

    // Whether to drop this datagram instead of sending it. Until it is let in, this node is a ring
    // of one. If a representative has the same node id, the others' next ring gets the same ring
    // id, and a corosync that takes our messages for that ring's dies of an assertion. Nobody needs
    // them, so they are dropped while a rival is known, and for one probation after the start, when
    // it may be unknown. No longer than that: they are how a ring that is never idle gets merged.
    //
    // A corosync also dies if our commit token reaches it before it has made its own. So with a
    // rival, only the repeats of a commit token go out. A rightful owner needs those to be
    // admitted.
    [[nodiscard]] bool withholds(const Datagram& datagram);

  private:
    void begin_probation();

    boost::asio::steady_timer timer_;
    NodeId self_;
    std::function<void(const std::string&)> refuse_;
    std::optional<net::IpAddress> rival_;
    std::optional<Duration> probation_;                                    // until it begins
    std::optional<std::chrono::steady_clock::time_point> withhold_until_;  // set by start()
    bool gathering_ = false;  // a join was sent, and no commit token since
    bool third_heard_ = false;
    bool established_ = false;
};

}  // namespace totem::daemon
