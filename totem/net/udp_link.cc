#include "totem/net/udp_link.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "totem/core/check.h"
#include "totem/net/batch_order.h"
#include "totem/net/interface_watch.h"
#include "totem/net/link_sockets.h"
#include "totem/net/receive_batch.h"
#include "totem/net/send_queue.h"
#include "totem/net/udp_socket.h"

namespace totem::net {

namespace {

// How often a socket that stays full is read before the token's turn comes.
constexpr int kMulticastRounds = 4;
// What is read this soon after an interface went down may have arrived before.
constexpr std::chrono::milliseconds kDrainedAfter{100};

}  // namespace

// Kept alive by what its watch posted, which may run after close().
class UdpLink::Impl : public Readable, public std::enable_shared_from_this<UdpLink::Impl> {
  public:
    Impl(boost::asio::io_context& io, ReadySet& ready, FramePool& pool)
        : io_(io), ready_(ready), pool_(pool), batch_(pool) {}

    [[nodiscard]] Result<Opened, LinkError> open(const LinkConfig& config, LinkListener& listener,
                                                 PacketSeal* seal);
    void close();
    void queue(const Datagram& datagram, std::optional<FrameType> type);
    void flush();
    void send_to(IpAddress address, std::span<const std::byte> datagram);
    bool receive(bool tokens);
    void on_readable() override { receive(true); }
    [[nodiscard]] Rank rank() const noexcept override { return Rank::kFirst; }
    void reconfigure(const LinkConfig& config);

    [[nodiscard]] std::optional<IpAddress> address_of(NodeId node) const {
        return node == config_.self ? std::optional(config_.local) : peers_.address_of(node);
    }
    [[nodiscard]] std::span<Destination> targets(NodeId to);
    [[nodiscard]] bool up() const noexcept { return up_; }
    [[nodiscard]] const LinkStats& stats() const noexcept { return stats_; }

  private:
    using Clock = std::chrono::steady_clock;
    // The listener may replace the node list, so the entries are not valid after a call to it.
    using Origin = PeerTable::Origin;

    struct Multicasts final : Readable {
        explicit Multicasts(Impl& owner) : link(owner) {}
        void on_readable() override {
            if (link.multicast_read_ != link.ready_.round()) {
                link.receive(false);
            }
        }
        Impl& link;
    };

    void attach(LinkSockets sockets);
    void detach();
    [[nodiscard]] bool drain(int socket, int rounds);
    void accept(std::size_t i);
    void unframe(const IpAddress& source, std::span<const std::byte> datagram);
    void count_unlisted(const IpAddress& source);
    void report_stranger(NodeId node, const IpAddress& source);
    [[nodiscard]] bool check_plain(Received& received, Origin origin);
    [[nodiscard]] bool unseal(Received& received, Origin origin);
    void reply(PacketSeal::Opened& opened, const Origin& origin);
    void on_interface(const InterfaceWatch::State& state);
    void apply(const InterfaceWatch::State& state);
    [[nodiscard]] bool multicasts() const { return config_.transport == Transport::kUdp; }

    LinkConfig config_;
    LinkListener* listener_ = nullptr;  // null: closed, or not open yet
    PacketSeal* seal_ = nullptr;        // null: frames travel in clear
    boost::asio::io_context& io_;
    ReadySet& ready_;
    FramePool& pool_;
    Multicasts multicasts_{*this};
    std::uint64_t multicast_read_ = 0;  // the ready set's round
    LinkSockets sockets_;
    std::optional<InterfaceWatch> watch_;  // of sockets_
    std::uint64_t attachments_ = 0;        // tells the reports of earlier watches apart
    unsigned interface_ = 0;
    bool up_ = false;
    bool cannot_send_ = false;
    bool heard_ = false;  // from a peer, in this batch, while the link is down
    Clock::time_point interface_changed_;

    PeerTable peers_;
    Destination group_;

    ReceiveBatch batch_;
    BatchOrder frames_;
    bool receiving_ = false;
    SendQueue queue_{[this] { return sockets_.open_extra_sender(interface_); }};
    LinkStats stats_;
};

// ---- opening and closing ----------------------------------------------------------------------

Result<UdpLink::Opened, LinkError> UdpLink::Impl::open(const LinkConfig& config,
                                                       LinkListener& listener, PacketSeal* seal) {
    TOTEM_CHECK(listener_ == nullptr);
    Result<LinkSockets, LinkError> sockets = LinkSockets::open(config);
    if (!sockets) {
        return std::unexpected{sockets.error()};
    }
    config_ = config;
    listener_ = &listener;
    seal_ = seal;
    attach(std::move(*sockets));
    return Opened{};
}

void UdpLink::Impl::close() {
    listener_ = nullptr;
    up_ = false;
    detach();
    batch_.release();
}

void UdpLink::Impl::attach(LinkSockets sockets) {
    sockets_ = std::move(sockets);
    stats_.count_refusal(sockets_.segmentation_error());
    stats_.count_refusal(sockets_.coalescing_error());
    config_.local = sockets_.local();
    group_.address = to_socket_address(sockets_.group(), config_.port);
    peers_.assign(config_.peers, {config_.self, config_.local}, config_.port);
    const auto tell = [this, attachment = ++attachments_](const InterfaceWatch::State& state) {
        boost::asio::post(io_, [self = shared_from_this(), attachment, state] {
            if (self->listener_ != nullptr && self->attachments_ == attachment) {
                self->on_interface(state);
            }
        });
    };
    watch_.emplace(io_).set_peers(config_.peers);
    apply(watch_->open({config_.local, sockets_.multicast_sockets(), config_.on_thread_start},
                       config_.downcheck, tell));
    ready_.add(sockets_.unicast(), *this);
    if (multicasts()) {
        ready_.add(sockets_.multicast(), multicasts_);
    }
}

void UdpLink::Impl::detach() {
    watch_.reset();
    queue_.clear();
    for (const int socket : {sockets_.unicast(), sockets_.multicast()}) {
        if (socket >= 0) {
            ready_.remove(socket);
        }
    }
    sockets_ = {};
    group_ = {};
    for (Destination& destination : peers_.destinations()) {
        destination = {};
    }
}

// ---- the interface ----------------------------------------------------------------------------

void UdpLink::Impl::apply(const InterfaceWatch::State& state) {
    up_ = state.up;
    cannot_send_ = state.cannot_send;
    interface_changed_ = Clock::now();
    stats_.multicast_error = state.multicast_error;
    if (state.index != 0 && std::exchange(interface_, state.index) != state.index) {
        group_ = {group_.address, {}, 0};  // its own socket multicasts on the old interface
    }
}

void UdpLink::Impl::on_interface(const InterfaceWatch::State& state) {
    const bool was_up = up_;
    apply(state);
    // A socket with a link-local address belongs to one interface, and that was made anew.
    if (config_.local.scope != 0 && state.index != 0 && state.index != config_.local.scope) {
        LinkConfig moved = config_;
        moved.local.scope = state.index;
        if (Result<LinkSockets, LinkError> sockets = LinkSockets::open(moved)) {
            detach();
            attach(std::move(*sockets));
        } else {
            up_ = false;
            stats_.last_send_error = sockets.error().code;
            ++stats_.send_errors;
        }
    }
    if (up_ != was_up) {
        listener_->on_link_change(config_.link, up_);
    }
}

// ---- receiving --------------------------------------------------------------------------------

// Without `tokens`: only what is multicast.
bool UdpLink::Impl::receive(bool tokens) {
    if (listener_ == nullptr || receiving_) {
        return false;
    }
    receiving_ = true;
    bool more = tokens && drain(sockets_.unicast(), 1);
    // What was multicast before a token was passed lies in the other socket, and surely does once
    // the token has been read (totem.md 9).
    more = (multicasts() && drain(sockets_.multicast(), kMulticastRounds)) || more;
    multicast_read_ = ready_.round();
    if (seal_ != nullptr) {
        flush();  // answers of the seal
    } else if (config_.framing != nullptr) {
        config_.framing->on_batch_end();
    }
    // Frames arrive through another interface, so the link works if they can leave too.
    if (std::exchange(heard_, false) && listener_ != nullptr && stats_.multicast_error == 0 &&
        !cannot_send_ && Clock::now() - interface_changed_ >= kDrainedAfter) {
        up_ = true;
        listener_->on_link_change(config_.link, true);
    }
    if (const auto frames = frames_.ordered(); !frames.empty() && listener_ != nullptr) {
        stats_.frames_received += frames.size();
        listener_->on_frames(frames);
    }
    frames_.clear();
    receiving_ = false;
    return more;
}

// True: it ended with a full batch.
bool UdpLink::Impl::drain(int socket, int rounds) {
    bool full = true;
    for (; rounds > 0 && full && listener_ != nullptr; --rounds) {
        int error = 0;
        const std::size_t count = batch_.receive(socket, error);
        stats_.receive_errors += error != 0 ? 1 : 0;
        stats_.coalesced += batch_.coalesced();
        full = batch_.full();
        for (std::size_t i = 0; i < count && listener_ != nullptr; ++i) {
            accept(i);
        }
    }
    return full;
}

void UdpLink::Impl::accept(std::size_t i) {
    Origin origin{batch_.source(i)};
    if (origin.address.without_scope() == config_.local.without_scope()) {
        ++stats_.own_source;
        return;
    }
    heard_ = heard_ || (!up_ && peers_.at(origin.address) != nullptr);
    if (config_.framing != nullptr) {
        unframe(origin.address, batch_.peek(i));
        return;
    }
    if (config_.intercept(origin.address, batch_.peek(i))) {
        return;
    }
    origin.listed = peers_.at(origin.address);
    if (origin.listed == nullptr && config_.block_unlisted_ips && !peers_.learns()) {
        count_unlisted(origin.address);
        return;
    }
    Received received{config_.link, batch_.take(i), kNoNode};
    if (received.frame.empty()) {
        ++stats_.truncated;
        return;
    }
    if (seal_ != nullptr ? unseal(received, origin) : check_plain(received, origin)) {
        frames_.add(std::move(received));
    }
}

void UdpLink::Impl::unframe(const IpAddress& source, std::span<const std::byte> datagram) {
    const PeerTable::Entry* listed = peers_.at(source);
    const NodeId node = listed != nullptr ? listed->node : kNoNode;
    auto opened = config_.framing->open({config_.link, source, config_.port, node}, datagram);
    if (!opened.frame.empty() && config_.intercept(source, opened.frame.bytes())) {
        return;
    }
    if (node == kNoNode) {
        count_unlisted(source);
    } else if (opened.sender == kNoNode) {
        ++stats_.seal_refused;
    } else if (opened.sender != node) {
        ++stats_.unlisted_node;
        report_stranger(opened.sender, source);
    } else if (!opened.frame.empty()) {
        frames_.add({config_.link, std::move(opened.frame), node});
    }
}

void UdpLink::Impl::count_unlisted(const IpAddress& source) {
    ++stats_.unlisted_source;
    stats_.last_unlisted = source.without_scope();
}

void UdpLink::Impl::report_stranger(NodeId node, const IpAddress& source) {
    PeerTable::Entry* listed = listener_ != nullptr ? peers_.at(source) : nullptr;
    const auto now = Clock::now();
    if (listed != nullptr && now >= listed->next_report) {
        listed->next_report = now + kStrangerInterval;
        listener_->on_stranger(node, source.without_scope());
    }
}

// Whether an unsealed frame is passed on.
bool UdpLink::Impl::check_plain(Received& received, Origin origin) {
    const Claim claim = Claim::of(received.frame.bytes());
    origin.claimant = peers_.claimant(origin, claim.node);
    if (claim.kind != Claim::Kind::kData) {
        peers_.learn(origin,
                     claim.kind == Claim::Kind::kJoin || claim.kind == Claim::Kind::kLinkLayer);
    }
    received.source = origin.listed != nullptr ? origin.listed->node : kNoNode;
    if (!config_.block_unlisted_ips) {
        return true;
    }
    if (origin.listed == nullptr) {
        const bool awaited =
            origin.claimant != nullptr && origin.claimant->address.is_unspecified();
        if (!awaited) {
            count_unlisted(origin.address);
        }
        return awaited;
    }
    if (!peers_.admits(claim, *origin.listed, config_.posing)) {
        ++stats_.unlisted_node;
        report_stranger(claim.node, origin.address);
        return false;
    }
    return true;
}

// Whether the seal accepts the frame; `received` then holds the plain frame and its sender.
bool UdpLink::Impl::unseal(Received& received, Origin origin) {
    origin.claimant = peers_.claimant(origin, PacketSeal::claimed_sender(received.frame.bytes()));
    const bool unlisted = config_.block_unlisted_ips && origin.listed == nullptr;
    if (unlisted && origin.claimant == nullptr) {
        count_unlisted(origin.address);
        return false;
    }
    const bool moves = origin.claimant != nullptr && origin.claimant != origin.listed;
    const NodeId expected = config_.block_unlisted_ips && !moves ? origin.listed->node : kNoNode;
    const Instant now(Clock::now().time_since_epoch());
    PacketSeal::Opened opened = seal_->open(now, config_.link, std::move(received.frame), expected);
    const bool good = opened.verdict == Verdict::kAccepted || opened.verdict == Verdict::kHandshake;
    stats_.seal_refused += good ? 0 : 1;
    if (good || opened.verdict == Verdict::kUnproven) {
        peers_.learn(origin, opened.newest);
        reply(opened, origin);
    } else if (unlisted) {
        count_unlisted(origin.address);
    }
    if (opened.event) {
        listener_->on_seal_event(config_.link, *opened.event);
    }
    const bool misnamed =
        opened.verdict == Verdict::kOwnId || opened.verdict == Verdict::kUnknownSender;
    if (misnamed && config_.block_unlisted_ips) {
        report_stranger(opened.sender, origin.address);
    }
    received.frame = std::move(opened.frame);
    received.source = opened.sender;
    return !received.frame.empty();
}

// A node that restarted at a new address must finish its handshake there before it is believed.
void UdpLink::Impl::reply(PacketSeal::Opened& opened, const Origin& origin) {
    if (opened.reply.empty()) {
        return;
    }
    if (origin.claimant == nullptr || origin.claimant == origin.listed) {
        queue_.add({}, std::move(opened.reply), targets(opened.sender));
        return;
    }
    Destination source{to_socket_address(origin.address, config_.port), {}, 0};
    queue_.add({}, std::move(opened.reply), std::span(&source, 1));
    flush();
}

// ---- sending ----------------------------------------------------------------------------------

std::span<Destination> UdpLink::Impl::targets(NodeId to) {
    if (to != kNoNode) {
        return peers_.destination(to);
    }
    return multicasts() ? std::span(&group_, 1) : peers_.destinations();
}

void UdpLink::Impl::queue(const Datagram& datagram, std::optional<FrameType> type) {
    if (listener_ == nullptr) {
        return;
    }
    const std::span<Destination> to = targets(datagram.to);
    if (to.empty()) {
        stats_.no_address +=
            datagram.to == kNoNode ? 0 : 1;  // a node list of one has nobody to tell
        return;
    }
    // The token's way must not grow with the ring: its receiver gets the messages before it, and
    // the copies for the others leave while it works. They see a gap for less than a turn, for
    // which nobody asks yet (totem.md 5.3, miss_count_const). A multicast has no such copies.
    const auto head = std::span(datagram.head).first(datagram.head_size);
    if (datagram.to != kNoNode && !multicasts() && is_token(type)) {
        queue_.hasten(to.front());
    }
    using enum SendQueue::Company;
    const bool offloads = sockets_.segmentation_error() == 0 && !datagram.retransmits &&
                          (config_.guard == nullptr || config_.guard->offloads());
    auto company = offloads && type == FrameType::kData ? kInRun : kAlone;
    company = offloads && type == FrameType::kOrfToken ? kLastInRun : company;
    if (seal_ != nullptr) {
        FrameRef sealed = seal_->seal(config_.link, datagram.to, head, datagram.body.bytes());
        queue_.add({}, std::move(sealed), to, company);
        return;
    }
    queue_.add(head, datagram.body, to, company);
}

void UdpLink::Impl::send_to(IpAddress address, std::span<const std::byte> datagram) {
    if (listener_ == nullptr) {
        return;
    }
    FrameRef frame = pool_.allocate(datagram.size());
    std::ranges::copy(datagram, frame.writable().begin());
    address.scope = address.needs_scope() ? config_.local.scope : 0;
    Destination unlisted{to_socket_address(address, config_.port), {}, 0};
    const PeerTable::Entry* listed = peers_.at(address);
    queue_.add({}, std::move(frame),
               listed != nullptr ? targets(listed->node) : std::span(&unlisted, 1));
    flush();
}

void UdpLink::Impl::flush() {
    if (seal_ != nullptr && listener_ != nullptr) {
        while (auto copy = seal_->next_reply_copy(config_.link)) {
            queue_.add({}, std::move(copy->frame), targets(copy->to));
        }
    }
    if (queue_.empty()) {
        return;
    }
    stats_.count(queue_.send(sockets_.sender()));
}

void UdpLink::Impl::reconfigure(const LinkConfig& config) {
    flush();  // the queue points into the old list
    config_.block_unlisted_ips = config.block_unlisted_ips;
    config_.downcheck = config.downcheck;
    config_.peers = config.peers;
    if (watch_) {
        watch_->set_period(config.downcheck);
        watch_->set_peers(config.peers);
    }
    peers_.assign(config.peers, {config_.self, config_.local}, config_.port);
}

// ---- the handle -------------------------------------------------------------------------------

UdpLink::UdpLink(boost::asio::io_context& io, ReadySet& ready, FramePool& pool)
    : impl_(std::make_shared<Impl>(io, ready, pool)) {}

UdpLink::~UdpLink() { impl_->close(); }

Result<UdpLink::Opened, LinkError> UdpLink::open(const LinkConfig& config, LinkListener& listener,
                                                 PacketSeal* seal) {
    return impl_->open(config, listener, seal);
}

void UdpLink::close() { impl_->close(); }
void UdpLink::queue(const Datagram& datagram) { impl_->queue(datagram, type_in(datagram)); }
void UdpLink::queue_packet(const Datagram& packet, std::optional<FrameType> carries) {
    impl_->queue(packet, carries);
}
void UdpLink::flush() { impl_->flush(); }
void UdpLink::send_to(IpAddress address, std::span<const std::byte> datagram) {
    impl_->send_to(address, datagram);
}
bool UdpLink::receive_now() { return impl_->receive(true); }
void UdpLink::reconfigure(const LinkConfig& config) { impl_->reconfigure(config); }
std::optional<IpAddress> UdpLink::address_of(NodeId node) const { return impl_->address_of(node); }
std::span<const Destination> UdpLink::destination(NodeId peer) const {
    return impl_->targets(peer);
}
bool UdpLink::up() const noexcept { return impl_->up(); }
const LinkStats& UdpLink::stats() const noexcept { return impl_->stats(); }

}  // namespace totem::net
