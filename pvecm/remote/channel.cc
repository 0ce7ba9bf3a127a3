#include "pvecm/remote/channel.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

constexpr std::string_view kFrameTag = "pvecm-remote ";
constexpr std::size_t kSkippedBytesMax = std::size_t{64} << 10U;
constexpr const char* kMalformedFrame = "the other side does not speak pvecm's protocol";
constexpr const char* kConnectionClosed = "the connection was closed";

}  // namespace

totem::Result<void> Channel::send(const Message& message) {
    const std::string body = message.encode();
    if (body.size() > kFrameBytesMax) {
        return std::unexpected{totem::text("the message is larger than {} bytes", kFrameBytesMax)};
    }
    const std::string frame =
        totem::text("{}{} {}\n{}", kFrameTag, kRemoteVersion, body.size(), body);
    for (std::string_view rest = frame; !rest.empty();) {
        ssize_t sent = ::send(out_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno == ENOTSOCK) {
            sent = ::write(out_.get(), rest.data(), rest.size());
        }
        if (sent < 0 && errno != EINTR) {
            return std::unexpected{kConnectionClosed};
        }
        rest.remove_prefix(sent < 0 ? 0 : static_cast<std::size_t>(sent));
    }
    return {};
}

totem::Result<std::optional<Message>> Channel::take_frame() {
    const std::size_t start = buffer_.find(kFrameTag);
    const std::size_t end = buffer_.find('\n', start);
    if (end == std::string::npos) {
        if (buffer_.size() + skipped_ > kSkippedBytesMax) {
            return std::unexpected<std::string>{kMalformedFrame};
        }
        return std::optional<Message>{};
    }
    const std::size_t first = start + kFrameTag.size();
    const std::string_view head = std::string_view{buffer_}.substr(first, end - first);
    const std::size_t blank = head.find(' ');
    const auto version = totem::parse_number<std::uint64_t>(head.substr(0, blank));
    if (version && *version != kRemoteVersion) {
        return std::unexpected{
            totem::text("incompatible versions of pvecm: the other machine uses format {} and this "
                        "one {}. Install the same release on both",
                        *version, kRemoteVersion)};
    }
    const auto length = totem::parse_number<std::uint64_t>(head.substr(blank + 1));
    if (!version || blank == std::string_view::npos || !length || *length > kFrameBytesMax) {
        return std::unexpected<std::string>{kMalformedFrame};
    }
    if (buffer_.size() - end - 1 < *length) {
        return std::optional<Message>{};
    }
    auto message = Message::decode(std::string_view{buffer_}.substr(end + 1, *length));
    if (!message) {
        return std::unexpected<std::string>{kMalformedFrame};
    }
    skipped_ += start;
    buffer_.erase(0, end + 1 + *length);
    return message;
}

totem::Result<Message> Channel::receive(std::chrono::milliseconds timeout) {
    using std::chrono::milliseconds;
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    for (;;) {
        auto frame = take_frame();
        if (!frame) {
            return std::unexpected{frame.error()};
        }
        if (*frame) {
            return std::move(**frame);
        }
        const auto left =
            std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
        pollfd readable{in_.get(), POLLIN, 0};
        const auto wait = std::clamp(left, milliseconds{0}, milliseconds{60'000});
        const int ready = ::poll(&readable, 1, static_cast<int>(wait.count()));
        if (ready <= 0 && left.count() <= 0) {
            return std::unexpected{totem::text("no reply within {} s", timeout.count() / 1000)};
        }
        if (ready <= 0) {
            continue;
        }
        std::array<char, 16384> chunk{};
        const ssize_t got = ::read(in_.get(), chunk.data(), chunk.size());
        if (got == 0 || (got < 0 && errno != EINTR && errno != EAGAIN)) {
            ended_ = true;
            return std::unexpected<std::string>{kConnectionClosed};
        }
        buffer_.append(chunk.data(), got < 0 ? 0 : static_cast<std::size_t>(got));
    }
}

void Channel::close() {
    in_ = {};
    out_ = {};
}

}  // namespace pvecm
