#include "sim/node/node_networks.h"

#include <algorithm>
#include <utility>

#include "sim/model/random.h"
#include "sim/node/sealed_port.h"
#include "sim/trace/record.h"
#include "totem/link/on_knet.h"

namespace sim {

NodeNetworks::NodeNetworks(const Options& options, const totem::RingConfig& ring,
                           std::uint32_t life, const PacketNetwork& network)
    : network_(&network),
      node_(totem::raw(ring.self) - 1),
      overhead_(kPacketHeaderBytes + (options.sealed ? SealedPort::overhead() : 0)),
      priorities_(options.networks.priorities),
      knet_(options.networks.knet),
      ring_(ring),
      detection_(options.networks.detection) {
    config_.self = ring.self;
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        config_.nodes.push_back(id_of(node));
    }
    config_.multicast = options.networks.multicast;
    config_.token = ring.token;
    config_.detection = options.networks.detection;
    config_.frame_max = ring.frame_data_max + 2 * totem::kDataHeaderBytes;
    config_.incarnation = draw(options.seed, Purpose::kIncarnation, node_, life) | 1U;
}

std::optional<totem::group::StackInput> NodeNetworks::next_change() {
    if (std::exchange(ring_changed_, false)) {
        totem::RingConfig ring = ring_;
        config_.token = ring.token = ring_.token * token_percent_ / 100;
        ring.consensus = ring_.consensus * token_percent_ / 100;
        config_.detection = detection_ * token_percent_ / 100;
        config_changed_ = true;
        return totem::Input{totem::Reconfigure{ring}};
    }
    for (totem::link::Network& known : config_.networks) {
        const bool up = network_->interface_up(node_, static_cast<std::uint32_t>(known.id));
        if (known.up != up) {
            known.up = up;
            return totem::Input{totem::LinkChange{known.id, up}};
        }
    }
    std::vector<totem::link::Network> wanted;
    for (std::uint32_t index = 0; index < kNetworksMax; ++index) {
        if ((network_->configured(node_) >> index & 1U) != 0) {
            wanted.push_back(
                {static_cast<totem::LinkId>(index), network_->interface_up(node_, index), overhead_,
                 preferred_ == index ? fault::PreferNetwork::kPriority : priorities_.at(index)});
        }
    }
    const auto id = &totem::link::Network::id;
    if (!std::exchange(config_changed_, false) &&
        std::ranges::equal(wanted, config_.networks, {}, id, id)) {
        return std::nullopt;
    }
    config_.networks = wanted;
    if (knet_) {
        totem::knet::Config below = *knet_;
        if (preferred_) {
            below.links.at(*preferred_).priority = fault::PreferNetwork::kPriority;
        }
        std::erase_if(below.links, [this](const auto& link) { return !has(link.id); });
        totem::link::run_on_knet(config_, below);
    }
    return totem::group::SetNetworks{config_};
}

void NodeNetworks::set_nodes(NodeMask listed) {
    config_.nodes.clear();
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((listed & mask_of(node)) != 0) {
            config_.nodes.push_back(id_of(node));
        }
    }
    config_changed_ = true;
}

void NodeNetworks::set_token(std::uint32_t percent) {
    ring_changed_ = std::exchange(token_percent_, percent) != percent || ring_changed_;
}

void NodeNetworks::prefer(fault::Network network) {
    config_changed_ = std::exchange(preferred_, network) != network || config_changed_;
}

bool NodeNetworks::has(totem::LinkId link) const {
    return std::ranges::find(config_.networks, link, &totem::link::Network::id) !=
           config_.networks.end();
}

totem::FrameRef NodeNetworks::for_the_ring(totem::Instant now, const totem::FrameRef& frame,
                                           totem::FramePool& pool) {
    namespace link = totem::link;
    if (link::decode_plain_beacon(frame.bytes())) {
        return {};
    }
    totem::FrameRef whole = frame;
    if (const auto fragment = link::decode_fragment(frame.bytes())) {
        whole = reassembler_.add(now, *fragment, frame.bytes().subspan(link::kFragmentHeaderBytes));
        whole = whole.empty() ? whole : pool.copy(whole.bytes());
    }
    if (whole.empty() || !link::peek_link_type(whole.bytes())) {
        return whole;
    }
    const auto envelope = link::decode_envelope(whole.bytes());
    if (!envelope || envelope->to != config_.self) {
        return {};
    }
    whole = whole.slice(link::kEnvelopeBytes, whole.size() - link::kEnvelopeBytes);
    return link::peek_link_type(whole.bytes()) ? totem::FrameRef{} : whole;
}

}  // namespace sim
