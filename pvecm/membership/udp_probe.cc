#include "pvecm/membership/udp_probe.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstring>
#include <map>
#include <netinet/in.h>
#include <string_view>
#include <sys/socket.h>
#include <system_error>

#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/wait_until.h"

namespace pvecm::membership {

namespace {

using totem::config::IpAddress;

// RFC 768, in network byte order.
struct UdpHeader {
    std::uint16_t source = 0;
    std::uint16_t dest = 0;
    std::uint16_t len = 0;
    std::uint16_t check = 0;
};

// `call` is bind or connect.
template <typename Call>
bool call_with_address(Call call, int fd, const IpAddress& address) {
    sockaddr_in v4{};
    v4.sin_family = AF_INET;
    std::memcpy(&v4.sin_addr, address.bytes.data(), sizeof v4.sin_addr);
    sockaddr_in6 v6{};
    v6.sin6_family = AF_INET6;
    v6.sin6_scope_id = address.scope;
    std::memcpy(&v6.sin6_addr, address.bytes.data(), sizeof v6.sin6_addr);
    // NOLINTBEGIN(cppcoreguidelines-pro-type-reinterpret-cast): the socket API
    return address.is_v4() ? call(fd, reinterpret_cast<const sockaddr*>(&v4), sizeof v4) == 0
                           : call(fd, reinterpret_cast<const sockaddr*>(&v6), sizeof v6) == 0;
    // NOLINTEND(cppcoreguidelines-pro-type-reinterpret-cast)
}

// A probe is the token and then '1' if its sender has received one, else '0'.
class ProbedPath {
  public:
    explicit ProbedPath(const totem::config::ResolvedLink& link)
        : link_(link),
          socket_(::socket(link.local.is_v4() ? AF_INET : AF_INET6,
                           SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_UDP)) {}

    // False with errno set. Over IPv4 the checksum may be 0; over IPv6 the kernel fills it in.
    [[nodiscard]] bool open(const IpAddress& peer) {
        const int checksum_at = offsetof(UdpHeader, check);
        const int fd = socket_.get();
        return socket_.valid() &&
               (peer.is_v4() || ::setsockopt(fd, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum_at,
                                             sizeof checksum_at) == 0) &&
               call_with_address(::bind, fd, link_.local) && call_with_address(::connect, fd, peer);
    }

    // Returns whether both sides have received a probe. An ICMP error fails one call; the next
    // round repeats it.
    bool exchange(const std::string& token) {
        std::array<char, 256> packet{};
        for (int reads = 0; reads < 256; ++reads) {
            const ssize_t size = ::recv(socket_.get(), packet.data(), packet.size(), 0);
            if (size < 0 && errno == EAGAIN) {
                break;
            }
            const std::string_view bytes{packet.data(), size < 0 ? 0 : static_cast<size_t>(size)};
            confirmed_ = confirmed_ || bytes.ends_with(token + '1');
            received_ = received_ || confirmed_ || bytes.ends_with(token + '0');
        }
        std::string probe = std::string(sizeof(UdpHeader), '\0') + token + (received_ ? '1' : '0');
        UdpHeader header{};
        header.source = header.dest = htons(link_.port);
        header.len = htons(static_cast<std::uint16_t>(probe.size()));
        std::memcpy(probe.data(), &header, sizeof header);
        static_cast<void>(::send(socket_.get(), probe.data(), probe.size(), 0));
        return confirmed_;
    }

    [[nodiscard]] bool received() const { return received_; }

  private:
    totem::config::ResolvedLink link_;
    totem::net::FileDescriptor socket_;
    bool received_ = false;
    bool confirmed_ = false;
};

// The positions of the links on which a witness at either end has the same address as at `link`.
std::vector<std::size_t> links_of_path(const totem::config::ResolvedConfig& config,
                                       totem::NodeId peer, std::size_t link) {
    std::vector<std::size_t> links;
    for (std::size_t other = 0; other < config.links.size(); ++other) {
        if (other == link || std::ranges::any_of(config.nodes, [&](const auto& node) {
                return node.witness && (node.id == peer || node.id == config.self) &&
                       node.addresses[other] == node.addresses[link];
            })) {
            links.push_back(other);
        }
    }
    return links;
}

}  // namespace

totem::Result<std::vector<unsigned>> silent_networks(const totem::config::ResolvedConfig& config,
                                                     totem::NodeId peer, const std::string& token) {
    const auto other = std::ranges::find(config.nodes, peer, &totem::config::ResolvedNode::id);
    if (other == config.nodes.end()) {
        return std::unexpected{totem::text("node {} is not listed", totem::raw(peer))};
    }
    std::map<std::size_t, ProbedPath> paths;  // by the position of the link
    for (std::size_t i = 0; i < config.links.size(); ++i) {
        const IpAddress& address = other->addresses[i];
        if (ProbedPath path(config.links[i]); !address.is_unspecified() && path.open(address)) {
            paths.emplace(i, std::move(path));
        } else if (const int error = errno;
                   !address.is_unspecified() && links_of_path(config, peer, i).size() == 1) {
            return std::unexpected{totem::text(
                "ring{}: cannot send UDP from {} to {} - {}",
                static_cast<unsigned>(config.links[i].number), config.links[i].local.to_string(),
                address.to_string(), std::generic_category().message(error))};
        }
    }
    const auto all_confirmed = [&] {
        return std::ranges::count_if(paths,
                                     [&](auto& path) { return !path.second.exchange(token); }) == 0;
    };
    static_cast<void>(totem::process::wait_until(all_confirmed, std::chrono::seconds{2}));
    const auto has_received = [&paths](std::size_t link) {
        return paths.contains(link) && paths.at(link).received();
    };
    std::vector<unsigned> silent;
    for (std::size_t i = 0; i < config.links.size(); ++i) {
        if (!other->addresses[i].is_unspecified() &&
            std::ranges::none_of(links_of_path(config, peer, i), has_received)) {
            silent.push_back(static_cast<unsigned>(config.links[i].number));
        }
    }
    return silent;
}

}  // namespace pvecm::membership
