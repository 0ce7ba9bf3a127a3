// Messages and their frames between two pvecm processes.
#include <array>
#include <chrono>
#include <fcntl.h>
#include <string>
#include <unistd.h>

#include <gtest/gtest.h>

#include "pvecm/remote/channel.h"
#include "pvecm/remote/remote_host.h"

namespace remote_test {

using pvecm::Message;

// A channel that receives what it sends, after `bytes`.
pvecm::Channel loop_after(const std::string& bytes) {
    std::array<int, 2> ends{};
    EXPECT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0);
    EXPECT_EQ(::write(ends[1], bytes.data(), bytes.size()), std::ssize(bytes));
    return {totem::net::FileDescriptor{ends[0]}, totem::net::FileDescriptor{ends[1]}};
}

std::string error_after(const std::string& bytes) {
    const auto received = loop_after(bytes).receive(std::chrono::milliseconds{0});
    return received ? "none" : received.error();
}

TEST(RemoteChannel, AnyBytesArriveAfterWhatALoginScriptPrints) {
    std::string bytes = "pvecm-remote 1 0\n";
    for (int byte = 0; byte < 256; ++byte) {
        bytes += static_cast<char>(byte);
    }
    const Message message{{"key", bytes}, {"", ""}, {"3:a", "$(reboot)"}};
    auto channel = loop_after("Welcome\nno line end");
    for (const Message& sent : {message, Message{}}) {
        ASSERT_TRUE(channel.send(sent));
    }
    EXPECT_EQ(channel.receive(std::chrono::seconds{1}).value(), message);
    EXPECT_EQ(channel.receive(std::chrono::seconds{1}).value(), Message{});
}

TEST(RemoteChannel, AnotherVersionIsNamed) {
    EXPECT_NE(error_after("pvecm-remote 2 whatever\n").find("uses format 2 and this one 1"),
              std::string::npos);
}

TEST(RemoteChannel, MalformedAndOversizedFramesAreRefused) {
    for (const char* frame :
         {"pvecm-remote 1\n", "pvecm-remote x 0\n", "pvecm-remote 1 99999999\n",
          "pvecm-remote 1 3\n1:a", "pvecm-remote 1 6\n1:a9:b", "pvecm-remote 1 1\n1"}) {
        EXPECT_EQ(error_after(frame), "the other side does not speak pvecm's protocol") << frame;
    }
    EXPECT_EQ(error_after("pvecm-remote 1 6\n1:a"), "no reply within 0 s");
}

TEST(RemoteHost, RefusesANameThatSshWouldNotTakeAsAHost) {
    for (const std::string host : {"", "-V", "a b", "a;b", "user@a"}) {
        EXPECT_EQ(pvecm::RemoteHost::connect(pvecm::Login(host, {})).error(),
                  "'" + host + "' is neither an IP address nor a host name");
    }
}

}  // namespace remote_test
