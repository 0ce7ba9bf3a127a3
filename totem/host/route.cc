#include "totem/host/route.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <cstdint>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <memory>
#include <net/if.h>
#include <sys/socket.h>

#include <libmnl/libmnl.h>

namespace totem::host {

namespace {

using AddressBytes = std::array<std::uint8_t, 16>;  // IPv4 takes the first four

std::uint8_t family_of(const std::string& address) {
    return address.contains(':') ? AF_INET6 : AF_INET;
}

AddressBytes address_bytes(const std::string& address) {
    AddressBytes bytes{};
    ::inet_pton(family_of(address), address.c_str(), bytes.data());
    return bytes;
}

// One request to the kernel. See rtnetlink(7).
class NetlinkRequest {
  public:
    template <typename Header>
    NetlinkRequest(std::uint16_t type, std::uint16_t flags, const Header& header) {
        nlmsghdr* message = mnl_nlmsg_put_header(buffer_.data());
        message->nlmsg_type = type;
        message->nlmsg_flags = flags;
        *static_cast<Header*>(mnl_nlmsg_put_extra_header(message, sizeof header)) = header;
    }

    void put(std::uint16_t type, std::size_t size, const void* value) {
        mnl_attr_put(message(), type, size, value);
    }

    // Gives each message of the answer to `take`, until that stops. Returns the errno that the
    // kernel answers, or 0. The kernel has each part ready when the call before it returns.
    int ask(mnl_cb_t take, void* result) {
        const std::unique_ptr<mnl_socket, decltype(&mnl_socket_close)> socket(
            mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK), &mnl_socket_close);
        if (!socket || mnl_socket_sendto(socket.get(), message(), message()->nlmsg_len) < 0) {
            return 0;
        }
        int state = MNL_CB_OK;
        while (state == MNL_CB_OK) {
            const ssize_t size = mnl_socket_recvfrom(socket.get(), buffer_.data(), buffer_.size());
            state = size <= 0 ? MNL_CB_STOP
                              : mnl_cb_run(buffer_.data(), static_cast<std::size_t>(size), 0, 0,
                                           take, result);
        }
        return state == MNL_CB_ERROR ? errno : 0;
    }

  private:
    nlmsghdr* message() { return static_cast<nlmsghdr*>(static_cast<void*>(buffer_.data())); }

    alignas(nlmsghdr) std::array<char, 8192> buffer_{};
};

int take_interface(const nlattr* attribute, void* name) {
    if (mnl_attr_get_type(attribute) == RTA_OIF) {
        ::if_indextoname(mnl_attr_get_u32(attribute), static_cast<char*>(name));
    }
    return MNL_CB_OK;
}

int take_route(const nlmsghdr* route, void* name) {
    mnl_attr_parse(route, sizeof(rtmsg), take_interface, name);
    return MNL_CB_STOP;
}

// An attribute of a later kernel counts as a condition.
int stop_at_condition(const nlattr* attribute, void* /*unused*/) {
    static constexpr auto kPlain = std::to_array<int>(
        {FRA_DST, FRA_SRC, FRA_IIFNAME, FRA_GOTO, FRA_PRIORITY, FRA_FLOW, FRA_TABLE, FRA_PAD,
         FRA_PROTOCOL, FRA_SUPPRESS_IFGROUP, FRA_SUPPRESS_PREFIXLEN});
    return std::ranges::count(kPlain, mnl_attr_get_type(attribute)) == 0 ? MNL_CB_STOP : MNL_CB_OK;
}

int stop_at_finer_rule(const nlmsghdr* rule, void* found) {
    const bool finer =
        static_cast<const fib_rule_hdr*>(mnl_nlmsg_get_payload(rule))->tos != 0 ||
        mnl_attr_parse(rule, sizeof(fib_rule_hdr), stop_at_condition, nullptr) == MNL_CB_STOP;
    *static_cast<bool*>(found) = finer;
    return finer ? MNL_CB_STOP : MNL_CB_OK;
}

}  // namespace

Route route_between(const std::string& own, const std::string& peer) {
    if (own.starts_with("fe80:")) {
        return {};  // the socket's scope chooses the interface
    }
    rtmsg route{};
    route.rtm_family = family_of(own);
    const std::size_t size = route.rtm_family == AF_INET ? 4 : 16;
    route.rtm_src_len = route.rtm_dst_len = static_cast<std::uint8_t>(8 * size);
    NetlinkRequest request(RTM_GETROUTE, NLM_F_REQUEST, route);
    request.put(RTA_SRC, size, address_bytes(own).data());
    request.put(RTA_DST, size, address_bytes(peer).data());
    std::array<char, IF_NAMESIZE> name{};
    const int error = request.ask(take_route, name.data());
    // The last two come from routes of the types prohibit and blackhole.
    const bool refused =
        error == ENETUNREACH || error == EHOSTUNREACH || error == EACCES || error == EINVAL;
    return {refused ? error : 0, name.data()};
}

bool has_finer_rules(const std::string& own) {
    fib_rule_hdr rule{};
    rule.family = family_of(own);
    bool found = false;  // also if the kernel has no rules
    NetlinkRequest(RTM_GETRULE, NLM_F_REQUEST | NLM_F_DUMP, rule).ask(stop_at_finer_rule, &found);
    return found;
}

bool same_subnet(const std::string& own, const std::string& peer, const std::string& netmask) {
    const auto subnet = [mask = address_bytes(netmask)](AddressBytes bytes) {
        for (std::size_t i = 0; i < bytes.size(); ++i) {
            bytes.at(i) &= mask.at(i);
        }
        return bytes;
    };
    return subnet(address_bytes(own)) == subnet(address_bytes(peer));
}

}  // namespace totem::host
