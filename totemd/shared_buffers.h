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

namespace totem::daemon {

class SharedBuffers final : public ipc::RequestFilter {
  public:
    static constexpr std::size_t kMost = 64;  // of one client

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

    class File {
      public:
        explicit File(int fd) noexcept : fd_(fd) {}
        File(File&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
        File(const File&) = delete;
        File& operator=(const File&) = delete;
        File& operator=(File&&) = delete;
        ~File();
        [[nodiscard]] int fd() const noexcept { return fd_; }

      private:
        int fd_;
    };

    [[nodiscard]] ipc::CsError allocate(std::span<const std::byte> request, std::uint32_t uid);
    [[nodiscard]] std::vector<std::byte> message_in(std::uint64_t number) const;

    std::map<std::uint64_t, File> files_;
    std::uint64_t last_ = 0;
};

}  // namespace totem::daemon
