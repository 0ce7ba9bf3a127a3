#include "totem/net/knet_transport.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <iterator>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <thread>
#include <utility>

#include "totem/core/codec.h"

extern "C" {
#include <libknet.h>
}

namespace totem::net {

namespace {

constexpr std::size_t kSenderAt = 5;  // in a frame's header
constexpr std::size_t kTargetAt = 9;
constexpr std::size_t kFramesPerBatch = 64;
// Several times what libknet needs for the frames of one token visit.
constexpr std::chrono::milliseconds kDrainMax{200};

// What the filter answers.
constexpr int kDrop = -1;
constexpr int kListedHosts = 0;
constexpr int kAllHosts = 1;

std::uint32_t node_at(std::span<const std::byte> frame, std::size_t offset) {
    std::uint32_t node = 0;
    std::memcpy(&node, frame.subspan(offset).data(), sizeof node);
    return node;
}

iovec part_of(std::span<const std::byte> bytes) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): sendmsg only reads it
    return {const_cast<std::byte*>(bytes.data()), bytes.size()};
}

bool same_compression(const KnetConfig& a, const KnetConfig& b) {
    return a.compression_model == b.compression_model &&
           a.compression_threshold == b.compression_threshold &&
           a.compression_level == b.compression_level;
}

}  // namespace

std::string KnetTransport::open(Setup setup, const KnetCrypto& crypto) {
    setup_ = std::move(setup);
    std::string error;
    std::thread([&] {
        setup_.on_thread_start();
        auto opened = KnetHandle::open(setup_.self, setup_.privileges);
        if (opened) {
            knet_ = std::move(*opened);
        } else {
            error = opened.error();
        }
    }).join();
    if (!knet_) {
        return error;
    }
    if (setup_.dscp != 0) {
        knet_->set_dscp(setup_.dscp);
    }
    ready_->add(knet_->log_descriptor(), log_reader_);
    sampler_.emplace(links_.emplace(*knet_, setup_.self), setup_.on_thread_start, setup_.log);
    error = keys_.emplace(*knet_).use(crypto, nullptr);
    error = error.empty() ? open_channel() : error;
    pass_log();
    return error;
}

std::string KnetTransport::open_channel() {
    // NOLINTNEXTLINE(readability-function-size): libknet's signature
    const auto filter = [](void* self, const unsigned char* data, ssize_t size,
                           std::uint8_t direction, knet_node_id_t, knet_node_id_t, std::int8_t*,
                           knet_node_id_t* hosts, std::size_t* count) {
        return static_cast<KnetTransport*>(self)->route(
            std::as_bytes(std::span(data, static_cast<std::size_t>(size))),
            direction == KNET_NOTIFY_TX, hosts, *count);
    };
    // Required. It reports that the socket pair is full, a loss that the ring repairs.
    const auto ignore = [](void*, int, std::int8_t, std::uint8_t, int, int) {};
    int descriptor = 0;       // libknet creates the pair
    std::int8_t channel = 0;  // corosync's
    if (::knet_handle_enable_filter(knet_->get(), this, filter) != 0 ||
        ::knet_handle_enable_sock_notify(knet_->get(), nullptr, ignore) != 0 ||
        ::knet_handle_add_datafd(knet_->get(), &descriptor, &channel) != 0 ||
        ::knet_handle_setfwd(knet_->get(), 1) != 0) {
        return knet_->failure("Cannot open a channel to libknet");
    }
    channel_ = descriptor;
    buffer_.resize(KNET_MAX_PACKET_SIZE);
    ready_->add(channel_, *this);
    return {};
}

std::string KnetTransport::configure(const KnetConfig& config) {
    sampler_->reset();
    std::string error = apply(config);
    if (error.empty()) {
        set_compression(config);
        config_ = config;
    } else if (const std::string stuck = apply(config_); !stuck.empty()) {
        error += ". Restoring the previous links failed too: " + stuck;
    }
    pass_log();
    return error;
}

std::string KnetTransport::apply(const KnetConfig& config) {
    knet_handle* knet = knet_->get();
    // Setting the MTU starts its discovery anew.
    const bool same_mtu = &config != &config_ && config.mtu == config_.mtu;
    if (::knet_handle_enable_access_lists(knet, config.block_unlisted_ips ? 1 : 0) != 0 ||
        ::knet_handle_pmtud_setfreq(knet, config.pmtud_interval) != 0 ||
        (!same_mtu && ::knet_handle_pmtud_set(knet, config.mtu) != 0)) {
        return knet_->failure("Cannot configure libknet");
    }
    std::string error = links_->assign(config.links, config.policy);
    const std::lock_guard lock(peers_mutex_);
    peers_.clear();
    for (const NodeId node : links_->hosts()) {
        if (node != setup_.self) {
            peers_.push_back(static_cast<std::uint16_t>(raw(node)));
        }
    }
    return error;
}

// Every receiver takes compressed and plain frames. So corosync runs on with a setting that libknet
// refuses, and a file that it ran must not stop this node.
void KnetTransport::set_compression(const KnetConfig& config) {
    knet_handle_compress_cfg compression{};
    config.compression_model.copy(compression.compress_model,
                                  sizeof compression.compress_model - 1);
    compression.compress_threshold = config.compression_threshold;
    compression.compress_level = config.compression_level;
    if (!same_compression(config, config_) &&
        ::knet_handle_compress(knet_->get(), &compression) != 0) {
        setup_.log({KnetLogLine::Level::kError, false,
                    knet_->failure("knet_compression_model " + config.compression_model +
                                   " is not in effect")});
    }
}

// The request for the reload may be among the queued frames, and the others get the new key by it.
std::string KnetTransport::use_keys(const KnetCrypto& sends, const KnetCrypto* also) {
    const auto deadline = std::chrono::steady_clock::now() + kDrainMax;
    int queued = 0;
    while (::ioctl(channel_, SIOCOUTQ, &queued) == 0 && queued > 0 &&
           std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
    return keys_->use(sends, also);
}

void KnetTransport::close() {
    if (!knet_) {
        return;
    }
    sampler_ = std::nullopt;
    if (channel_ >= 0) {
        ready_->remove(std::exchange(channel_, -1));
        ::knet_handle_setfwd(knet_->get(), 0);
    }
    if (const std::string error = links_->assign({}, config_.policy); !error.empty()) {
        setup_.log({KnetLogLine::Level::kError, false, error});
    }
    pass_log();
    ready_->remove(knet_->log_descriptor());
    links_.reset();
    keys_.reset();
    knet_.reset();
}

void KnetTransport::clear_counters() {
    if (sampler_->current() == nullptr) {
        return;  // libknet would block, and the sampler has logged that
    }
    sampler_->reset();
    ::knet_handle_clear_stats(knet_->get(), KNET_CLEARSTATS_HANDLE_AND_LINK);
}

void KnetTransport::pass_log() {
    for (const KnetLogLine& line : knet_->take_log()) {
        setup_.log(line);
    }
}

// On libknet's threads. A multicast goes to a list of the other nodes: to all hosts it would also
// come back through the loopback, and the ring has its own frames already.
int KnetTransport::route(std::span<const std::byte> frame, bool sending, std::uint16_t* hosts,
                         std::size_t& count) {
    if (frame.size() < kFrameHeaderBytes || node_at(frame, kTargetAt) >= KNET_MAX_HOST) {
        return kDrop;
    }
    if (const std::uint32_t target = node_at(frame, kTargetAt); target != 0) {
        *hosts = static_cast<std::uint16_t>(target);
        count = 1;
        return kListedHosts;
    }
    if (!sending) {
        return kAllHosts;
    }
    const std::lock_guard lock(peers_mutex_);
    std::ranges::copy(peers_, hosts);
    count = peers_.size();
    return peers_.empty() ? kDrop : kListedHosts;
}

void KnetTransport::queue(const Datagram& datagram) {
    const auto head = std::span(datagram.head).first(datagram.head_size);
    const auto body = datagram.body.bytes();
    send(datagram.to, head.empty() ? body : head, head.empty() ? body.first(0) : body);
}

void KnetTransport::send_to(LinkId link, const IpAddress& address,
                            std::span<const std::byte> datagram) {
    if (config_.links.empty() || config_.links.front().link != link) {
        return;
    }
    for (const Peer& peer : config_.links.front().peers) {
        if (peer.address.without_scope() == address.without_scope()) {
            send(peer.node, datagram, {});
        }
    }
}

// `head` starts with the frame's header, which is sent with `to` as its target.
void KnetTransport::send(NodeId to, std::span<const std::byte> head,
                         std::span<const std::byte> body) {
    if (channel_ < 0) {
        return;
    }
    const std::array<std::uint32_t, 1> target{raw(to)};
    std::array<iovec, 4> parts{part_of(head.first(kTargetAt)),
                               part_of(std::as_bytes(std::span(target))),
                               part_of(head.subspan(kFrameHeaderBytes)), part_of(body)};
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = parts.size();
    if (::sendmsg(channel_, &message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) {
        ++stats_.frames_sent;
        stats_.failed_in_a_row = 0;
    } else if (errno == EAGAIN || errno == ENOBUFS) {
        ++stats_.send_full;
    } else {
        ++stats_.send_errors;
        ++stats_.failed_in_a_row;
        stats_.last_send_error = errno;
    }
}

bool KnetTransport::receive_now() {
    if (std::exchange(receiving_, true)) {
        return false;
    }
    std::size_t count = 0;
    for (; count < kFramesPerBatch && channel_ >= 0; ++count) {
        const ssize_t size = ::recv(channel_, buffer_.data(), buffer_.size(), MSG_DONTWAIT);
        if (size <= 0) {
            stats_.receive_errors += size < 0 && errno == EAGAIN ? 0 : 1;
            break;
        }
        accept(std::span(buffer_).first(static_cast<std::size_t>(size)));
    }
    std::ranges::move(tokens_, std::back_inserter(frames_));
    tokens_.clear();
    if (!frames_.empty()) {
        setup_.listener->on_frames(frames_);
    }
    frames_.clear();
    receiving_ = false;
    return count == kFramesPerBatch;
}

// The filter has checked that the frame has a header, and libknet that a listed node sent it.
void KnetTransport::accept(std::span<const std::byte> frame) {
    const KnetLinkConfig& first = config_.links.front();
    const auto named =
        std::ranges::find(first.peers, NodeId{node_at(frame, kSenderAt)}, &Peer::node);
    if (setup_.intercept(first.link, named != first.peers.end() ? named->address : IpAddress{},
                         frame)) {
        return;
    }
    ++stats_.frames_received;
    const auto type = peek_type(frame);
    const bool token = type && (*type == FrameType::kOrfToken || *type == FrameType::kCommitToken);
    (token ? tokens_ : frames_).push_back({LinkId{}, pool_->copy(frame), kNoNode});
}

}  // namespace totem::net
