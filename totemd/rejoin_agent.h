// RejoinAgent: runs the cores of totem/rejoin in the daemon. It takes their datagrams off the
// ring's sockets, and has a fetched corosync.conf installed by a thread of its own.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/ipc/line_limit.h"
#include "totem/net/datagram_seal.h"
#include "totem/net/frame_transport.h"
#include "totem/process/log.h"
#include "totem/rejoin/responder.h"
#include "totem/rejoin/version_check.h"
#include "totemd/diagnosis_agent.h"
#include "totemd/fetched_config.h"
#include "totemd/services.h"

namespace totem::daemon {

class RejoinAgent {
  public:
    // All must outlive the agent.
    struct Parts {
        boost::asio::io_context& io;
        net::FrameTransport& networks;
        const Services& services;
        const Configuration& configuration;  // the running one
        const CommandLine& command_line;
        process::Log& log;
        DiagnosisAgent& diagnosis;
    };
    // Called from the loop when a newer file is in place and is to be used.
    using OnInstalled = std::function<void(bool needs_restart)>;

    RejoinAgent(const Parts& parts, OnInstalled on_installed);
    ~RejoinAgent();  // waits for an installation that is under way
    RejoinAgent(const RejoinAgent&) = delete;
    RejoinAgent& operator=(const RejoinAgent&) = delete;
    RejoinAgent(RejoinAgent&&) = delete;
    RejoinAgent& operator=(RejoinAgent&&) = delete;

    // On a sealed ring, before the links open and whenever the keys change.
    void set_keys(std::vector<net::ClusterKey> keys);
    // The links of `resolved`, set up to pass their datagrams through this agent.
    [[nodiscard]] std::vector<net::LinkConfig> links(const config::ResolvedConfig& resolved);
    // Once the links are open, and after each reload.
    void configure();
    // Whenever the membership may have changed.
    void note_members();
    // The ring's own comparison of versions is stopping the daemon, so the agent has missed a newer
    // file. Returns whether a restart can still fetch it; if not, logs how to copy it.
    [[nodiscard]] bool restart_helps(bool restarted_before);
    // The daemon is leaving.
    void stop();

    // Whether frames of the ring must not be sent.
    [[nodiscard]] bool muted() const noexcept { return muted_; }
    // Sees every datagram of another node first. True: the transport drops it.
    [[nodiscard]] bool intercept(LinkId link, const net::IpAddress& source,
                                 std::span<const std::byte> datagram);

  private:
    [[nodiscard]] rejoin::RingState ring_state() const;
    void step(rejoin::Effects effects = {});
    void send(const rejoin::Outgoing& outgoing);
    void report(const rejoin::Notice& notice);
    void install(rejoin::Fetched file);
    void finish(const rejoin::Fetched& file, const Result<Installed, std::string>& outcome);

    Parts parts_;
    const OnInstalled on_installed_;
    rejoin::Setup setup_;
    rejoin::Responder responder_{setup_};
    rejoin::VersionCheck check_;
    std::optional<net::DatagramSeal> seal_;
    boost::asio::steady_timer timer_;
    ipc::LineLimit line_limit_;
    std::thread installer_;  // joinable until its result has been handled
    bool met_others_ = false;
    bool muted_ = false;
    bool stopped_ = false;
};

}  // namespace totem::daemon
