// Tells of what keeps frames from passing without anybody noticing: what cannot be sent, what comes
// from addresses outside the node list, an interface that takes no multicast.
//
// The link only counts them, since they may be many; here the counters are looked at now and then.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/ipc/line_limit.h"
#include "totem/net/frame_transport.h"

namespace totem::daemon {

class LinkWatch {
  public:
    using Tell = std::function<void(const std::string& text)>;

    // Both must outlive it.
    LinkWatch(boost::asio::io_context& io, const net::FrameTransport& link, Tell tell);

    void start();
    // What start() does every kEvery.
    void look(std::chrono::steady_clock::time_point now, const net::LinkStats& stats);

  private:
    static constexpr std::chrono::seconds kEvery{2};

    const net::FrameTransport& link_;
    const Tell tell_;
    boost::asio::steady_timer timer_;
    // A timer that has already expired still runs its handler after it is destroyed.
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
    std::uint64_t unlisted_ = 0;  // as LinkStats had them at the last look
    std::uint64_t errors_ = 0;
    std::uint64_t full_ = 0;
    bool offload_lost_ = false;
    bool told_offload_ = false;
    ipc::LineLimit strangers_;  // by address
    ipc::LineLimit failures_;   // by errno
    ipc::LineLimit multicast_;  // by errno
};

}  // namespace totem::daemon
