// Buffers for zero-copy sends, made as libcpg makes them, and what a client could do to them.
#include "totemd/shared_buffers.h"

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <sys/resource.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "tests/totem/ipc/watched_daemon.h"
#include "totem/group/struct_io.h"
#include "totemd/ipc_services.h"

namespace {

using totem::daemon::SharedBuffers;
using totem::group::StructReader;
using totem::group::StructWriter;

constexpr std::size_t kMessageOffset = 56;

std::vector<std::byte> request(std::uint32_t id, std::size_t size) {
    std::vector<std::byte> bytes(size);
    StructWriter(bytes).u32(0, id);
    StructWriter(bytes).u32(8, static_cast<std::uint32_t>(size));
    return bytes;
}
std::vector<std::byte> allocation(const std::string& path) {
    auto bytes = request(9, 152);
    StructWriter(bytes).bytes(24, totem::group::as_byte_span(path));
    return bytes;
}
std::vector<std::byte> release(std::uint64_t number) {
    auto bytes = request(10, 32);
    StructWriter(bytes).u64(24, number);
    return bytes;
}
std::vector<std::byte> sending(std::uint64_t number) {
    auto bytes = request(11, 24);
    StructWriter(bytes).u64(16, number);
    return bytes;
}

class BufferFile {
  protected:
    // A file with room for `size` bytes of message, still open here when its name is gone.
    std::string make(std::size_t size) {
        std::string path = "/dev/shm/corosync_zerocopy-XXXXXX";
        fd_ = ::mkstemp(path.data());
        EXPECT_EQ(::ftruncate(fd_, static_cast<off_t>(kMessageOffset + size)), 0);
        return path;
    }
    void write(std::uint32_t size, const std::string& text) const {
        EXPECT_EQ(::pwrite(fd_, &size, sizeof size, 48), 4);
        EXPECT_EQ(::pwrite(fd_, text.data(), text.size(), kMessageOffset),
                  static_cast<ssize_t>(text.size()));
    }
    // What the daemon wrote for the client to name it by.
    [[nodiscard]] std::uint64_t number() const {
        std::uint64_t number = 0;
        EXPECT_EQ(::pread(fd_, &number, sizeof number, 8), 8);
        return number;
    }

    int fd_ = -1;
};

class SharedBuffersTest : public ::testing::Test, protected BufferFile {
  protected:
    std::uint32_t error_of(const std::vector<std::byte>& asked, std::uint32_t uid = ::getuid()) {
        const auto told = buffers_.serve(asked, uid).request;
        EXPECT_EQ(StructReader(told).u32(0), StructReader(asked).u32(0));
        EXPECT_EQ(StructReader(told).u32(8), told.size());
        return StructReader(told).u32(16);
    }

    SharedBuffers buffers_;
};

TEST_F(SharedBuffersTest, MessageIsReadUntilTheBufferIsFreed) {
    const std::string path = make(100);
    EXPECT_EQ(error_of(allocation(path)), 1U);
    EXPECT_FALSE(std::filesystem::exists(path));
    for (const std::string text : {"hello", "", "again"}) {
        write(static_cast<std::uint32_t>(text.size()), text);
        const auto told = buffers_.serve(sending(number()), ::getuid()).request;
        ASSERT_EQ(told.size(), 40 + text.size());
        EXPECT_EQ(StructReader(told).u32(0), 11U);
        EXPECT_EQ(StructReader(told).u32(16), 1U);
        EXPECT_EQ(StructReader(told).u32(32), text.size());
        EXPECT_EQ(totem::group::as_text(std::span(told).subspan(40)), text);
    }
    EXPECT_EQ(error_of(release(number())), 1U);
    EXPECT_EQ(error_of(release(number())), 12U);
    EXPECT_EQ(error_of(sending(number())), 12U);
}

TEST_F(SharedBuffersTest, SizesInTheFileAreNotBelieved) {
    EXPECT_EQ(error_of(allocation(make(100))), 1U);
    write(101, "x");
    EXPECT_EQ(error_of(sending(number())), 7U);
    write(0xFFFFFFFFU, "x");
    EXPECT_EQ(error_of(sending(number())), 26U);
    const std::uint64_t known = number();
    EXPECT_EQ(::ftruncate(fd_, 0), 0);
    EXPECT_EQ(error_of(sending(known)), 7U);
}

TEST_F(SharedBuffersTest, OnlyAFileOfTheClientInSharedMemory) {
    const std::string path = make(10);
    EXPECT_EQ(error_of(allocation("/dev/shm/no such file")), 12U);
    EXPECT_EQ(error_of(allocation("/dev/shm/../shm/" + path.substr(9))), 7U);
    EXPECT_EQ(error_of(allocation("/etc/hostname")), 7U);
    EXPECT_EQ(error_of(allocation("")), 7U);
    EXPECT_EQ(error_of(allocation(path), ::getuid() + 1), 11U);
    const std::string link = path + "-link";
    std::filesystem::create_symlink(path, link);
    EXPECT_EQ(error_of(allocation(link)), 12U);
    std::filesystem::remove(link);
    EXPECT_TRUE(std::filesystem::exists(path));
    std::filesystem::remove(path);
}

TEST_F(SharedBuffersTest, OneClientIsBoundedByBytes) {
    EXPECT_EQ(error_of(allocation(make(SharedBuffers::kBytesMax / 2))), 1U);
    const std::uint64_t first = number();
    const std::string path = make(SharedBuffers::kBytesMax / 2);
    const auto refused = buffers_.serve(allocation(path), ::getuid());
    EXPECT_EQ(StructReader(refused.request).u32(16), 18U);
    EXPECT_TRUE(refused.warning.ends_with("at most 256 MiB")) << refused.warning;
    EXPECT_FALSE(std::filesystem::remove(path)) << "the file of a refused buffer was left";
    EXPECT_EQ(error_of(release(first)), 1U);
    EXPECT_EQ(error_of(allocation(make(SharedBuffers::kBytesMax / 2))), 1U);
}

TEST_F(SharedBuffersTest, SmallBuffersCountWithAMinimumSize) {
    constexpr std::size_t kSmall = 100;
    const std::size_t rest = SharedBuffers::kBytesMax - kSmall * SharedBuffers::kCountedBytesMin;
    EXPECT_EQ(error_of(allocation(make(rest - kMessageOffset))), 1U);
    for (std::size_t i = 0; i <= kSmall; ++i) {
        ::close(fd_);
        EXPECT_EQ(error_of(allocation(make(1))), i < kSmall ? 1U : 18U) << i;
    }
}

TEST_F(SharedBuffersTest, NoFileIsLeftWhenDescriptorsRunOut) {
    rlimit before{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
    for (const rlim_t spare : {0U, 10U}) {
        const std::string path = make(1);
        const rlimit low{static_cast<rlim_t>(fd_) + 1 + spare, before.rlim_max};
        ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &low), 0);
        const auto refused = buffers_.serve(allocation(path), ::getuid());
        ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
        EXPECT_EQ(StructReader(refused.request).u32(16), 18U) << spare;
        EXPECT_FALSE(std::filesystem::remove(path)) << spare;
    }
}

TEST_F(SharedBuffersTest, OtherRequestsAreLeftAlone) {
    EXPECT_TRUE(buffers_.serve(request(3, 152), 0).request.empty());
    EXPECT_TRUE(buffers_.serve(request(6, 24), 0).request.empty());
    EXPECT_TRUE(buffers_.serve(request(11, 32), 0).request.empty());
}

// A client that has named a buffer with a long message.
class SharedBuffersServed : public toy::WatchedDaemon, protected BufferFile {
  protected:
    static constexpr std::uint32_t kMessageBytes = 1'000'000;

    SharedBuffersServed()
        : WatchedDaemon(totem::daemon::ipc_services(std::array{totem::group::ServiceId::kCpg})) {}
    void name_buffer(toy::Client& client) {
        ASSERT_TRUE(send(client, allocation(make(kMessageBytes))));
        ASSERT_TRUE(toy::eventually([this] { return daemon_.odd == 1; }));
        write(kMessageBytes, "");
    }
    static bool send(toy::Client& client, const std::vector<std::byte>& bytes) {
        return qb_ipcc_send(client.handle(), bytes.data(), bytes.size()) > 0;
    }
};

TEST_F(SharedBuffersServed, NotByTheProtocolThread) {
    toy::Client client(cpg());
    name_buffer(client);
    ASSERT_TRUE(send(client, sending(number())));
    ASSERT_TRUE(toy::eventually([this] { return daemon_.odd == 2; }));
    EXPECT_GE(bytes_read(), kMessageBytes);
}

TEST_F(SharedBuffersServed, NoFurtherThanThereIsRoom) {
    toy::Client client(cpg());
    name_buffer(client);
    daemon_.take_ordered = false;
    const auto again = sending(number());
    // All lie there before the first is read: sent to a closed gate, which this client ignores.
    daemon_.server().set_ordered_stopped(true);
    ASSERT_TRUE(toy::eventually([&] { return client.send(toy::kCount, 100) < 0; }));
    qb_ipcc_fc_enable_max_set(client.handle(), 0);
    constexpr int kSent = 50;
    for (int i = 0; i < kSent; ++i) {
        ASSERT_TRUE(send(client, again));
    }
    daemon_.server().set_ordered_stopped(false);
    ASSERT_TRUE(toy::eventually([this] { return bytes_read() >= kMessageBytes && asleep(); }));
    EXPECT_LT(bytes_read(), 12 * kMessageBytes);
    daemon_.take_ordered = true;
    EXPECT_TRUE(toy::eventually([&] { return daemon_.odd == 1 + kSent; }));
}

}  // namespace
