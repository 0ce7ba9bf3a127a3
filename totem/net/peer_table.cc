#include "totem/net/peer_table.h"

#include <algorithm>
#include <utility>

#include "totem/core/codec.h"

namespace totem::net {

namespace {

constexpr std::size_t kTypeAt = 3;
constexpr std::byte kFirstLinkLayerType{64};

[[nodiscard]] IpAddress plain_address(const PeerTable::Entry* entry) {
    return entry->address.without_scope();
}

// The interface that the node list names for a peer is one of the peer's host.
[[nodiscard]] IpAddress on_link_of(const IpAddress& local, IpAddress address) {
    if (address.needs_scope() && local.scope != 0) {
        address.scope = local.scope;
    }
    return address;
}

}  // namespace

Claim Claim::of(std::span<const std::byte> frame) {
    const auto type = peek_type(frame);
    const NodeId node = claimed_sender(frame);
    if (!type) {
        const bool link_layer =
            type.error() == DecodeError::kUnknownType && frame[kTypeAt] >= kFirstLinkLayerType;
        return link_layer ? Claim{Kind::kLinkLayer, node} : Claim{};
    }
    if (*type == FrameType::kJoin) {
        const auto join = decode_join(frame);
        return {Kind::kJoin, join ? join->system_from : node};
    }
    if (*type == FrameType::kMergeDetect) {
        return {Kind::kMergeDetect, node};
    }
    return {*type == FrameType::kData ? Kind::kData : Kind::kControl, node};
}

void PeerTable::assign(std::span<const Peer> peers, const Peer& self, std::uint16_t port) {
    const std::vector<Entry> before = std::exchange(entries_, {});
    self_ = self.node;
    port_ = port;
    destinations_.clear();
    for (const Peer& peer : peers) {
        const bool configured = !peer.address.is_unspecified();
        if (peer.node == self_ || (configured && peer.address.family != self.address.family)) {
            continue;
        }
        entries_.push_back({peer.node, on_link_of(self.address, peer.address), configured, {}, {}});
    }
    learns_ = !std::ranges::all_of(entries_, &Entry::configured);
    index_addresses();
    for (const Entry& old : before) {
        Entry* entry = learnable(old.node);
        if (entry != nullptr && !old.configured && at(old.address) == nullptr) {
            entry->address = on_link_of(self.address, old.address);
        }
    }
    index_addresses();
}

// Keeps the elements of destinations_ in place when the list is unchanged: the send queue points
// to them.
void PeerTable::index_addresses() {
    destinations_.resize(entries_.size());
    by_address_.clear();
    for (std::size_t i = 0; i < entries_.size(); ++i) {
        destinations_[i].address = to_socket_address(entries_[i].address, port_);
        if (!entries_[i].address.is_unspecified()) {
            by_address_.push_back(&entries_[i]);
        }
    }
    std::ranges::sort(by_address_, {}, plain_address);
}

PeerTable::Entry* PeerTable::at(const IpAddress& source) {
    const IpAddress plain = source.without_scope();
    const auto found = std::ranges::lower_bound(by_address_, plain, {}, plain_address);
    return found != by_address_.end() && plain_address(*found) == plain ? *found : nullptr;
}

std::optional<std::size_t> PeerTable::index_of(NodeId node) const {
    const auto found = std::ranges::find(entries_, node, &Entry::node);
    if (found == entries_.end()) {
        return std::nullopt;
    }
    return static_cast<std::size_t>(found - entries_.begin());
}

PeerTable::Entry* PeerTable::learnable(NodeId node) {
    const auto index = index_of(node);
    return index && !entries_[*index].configured ? &entries_[*index] : nullptr;
}

PeerTable::Entry* PeerTable::claimant(const Origin& origin, NodeId named) {
    const bool taken = origin.listed != nullptr && origin.listed->configured;
    return taken ? nullptr : learnable(named);
}

void PeerTable::learn(Origin& origin, bool fresh) {
    if (origin.claimant != nullptr &&
        (fresh || (origin.claimant->address.is_unspecified() && origin.listed == nullptr))) {
        learn(*origin.claimant, origin.address);
        origin.listed = origin.claimant;
    }
}

void PeerTable::learn(Entry& entry, const IpAddress& source) {
    if (entry.address == source) {
        return;
    }
    if (Entry* other = at(source)) {
        other->address = {};
    }
    entry.address = source;
    entry.posing_until = {};
    index_addresses();
}

std::optional<IpAddress> PeerTable::address_of(NodeId node) const {
    const auto index = index_of(node);
    if (!index || entries_[*index].address.is_unspecified()) {
        return std::nullopt;
    }
    return entries_[*index].address;
}

std::span<Destination> PeerTable::destination(NodeId node) {
    const auto index = index_of(node);
    return index ? destinations().subspan(*index, 1) : std::span<Destination>();
}

// A node that is not in the list could be agreed upon but not sent a token, and two nodes with one
// id could not be told apart. Either would keep a ring from forming, or break one. So a node must
// introduce itself from the address that its id has. From an address that breaks this rule, only
// frames with the right id pass, until a correct introduction comes or `posing` is over. One stray
// frame thus costs a member neither its tokens nor, for long, the data it repeats for others.
bool PeerTable::admits(const Claim& claim, Entry& source, Clock::duration posing) const {
    if (claim.kind == Claim::Kind::kNone) {
        return true;  // refused and counted where frames are decoded
    }
    const NodeId node = claim.node;
    const bool introduces =
        claim.kind == Claim::Kind::kJoin || claim.kind == Claim::Kind::kMergeDetect;
    if (node != kNoNode && introduces) {
        source.posing_until = node != source.node ? Clock::now() + posing : Clock::time_point();
    }
    if (node == source.node) {
        return true;
    }
    const bool known = node == kNoNode || node == self_ || index_of(node).has_value();
    return known &&
           (source.posing_until == Clock::time_point() || Clock::now() >= source.posing_until);
}

}  // namespace totem::net
