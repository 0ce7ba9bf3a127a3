// KnetTransport: carries the ring's frames as knet's packets over our UDP links.
//
// It is the host of knet's core. It gives the core a timer, authenticates each datagram before the
// core sees it, and encrypts what the core sends. All of it runs on the protocol thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "totem/core/result.h"
#include "totem/knet/port.h"
#include "totem/net/frame_transport.h"
#include "totem/net/knet_compression.h"
#include "totem/net/knet_crypto.h"
#include "totem/net/knet_text.h"
#include "totem/net/networks.h"

namespace totem::net {

// One kind of work on data packets, for `stats.knet.handle`.
struct KnetWork {
    std::uint64_t packets = 0;
    std::uint64_t plain_bytes = 0;
    std::uint64_t result_bytes = 0;  // encrypted or compressed
    std::uint64_t nanoseconds = 0;
    std::uint64_t shortest = std::numeric_limits<std::uint64_t>::max();
    std::uint64_t longest = 0;

    void count(std::size_t plain, std::size_t result, std::chrono::steady_clock::time_point began);
};

struct KnetCounters {
    KnetWork encrypted;
    KnetWork decrypted;
    KnetWork compressed;
    KnetWork decompressed;
    std::uint64_t uncompressed = 0;  // frames that compression made no smaller
};

class KnetTransport final : public FrameTransport, private Framing, private knet::Host {
  public:
    using Log = std::function<void(const KnetLogLine& line)>;

    // All must outlive the transport. It opens and closes `networks`.
    KnetTransport(boost::asio::io_context& io, Networks& networks, FramePool& pool, Log log);
    KnetTransport(const KnetTransport&) = delete;
    KnetTransport& operator=(const KnetTransport&) = delete;
    KnetTransport(KnetTransport&&) = delete;
    KnetTransport& operator=(KnetTransport&&) = delete;
    ~KnetTransport() override;

    // Sends with `sends`, and accepts only that and `also`, which may be null. Frames that are
    // queued still leave with the old key. The first call precedes configure().
    void use_keys(std::shared_ptr<KnetCipher> sends, std::shared_ptr<KnetCipher> also);

    struct Settings {
        std::vector<LinkConfig> links;
        knet::Config core;  // without the protection and the incarnation
        int compression_level = 0;
    };
    // Opens the transport, or applies a reload. After an error nothing has changed.
    [[nodiscard]] Result<void, LinkError> configure(Settings settings, LinkListener& listener);
    void on_interface(const LinkChange& change);

    void queue(const Datagram& datagram) override;
    void flush() override;
    void send_to(LinkId link, const IpAddress& address,
                 std::span<const std::byte> datagram) override;
    bool receive_now() override { return networks_->receive_now(); }
    void close() override;
    [[nodiscard]] bool any_up() const override { return networks_->any_up(); }
    [[nodiscard]] LinkStats stats() const override { return networks_->stats(); }

    // Null before the first configure(), and so with another transport.
    [[nodiscard]] const knet::Port* port() const noexcept { return port_ ? &*port_ : nullptr; }
    [[nodiscard]] const KnetCounters& counters() const noexcept { return counters_; }
    // The packets for `peer` that the kernel has refused.
    [[nodiscard]] std::uint64_t unsent(NodeId peer, LinkId link) const;
    void clear_counters();

  private:
    struct Timer;
    // Of the packets from a peer's address that no key opens.
    struct Refusals {
        std::optional<Instant> since;  // absent: a good one has come after them
        Instant next_report{};
    };

    // Framing
    [[nodiscard]] Opened open(const Source& source, std::span<const std::byte> datagram) override;
    void on_batch_end() override { flush(); }

    // knet::Host
    [[nodiscard]] std::uint32_t route_mtu(NodeId peer, LinkId link) override;
    [[nodiscard]] FrameRef compress(std::span<const std::byte> frame) override;
    [[nodiscard]] FrameRef decompress(std::uint8_t model,
                                      std::span<const std::byte> frame) override;

    [[nodiscard]] FrameRef authenticate(std::span<const std::byte> datagram);
    void refuse(const Source& source, std::span<const std::byte> datagram);
    void queue_packets();
    void report(const knet::Event& event);
    void arm_timer();

    Networks* networks_;
    FramePool* pool_;
    Log log_;
    LinkListener* listener_ = nullptr;  // null: not open
    std::shared_ptr<KnetCipher> sends_;
    std::shared_ptr<KnetCipher> also_;
    KnetCompression compression_;
    std::optional<knet::Port> port_;
    knet::Effects effects_;
    std::vector<FrameRef> protected_;  // parallel to effects_.packets; empty: not needed yet
    std::shared_ptr<Timer> timer_;
    KnetCounters counters_;
    std::map<NodeId, Refusals> refusals_;
    std::map<NodeId, Instant> next_duplicate_report_;
    std::map<std::pair<NodeId, LinkId>, std::uint64_t> unsent_when_cleared_;
};

}  // namespace totem::net
