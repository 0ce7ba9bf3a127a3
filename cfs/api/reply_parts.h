// ReplyParts: the replies that clients are fetching in parts, at most one for each connection.
//
// A client that never fetches the rest would keep its reply in memory until it disconnects. So all
// of them share a budget, and the reply that has waited longest gives way to a new one.
//
// Source: docs/reference/pve2.md, "Replies in parts".
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "cfs/api/request_handler.h"
#include "totem/ipc/server.h"

namespace cfs::api {

// In a request's id: the client accepts parts.
inline constexpr std::int32_t kAcceptsParts = 1 << 30;
// The request for a further part, which exists only together with kAcceptsParts.
inline constexpr std::int32_t kNextPart = 1 << 16;

struct ReplyPart {
    Reply reply;
    std::uint32_t index = 0;
    bool last = true;
};

class ReplyParts {
  public:
    using ConnectionId = totem::group::ConnectionId;

    // Only a single reply may be larger.
    static constexpr std::size_t kBytesMax = std::size_t{64} << 20U;

    // The first part of `reply`. The connection's earlier reply must have been discarded.
    [[nodiscard]] ReplyPart first(ConnectionId connection, Reply reply, std::size_t part_bytes);
    // Answers kNextPart. Unless `payload` is the next index, that is EINVAL, and the rest is gone.
    [[nodiscard]] ReplyPart next(ConnectionId connection, std::string_view payload);
    void discard(ConnectionId connection);

    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  private:
    struct Unfinished {
        ConnectionId connection{};
        std::string data;
        std::size_t part_bytes = 0;
        std::uint32_t next_index = 1;
    };

    std::list<Unfinished> unfinished_;  // the one whose last part was sent longest ago comes first
    std::size_t bytes_ = 0;             // of their data
};

}  // namespace cfs::api
