#include "totem/group/packed_headers.h"

#include <algorithm>

#include "totem/group/cpg_service.h"
#include "totem/group/messages.h"

namespace totem::group {

namespace {

// `part` is the beginning of a message.
std::size_t header_bytes_of(Bytes part) {
    const auto prefix = decode_group_prefix(part);
    if (!prefix || prefix->group != Group::kServices) {
        return 0;
    }
    const auto header = decode_service_header(part.subspan(prefix->bytes));
    if (!header || header->service != static_cast<std::uint16_t>(ServiceId::kCpg)) {
        return 0;
    }
    return std::min(part.size(), prefix->bytes + cpg_bytes_before_payload(header->function));
}

}  // namespace

link::HeaderBytes packed_headers(Bytes frame) {
    const auto head = decode_packed_head(frame);
    if (!head) {
        return {};
    }
    const auto first = [](std::size_t count) { return ~(~link::HeaderBytes() << count); };
    std::size_t at = kPackedHeadBytes + kPackedLengthBytes * head->count;
    link::HeaderBytes headers = first(at);
    for (std::size_t i = 0; i < head->count; ++i) {
        const Bytes part = frame.subspan(at, packed_length(frame, i));
        if (i != 0 || head->continuation == 0) {
            headers |= first(header_bytes_of(part)) << at;
        }
        at += part.size();
    }
    return headers;
}

}  // namespace totem::group
