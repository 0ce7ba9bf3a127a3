// broken_offload: preloaded, it accepts buffers with UDP_SEGMENT and loses them. With
// $BROKEN_OFFLOAD=equal it loses only those whose segments all have the same size.
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <netinet/udp.h>
#include <span>
#include <string_view>
#include <sys/socket.h>

namespace {

bool is_lost(const msghdr& message) {
    const cmsghdr* control = CMSG_FIRSTHDR(&message);
    if (control == nullptr || control->cmsg_type != UDP_SEGMENT) {
        return false;
    }
    std::uint16_t segment = 0;
    std::memcpy(&segment, CMSG_DATA(control), sizeof segment);
    std::size_t bytes = 0;
    for (const iovec& part : std::span(message.msg_iov, message.msg_iovlen)) {
        bytes += part.iov_len;
    }
    const char* mode = std::getenv("BROKEN_OFFLOAD");  // NOLINT(concurrency-mt-unsafe): never set
    return mode == nullptr || std::string_view(mode) != "equal" || bytes % segment == 0;
}

}  // namespace

extern "C" int sendmmsg(int fd, mmsghdr* vmessages, unsigned vlen, int flags) {
    int sent = 0;
    for (const mmsghdr& message : std::span(vmessages, vlen)) {
        if (!is_lost(message.msg_hdr) && ::sendmsg(fd, &message.msg_hdr, flags) < 0) {
            return sent == 0 ? -1 : sent;
        }
        ++sent;
    }
    return sent;
}
