// The table of IPC services that the owner of a Server gives it. The server only carries bytes;
// all that differs between services is in this table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "totem/group/service.h"
#include "totem/ipc/access.h"
#include "totem/ipc/lane.h"

namespace totem::ipc {

// Rewrites some requests of one connection on the IPC thread, before the owner gets them. It is for
// work that may block, such as reading a client's file.
class RequestFilter {
  public:
    RequestFilter() = default;
    RequestFilter(const RequestFilter&) = delete;
    RequestFilter& operator=(const RequestFilter&) = delete;
    RequestFilter(RequestFilter&&) = delete;
    RequestFilter& operator=(RequestFilter&&) = delete;
    virtual ~RequestFilter() = default;

    // Whether serve() wants this request, which has at least a header. The bytes are in the
    // client's shared memory and a read may never return (lost_memory.h): lock and own nothing.
    [[nodiscard]] virtual bool concerns(std::span<const std::byte> request) const = 0;

    struct Served {
        std::vector<std::byte> request;  // what the owner gets; empty: the original request
        std::string warning{};           // logged after the client's name; empty: none
    };
    // `request` is a private copy, `uid` the client's user.
    [[nodiscard]] virtual Served serve(std::span<const std::byte> request, std::uint32_t uid) = 0;
};

struct ServiceEntry {
    // Labels the service's requests and counters. Any number that is unique in the table.
    group::ServiceId id{};
    // What clients connect to.
    std::string name;
    Lane lane = Lane::kLocal;
    // Who may connect, until Server::set_access() changes it.
    AccessRules access{};
    // Replies may show client counters, so ServerOptions::on_counters runs before its requests.
    bool shows_counters = false;
    // Makes the filter of each new connection; empty: requests are passed on unchanged.
    std::function<std::unique_ptr<RequestFilter>()> make_filter{};
    // If set, it decides who may connect, in place of `access`. Called on the IPC thread.
    std::function<bool(std::uint32_t uid, std::uint32_t gid)> admits{};
    // Whether a request asks for events in batches (event_batch.h). As RequestFilter::concerns.
    bool (*asks_for_batches)(std::span<const std::byte> request) = nullptr;
    // Whether a request only steers the token, and so is no sign of streaming.h. Likewise.
    bool (*is_about_token)(std::span<const std::byte> request) = nullptr;
};

using ServiceTable = std::vector<ServiceEntry>;

}  // namespace totem::ipc
