#include "totemd/report/link_watch.h"

#include <string_view>
#include <system_error>
#include <utility>

#include "totem/core/text.h"

namespace totem::daemon {

LinkWatch::LinkWatch(boost::asio::io_context& io, const net::FrameTransport& link, Tell tell)
    : link_(link), tell_(std::move(tell)), timer_(io) {}

void LinkWatch::start() {
    timer_.expires_after(kEvery);
    timer_.async_wait(
        [this, alive = std::weak_ptr(alive_)](const boost::system::error_code& error) {
            if (!error && !alive.expired()) {
                look(std::chrono::steady_clock::now(), link_.stats());
                start();
            }
        });
}

void LinkWatch::look(std::chrono::steady_clock::time_point now, const net::LinkStats& stats) {
    const auto tell = [&](ipc::LineLimit& limit, std::uint64_t who, const std::string& what) {
        if (const std::string line = limit.line(now, who, what); !line.empty()) {
            tell_(line);
        }
    };
    if (std::exchange(unlisted_, stats.unlisted_source) != stats.unlisted_source) {
        const std::string source = net::text_with_zone(stats.last_unlisted);
        tell(strangers_, std::hash<std::string_view>{}(source),
             totem::text("Frames from {} are dropped: the nodelist has no such address", source));
    }
    if (std::exchange(errors_, stats.send_errors) != stats.send_errors) {
        const int code = stats.last_send_error;
        tell(failures_, static_cast<std::uint64_t>(code),
             totem::text("Frames cannot be sent: {} ({} so far)",
                         std::generic_category().message(code), stats.send_errors));
    }
    if (std::exchange(full_, stats.send_full) != stats.send_full) {
        constexpr std::uint64_t kNoErrno = 0;
        tell(failures_, kNoErrno,
             totem::text("Frames are lost before they leave: the socket or the interface has no "
                         "room ({} so far)",
                         stats.send_full));
    }
    if (stats.offload_refused != 0 && !std::exchange(told_offload_, true)) {
        tell_(
            totem::text("UDP offload is refused: {}. Frames pass the kernel one by one, which only "
                        "costs processor time. A netmtu or knet_mtu above the path's MTU is one "
                        "cause",
                        std::generic_category().message(stats.last_offload_error)));
    }
    if (!std::exchange(offload_lost_, stats.offload_lost) && stats.offload_lost) {
        tell_(
            "UDP offload is turned off: frames were lost with it, and arrived without it. The "
            "kernel or the network card is at fault. Set 'udp_offload: no' in section totem");
    }
    if (const int code = stats.multicast_error; code != 0) {
        tell(multicast_, static_cast<std::uint64_t>(code),
             totem::text("Multicast cannot be set up on the network interface: {} ({})",
                         std::generic_category().message(code), code));
    }
}

}  // namespace totem::daemon
