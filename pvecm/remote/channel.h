// Channel: messages in both directions over a byte stream, such as an ssh session.
//
// A frame is the line "pvecm-remote VERSION LENGTH" and LENGTH bytes of an encoded Message. The
// receiver skips other lines before a frame, because login scripts may print some.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "pvecm/remote/message.h"
#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace pvecm {

// Raise it when a frame or an existing request changes its meaning. New fields and new requests
// need no new version.
inline constexpr unsigned kRemoteVersion = 1;
inline constexpr std::size_t kFrameBytesMax = std::size_t{4} << 20U;

class Channel {
  public:
    Channel(totem::net::FileDescriptor in, totem::net::FileDescriptor out)
        : in_(std::move(in)), out_(std::move(out)) {}

    [[nodiscard]] totem::Result<void> send(const Message& message);
    [[nodiscard]] totem::Result<Message> receive(std::chrono::milliseconds timeout);

    // Whether receive() has seen the end of the stream.
    [[nodiscard]] bool ended() const { return ended_; }
    // The other side sees the end of the stream.
    void close();

  private:
    // None until a whole frame is buffered.
    totem::Result<std::optional<Message>> take_frame();

    totem::net::FileDescriptor in_;
    totem::net::FileDescriptor out_;
    std::string buffer_;
    std::size_t skipped_ = 0;  // bytes that belonged to no frame
    bool ended_ = false;
};

}  // namespace pvecm
