#include "sim/network/knet_ports.h"

#include <algorithm>
#include <utility>

#include "sim/model/random.h"
#include "sim/trace/record.h"
#include "totem/core/byte_io.h"
#include "totem/core/carriage.h"
#include "totem/core/copy_bytes.h"

namespace sim {

namespace {

const totem::knet::Config& knet_of(const Options& options) {
    TOTEM_CHECK(options.networks.knet.has_value());
    return *options.networks.knet;
}

std::optional<totem::knet::Ping> ping_in(totem::Bytes packet) {
    const auto header = totem::knet::decode(packet);
    const auto* const ping = header ? std::get_if<totem::knet::Ping>(&header->content) : nullptr;
    return ping != nullptr ? std::optional(*ping) : std::nullopt;
}

}  // namespace

KnetPorts::KnetPorts(const Options& options, const PacketNetwork& network, EventQueue& queue)
    : options_(&options),
      config_(&knet_of(options)),
      network_(&network),
      queue_(&queue),
      libknet_(options, *config_),
      ends_(options.nodes) {}

std::size_t KnetPorts::wire_bytes(std::size_t plain) const {
    const auto [block, hash] = config_->protection;
    return (block != 0 ? plain - plain % block + 2 * block : plain) + hash;
}

void KnetPorts::start(Instant now, std::uint32_t node, std::uint32_t life) {
    End& end = ends_[node];
    end.life = life;
    totem::knet::Config config = is_corosync(node) ? libknet_.config() : *config_;
    libknet_.start(now, node);
    config.self = id_of(node);
    for (std::uint32_t other = 0; other < options_->nodes; ++other) {
        config.nodes.push_back(id_of(other));
    }
    config.incarnation = draw(options_->seed, Purpose::kIncarnation, node, life);
    end.port = std::make_unique<totem::knet::Port>(config, pool_, static_cast<Host&>(*this));
    end.armed.reset();
    wake(now, node);
}

void KnetPorts::stop(std::uint32_t node) { ends_[node] = {}; }

void KnetPorts::wake(Instant now, std::uint32_t node) {
    End& end = ends_[node];
    if (end.armed && *end.armed > now) {
        return;
    }
    end.armed.reset();
    end.port->wake(now, effects_);
    collect(now, node, std::nullopt);
}

// After the port has taken `packet`. It may ping in return, which libknet never does.
void KnetPorts::ping_like_libknet(Instant now, Direction path, totem::Bytes packet) {
    if (const auto ping = ping_in(packet); ping && ping->answer) {
        const Instant sent{
            Duration{static_cast<Duration::rep>(totem::ByteReader(ping->stamp).u64())}};
        libknet_.on_pong(now, path.reversed(), now - sent);
    }
    std::erase_if(effects_.sends, [this](const totem::knet::Send& send) {
        const auto ping = ping_in(effects_.packets[send.first].header());
        return ping && !ping->answer;
    });
}

void KnetPorts::send(Instant now, std::uint32_t node, totem::FrameType kind,
                     const totem::Datagram& datagram) {
    totem::knet::Port& port = *ends_[node].port;
    const auto send_as_libknet = [&](std::uint32_t to) {
        totem::Datagram copy = datagram;
        copy.to = id_of(to);
        const bool wanted = datagram.to == totem::kNoNode ? to != node : datagram.to == copy.to;
        if (const auto link = wanted ? libknet_.choose(now, node, to) : std::nullopt) {
            copy.link = static_cast<totem::LinkId>(*link);
            port.send(now, copy, effects_);
        }
    };
    if (is_corosync(node)) {
        for (std::uint32_t to = 0; to < options_->nodes; ++to) {
            send_as_libknet(to);
        }
    } else {
        for (std::uint32_t network = 0;
             datagram.link == totem::kLinkByPings && network < config_->links.size(); ++network) {
            port.on_interface(
                {static_cast<totem::LinkId>(network), network_->attached(node, network)});
        }
        port.send(now, datagram, effects_);
    }
    collect(now, node, kind);
}

totem::FrameRef KnetPorts::receive(Instant now, Direction path, totem::Bytes packet) {
    auto arrival = ends_[path.to].port->receive(now, static_cast<totem::LinkId>(path.network),
                                                id_of(path.from), pool_.copy(packet), effects_);
    if (is_corosync(path.to)) {
        ping_like_libknet(now, path, packet);
    }
    collect(now, path.to, std::nullopt);
    const bool taken =
        arrival.frame.empty() || !is_corosync(path.to) || libknet_.choose(now, path.to, path.from);
    return taken ? std::move(arrival.frame) : totem::FrameRef{};
}

void KnetPorts::collect(Instant now, std::uint32_t node, std::optional<totem::FrameType> kind) {
    for (const totem::knet::Send& send : effects_.sends) {
        for (const auto& packet : std::span(effects_.packets).subspan(send.first, send.count)) {
            Outgoing& out = outgoing_.emplace_back();
            out.kind = packet.head_size == totem::knet::kDataHeadBytes ? kind : std::nullopt;
            out.datagram = {.link = send.link,
                            .to = send.to,
                            .head_size = static_cast<std::uint8_t>(packet.head_size),
                            .body = packet.body};
            totem::copy_bytes(packet.header(), out.datagram.head);
        }
    }
    effects_.clear();
    End& end = ends_[node];
    const Instant deadline = std::max(end.port->deadline(), now);
    if (!end.armed || deadline < *end.armed) {
        end.armed = deadline;
        queue_->push({.at = deadline,
                      .kind = EventKind::kKnet,
                      .node = static_cast<std::uint8_t>(node),
                      .life = end.life});
    }
}

}  // namespace sim
