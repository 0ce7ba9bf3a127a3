// Service: the pve2 service on libqb. It admits clients and answers their requests in turn.
//
// libqb runs in the server's own thread; everything here is called in one other thread. Each client
// has its own queue, so one that sends without pause delays the others by one request at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cfs/api/reply_parts.h"
#include "cfs/api/request_handler.h"
#include "totem/core/frame.h"
#include "totem/core/result.h"
#include "totem/ipc/server.h"

namespace cfs::api {

struct ServiceOptions {
    std::string name_suffix;
    std::optional<std::uint32_t> reader_gid;  // of www-data; absent: only root may connect
    std::function<void()> on_thread_start = [] {};
    std::function<void(std::int32_t)> on_unknown_call = [](std::int32_t /*id*/) {};
    // Called in either thread.
    std::function<void(totem::ipc::LogLevel, const std::string&)> log;
};

class Service {
  public:
    // A client that is further ahead of its replies is disconnected.
    static constexpr std::size_t kPendingRequestsMax = 1024;
    static constexpr std::size_t kPendingBytesMax = std::size_t{4} << 20U;

    // `backend` outlives it.
    Service(const ServiceOptions& options, Backend& backend);

    // Once.
    [[nodiscard]] totem::Result<void> listen();
    // Answers at most one request of each client.
    void serve();

    // Call these around a sleep on fd(). False: there is work, so do not sleep.
    [[nodiscard]] bool before_sleep();
    void after_sleep() { server_.disarm(); }
    [[nodiscard]] int fd() const { return server_.wake_fd(); }

  private:
    struct Client {
        Caller caller;
        std::size_t reply_bytes_max = 0;
        std::deque<std::string> pending{};
        std::size_t pending_bytes = 0;
    };

    void receive(const totem::ipc::Incoming& incoming);
    void answer(totem::group::ConnectionId connection, const Client& client,
                std::string_view request);
    [[nodiscard]] Reply handle(const Client& client, std::int32_t id, std::string_view payload);
    void send(totem::group::ConnectionId connection, std::int32_t id, const Reply& reply,
              std::span<const std::int32_t> part_header = {});

    RequestHandler handler_;
    ReplyParts parts_;
    std::function<void(std::int32_t)> on_unknown_call_;
    totem::FramePool pool_;  // outlives the server, which holds frames
    totem::ipc::Server server_;
    std::map<totem::group::ConnectionId, Client> clients_;
};

}  // namespace cfs::api
