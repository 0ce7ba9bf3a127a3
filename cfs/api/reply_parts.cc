#include "cfs/api/reply_parts.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace cfs::api {

ReplyPart ReplyParts::first(ConnectionId connection, Reply reply, std::size_t part_bytes) {
    if (reply.data.size() <= part_bytes) {
        return {std::move(reply)};
    }
    while (!unfinished_.empty() && bytes_ + reply.data.size() > kBytesMax) {
        discard(unfinished_.front().connection);
    }
    ReplyPart part{{0, reply.data.substr(0, part_bytes)}, 0, false};
    bytes_ += reply.data.size();
    unfinished_.push_back({connection, std::move(reply.data), part_bytes});
    return part;
}

ReplyPart ReplyParts::next(ConnectionId connection, std::string_view payload) {
    const auto found = std::ranges::find(unfinished_, connection, &Unfinished::connection);
    std::uint32_t index = 0;
    if (payload.size() == sizeof index) {
        std::memcpy(&index, payload.data(), sizeof index);
    }
    if (found == unfinished_.end() || index != found->next_index) {
        discard(connection);
        return {{EINVAL}};
    }
    const std::size_t offset = index * found->part_bytes;
    const bool last = found->data.size() - offset <= found->part_bytes;
    ReplyPart part{{0, found->data.substr(offset, found->part_bytes)}, index, last};
    ++found->next_index;
    unfinished_.splice(unfinished_.end(), unfinished_, found);
    if (last) {
        discard(connection);
    }
    return part;
}

void ReplyParts::discard(ConnectionId connection) {
    const auto found = std::ranges::find(unfinished_, connection, &Unfinished::connection);
    if (found != unfinished_.end()) {
        bytes_ -= found->data.size();
        unfinished_.erase(found);
    }
}

}  // namespace cfs::api
