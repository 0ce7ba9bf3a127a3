// Threads that must not block tell systemd of their state.
#include <array>
#include <cstdlib>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "totem/net/file_descriptor.h"
#include "totem/process/process.h"

namespace totem::process::notify_test {
namespace {

// Exits with 0 if the first message has arrived.
[[noreturn]] void notify_without_reading() {
    const std::string name = "@quorate-notify-test-" + std::to_string(::getpid());
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    name.copy(&address.sun_path[1], name.size(), 1);
    const net::FileDescriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0));
    const auto size = static_cast<socklen_t>(sizeof address.sun_family + name.size());
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    const auto* place = reinterpret_cast<const sockaddr*>(&address);
    if (socket.get() < 0 || ::bind(socket.get(), place, size) != 0) {
        std::_Exit(1);
    }
    ::setenv("NOTIFY_SOCKET", name.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): one thread
    end_within(std::chrono::seconds(60), 2);
    for (int i = 0; i < 2000; ++i) {  // systemd lets a socket hold 512
        notify_systemd("STATUS=x");
    }
    std::array<char, 64> text{};
    const bool arrived = ::read(socket.get(), text.data(), text.size() - 1) > 0;
    std::_Exit(arrived && std::string(text.data()) == "STATUS=x" ? 0 : 3);
}

TEST(NotifyDeathTest, ASystemdThatHangsHoldsNobodyUp) {
    EXPECT_EXIT(notify_without_reading(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace totem::process::notify_test
