// Buffers of libcpg's zero-copy sends (ipc.md 7): files that a client shares with the daemon.
//
// The client names one once, and from then on has its number sent from. The daemon reads a message
// out of the file instead of mapping it, since the client could cut the mapping short; what is said
// there of sizes and addresses is not believed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "totem/api/layout.h"
#include "totem/ipc/service_table.h"
#include "totem/net/file_descriptor.h"

namespace totem::daemon {

class SharedBuffers final : public ipc::RequestFilter {
  public:
    // The total size of one client's buffers.
    static constexpr std::size_t kBytesMax = std::size_t{256} * 1024 * 1024;
    // A smaller buffer counts as this large, because each one takes a file descriptor.
    static constexpr std::size_t kCountedBytesMin = std::size_t{64} * 1024;

    // Whether a request to the door of cpg, of a header's length at least, is about a buffer.
    [[nodiscard]] bool concerns(std::span<const std::byte> request) const override;
    // Does what a client of user `uid` asks for, and gives what the door is told in place of the
    // request; empty: it is about no buffer. The bytes are a header {id@0:4, size@8:4, error@16:4}
    // that says what came of it; that of a message goes on as a multicast does, {guarantee@24:4,
    // msglen@32:4, message[]@40}.
    [[nodiscard]] Served serve(std::span<const std::byte> request, std::uint32_t uid) override;

  private:
    static constexpr std::size_t kAllocateBytes = 152;
    static constexpr std::size_t kFreeBytes = 32;
    static constexpr std::size_t kSendBytes = 24;

    struct Buffer {
        net::FileDescriptor file;
        std::size_t counted_bytes = 0;
    };

    [[nodiscard]] Served allocate(std::span<const std::byte> request, std::uint32_t uid);
    [[nodiscard]] ipc::CsError release(std::uint64_t number);
    [[nodiscard]] std::vector<std::byte> message_in(std::uint64_t number) const;

    std::map<std::uint64_t, Buffer> buffers_;
    std::size_t counted_bytes_ = 0;  // of all buffers_
    std::uint64_t last_ = 0;
};

}  // namespace totem::daemon
