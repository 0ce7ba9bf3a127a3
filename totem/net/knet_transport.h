// KnetTransport: carries the ring's frames over libknet, the way corosync does.
//
// libknet chooses links, fragments, compresses and encrypts on threads of its own. Frames pass to
// and from them through a socket pair. The only code of ours that those threads run is the filter,
// which reads a frame's destination from its header. Everything else here is for the protocol
// thread alone.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <sys/types.h>
#include <vector>

#include "totem/net/frame_transport.h"
#include "totem/net/knet_crypto.h"
#include "totem/net/knet_links.h"
#include "totem/net/knet_sampler.h"

namespace totem::net {

// What a reload can change.
struct KnetConfig {
    std::vector<KnetLinkConfig> links;
    KnetPolicy policy = KnetPolicy::kPassive;
    bool block_unlisted_ips = true;
    std::uint32_t pmtud_interval = 30;  // seconds
    std::uint32_t mtu = 0;              // 0 = discovered
    std::string compression_model = "none";
    std::uint32_t compression_threshold = 0;
    std::int32_t compression_level = 0;
};

// Errors are one line for the log; empty means success.
class KnetTransport final : public FrameTransport, private Readable {
  public:
    struct Setup {
        NodeId self = kNoNode;
        KnetHandle::Privileges privileges = KnetHandle::Privileges::kRequired;
        std::uint8_t dscp = 0;  // 0: libknet's default
        LinkListener* listener = nullptr;
        // Runs on the thread that creates libknet's threads, which inherit its settings.
        std::function<void()> on_thread_start = [] {};
        std::function<void(const KnetLogLine& line)> log = [](const KnetLogLine&) {};
        // As LinkConfig::intercept. `source` is the first link's address of the node that the frame
        // names, which need not be the sender of a retransmission.
        std::function<bool(LinkId link, const IpAddress& source, std::span<const std::byte> frame)>
            intercept = [](LinkId, const IpAddress&, std::span<const std::byte>) { return false; };
    };

    // Both must outlive the transport.
    KnetTransport(ReadySet& ready, FramePool& pool) : ready_(&ready), pool_(&pool) {}
    KnetTransport(const KnetTransport&) = delete;
    KnetTransport& operator=(const KnetTransport&) = delete;
    KnetTransport(KnetTransport&&) = delete;
    KnetTransport& operator=(KnetTransport&&) = delete;
    ~KnetTransport() override { close(); }

    // Starts libknet with its key and without links, so no packet ever leaves without the key.
    [[nodiscard]] std::string open(Setup setup, const KnetCrypto& crypto);
    // After an error the previous configuration stays.
    [[nodiscard]] std::string configure(const KnetConfig& config);

    // Between open() and close().
    [[nodiscard]] bool is_open() const noexcept { return knet_ != nullptr; }
    [[nodiscard]] std::string check_key(const KnetCrypto& crypto) { return keys_->check(crypto); }
    // As KnetCryptoSlots::use(). Frames that are queued still leave with the old key.
    [[nodiscard]] std::string use_keys(const KnetCrypto& sends, const KnetCrypto* also);
    [[nodiscard]] KnetSampler& sampler() const { return *sampler_; }
    [[nodiscard]] std::vector<KnetCounter> counters() const { return links_->handle_counters(); }
    void set_debug(bool debug) { knet_->set_debug(debug); }
    void clear_counters();

    void queue(const Datagram& datagram) override;
    void flush() override {}
    // libknet chooses the link, so only the copy for the first link is sent. An address outside the
    // node list cannot be reached.
    void send_to(LinkId link, const IpAddress& address,
                 std::span<const std::byte> datagram) override;
    bool receive_now() override;
    // Waits until libknet has sent what is queued, such as a leave message: about a second.
    void close() override;
    [[nodiscard]] bool any_up() const override { return is_open(); }
    [[nodiscard]] LinkStats stats() const override { return stats_; }

  private:
    struct LogReader final : Readable {
        explicit LogReader(KnetTransport& owner) : transport(&owner) {}
        void on_readable() override { transport->pass_log(); }
        KnetTransport* transport;
    };

    void on_readable() override { receive_now(); }
    [[nodiscard]] Rank rank() const noexcept override { return Rank::kFirst; }

    [[nodiscard]] std::string open_channel();
    [[nodiscard]] std::string apply(const KnetConfig& config);
    void set_compression(const KnetConfig& config);
    [[nodiscard]] int route(std::span<const std::byte> frame, bool sending, std::uint16_t* hosts,
                            std::size_t& count);
    void send(NodeId to, std::span<const std::byte> head, std::span<const std::byte> body);
    void accept(std::span<const std::byte> frame);
    void pass_log();

    ReadySet* ready_;
    FramePool* pool_;
    Setup setup_;
    KnetConfig config_;
    std::unique_ptr<KnetHandle> knet_;
    std::optional<KnetCryptoSlots> keys_;
    std::optional<KnetLinks> links_;
    mutable std::optional<KnetSampler> sampler_;
    LogReader log_reader_{*this};
    int channel_ = -1;  // our end of the socket pair; libknet owns it

    std::mutex peers_mutex_;            // the filter reads peers_ on libknet's threads
    std::vector<std::uint16_t> peers_;  // the other nodes

    std::vector<std::byte> buffer_;  // for one received frame
    std::vector<Received> frames_;   // of the present batch: everything but tokens
    std::vector<Received> tokens_;
    bool receiving_ = false;
    LinkStats stats_;
};

}  // namespace totem::net
