#include "totem/net/networks.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace totem::net {

namespace {

bool same_sockets(const LinkConfig& a, const LinkConfig& b) {
    return a.link == b.link && a.transport == b.transport && a.local == b.local &&
           a.port == b.port && a.group == b.group && a.broadcast == b.broadcast && a.ttl == b.ttl;
}

}  // namespace

Result<void, LinkError> Networks::configure(std::span<const LinkConfig> configs,
                                            LinkListener& listener, PacketSeal* seal) {
    std::vector<Entry> next;
    for (LinkConfig config : configs) {
        config.guard = &guard_;
        const auto kept = std::ranges::find_if(
            entries_, [&config](const Entry& entry) { return same_sockets(entry.config, config); });
        if (kept != entries_.end()) {
            next.push_back({config, kept->link});
            continue;
        }
        next.push_back({config, std::make_shared<UdpLink>(*io_, *ready_, *pool_)});
        if (auto opened = next.back().link->open(config, listener, seal); !opened) {
            return std::unexpected{opened.error()};
        }
    }
    flush();
    guard_.enable(std::ranges::all_of(configs, &LinkConfig::offload));
    for (const Entry& old : std::exchange(entries_, std::move(next))) {
        if (old.link.use_count() == 1) {
            of_closed_.add(old.link->stats());
        }
    }
    for (const Entry& entry : entries_) {
        entry.link->reconfigure(entry.config);
    }
    return {};
}

void Networks::close() {
    for (const Entry& entry : entries_) {
        entry.link->close();
    }
}

void Networks::queue(const Datagram& datagram) {
    note_frame(datagram);
    for (const Entry& entry : entries_) {
        if (entry.config.link == datagram.link) {
            entry.link->queue(datagram);
            last_queued_ = datagram.link;
        }
    }
}

void Networks::queue_packet(const Datagram& packet, std::optional<FrameType> carries) {
    for (const Entry& entry : entries_) {
        if (entry.config.link == packet.link) {
            entry.link->queue_packet(packet, carries);
            last_queued_ = packet.link;
        }
    }
}

void Networks::send_to(LinkId link, const IpAddress& address, std::span<const std::byte> datagram) {
    for (const Entry& entry : entries_) {
        if (entry.config.link == link) {
            entry.link->send_to(address, datagram);
        }
    }
}

// The token is queued last, and should leave after the messages that it announces.
void Networks::flush() {
    guard_.on_flush();
    UdpLink* last = nullptr;
    for (const Entry& entry : entries_) {
        if (entry.config.link == last_queued_) {
            last = entry.link.get();
        } else {
            entry.link->flush();
        }
    }
    if (last != nullptr) {
        last->flush();
    }
}

bool Networks::receive_now() {
    bool more = false;
    for (const Entry& entry : entries_) {
        more = entry.link->receive_now() || more;
    }
    return more;
}

const UdpLink* Networks::find(LinkId link) const {
    const auto found =
        std::ranges::find(entries_, link, [](const Entry& entry) { return entry.config.link; });
    return found != entries_.end() ? found->link.get() : nullptr;
}

bool Networks::any_up() const {
    return std::ranges::any_of(entries_, [](const Entry& entry) { return entry.link->up(); });
}

LinkStats Networks::stats() const {
    LinkStats sum = of_closed_;
    sum.offload_lost = guard_.gave_up();
    sum.failed_in_a_row = entries_.empty() ? 0 : UINT64_MAX;
    for (const Entry& entry : entries_) {
        const LinkStats& one = entry.link->stats();
        sum.add(one);
        sum.failed_in_a_row = std::min(sum.failed_in_a_row, one.failed_in_a_row);
        sum.multicast_error = one.multicast_error != 0 ? one.multicast_error : sum.multicast_error;
    }
    return sum;
}

}  // namespace totem::net
