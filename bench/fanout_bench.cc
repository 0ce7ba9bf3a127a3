// fanout_bench: how many bytes plain UDP carries from each sender to every other node. There is no
// order, acknowledgement or client, so this is the limit for a ring on the same links.
//
//   fanout_bench START SECONDS MODE OWN_ADDRESS [PEER_ADDRESS...]
//
// From START (seconds of CLOCK_MONOTONIC) on, it sends full datagrams to every peer, and counts
// what it receives. MODE is `single` for datagrams one by one, or `offload` for UDP_SEGMENT and
// UDP_GRO. Prints the bytes received per second.
#include <array>
#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "totem/net/udp_socket.h"

namespace {

using Clock = std::chrono::steady_clock;
using totem::net::SocketAddress;

constexpr std::uint16_t kPort = 5505;
constexpr int kDatagramBytes = 1472;
constexpr std::size_t kBurst = 44;  // datagrams to one peer: the most that fit 64 KiB
constexpr std::size_t kBufferBytes = 65536;

totem::net::IpAddress address_of(const std::string& text) {
    const auto address = totem::net::IpAddress::parse(text);
    if (!address) {
        throw std::invalid_argument(text + " is no IP address");
    }
    return *address;
}

class FanOut {
  public:
    FanOut(const std::string& own, bool offload) : offload_(offload) {
        auto opened = totem::net::open_socket(address_of(own), kPort, {});
        if (!opened) {
            throw std::runtime_error("cannot open a socket on " + own);
        }
        socket_ = std::move(*opened);
        if (offload && (::setsockopt(socket_.get(), SOL_UDP, UDP_SEGMENT, &kDatagramBytes,
                                     sizeof kDatagramBytes) != 0 ||
                        totem::net::receive_coalesced(socket_.get()) != 0)) {
            throw std::runtime_error("the kernel has no UDP offload");
        }
    }

    void send(SocketAddress& peer) {
        iovec bytes{buffer_.data(), (offload_ ? kBurst : 1) * kDatagramBytes};
        auto headers = headers_for(bytes);
        for (mmsghdr& header : headers) {
            header.msg_hdr.msg_name = &peer.storage;
            header.msg_hdr.msg_namelen = peer.size;
        }
        ::sendmmsg(socket_.get(), headers.data(), offload_ ? 1 : kBurst, 0);  // a loss shows there
    }

    // Reads all that has arrived, and returns its size.
    [[nodiscard]] std::uint64_t receive() {
        iovec bytes{buffer_.data(), buffer_.size()};
        auto headers = headers_for(bytes);
        std::uint64_t total = 0;
        for (int count = kBurst; count == kBurst;) {
            count = ::recvmmsg(socket_.get(), headers.data(), kBurst, 0, nullptr);
            for (int i = 0; i < count; ++i) {
                total += headers.at(static_cast<std::size_t>(i)).msg_len;
            }
        }
        return total;
    }

    void wait() const {
        pollfd readable{socket_.get(), POLLIN, 0};
        ::poll(&readable, 1, 1);
    }

  private:
    [[nodiscard]] static std::array<mmsghdr, kBurst> headers_for(iovec& bytes) {
        std::array<mmsghdr, kBurst> headers{};
        for (mmsghdr& header : headers) {
            header.msg_hdr.msg_iov = &bytes;
            header.msg_hdr.msg_iovlen = 1;
        }
        return headers;
    }

    bool offload_;
    totem::net::FileDescriptor socket_;
    std::vector<std::byte> buffer_ = std::vector<std::byte>(kBufferBytes);
};

double bytes_per_second(const std::vector<std::string>& words) {
    if (words.size() < 4 || (words[2] != "single" && words[2] != "offload")) {
        throw std::invalid_argument("wants START SECONDS single|offload OWN [PEER...]");
    }
    const std::chrono::duration<double> start(std::stod(words[0]));
    const std::chrono::duration<double> length(std::stod(words[1]));
    FanOut fan(words[3], words[2] == "offload");
    std::vector<SocketAddress> peers;
    for (std::size_t i = 4; i < words.size(); ++i) {
        peers.push_back(totem::net::to_socket_address(address_of(words[i]), kPort));
    }
    std::this_thread::sleep_for(start - Clock::now().time_since_epoch());
    std::uint64_t bytes = 0;
    while (Clock::now().time_since_epoch() < start + length) {
        for (SocketAddress& peer : peers) {
            fan.send(peer);
        }
        if (peers.empty()) {
            fan.wait();
        } else {
            ::sched_yield();  // a receiver on this processor must read before its buffer is full
        }
        bytes += fan.receive();
    }
    return static_cast<double>(bytes) / length.count();
}

}  // namespace

int main(int argc, char** argv) {
    try {
        std::cout << bytes_per_second({argv + 1, argv + argc}) << "\n";
        return 0;
    } catch (const std::exception& error) {
        std::cerr << "fanout_bench: " << error.what() << "\n";
        return 2;
    }
}
