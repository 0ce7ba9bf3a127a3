// RejoinAgent: runs the Reconciler of reconfig/rejoin in the daemon. It takes its datagrams off the
// ring's sockets, keeps its record, and has a fetched corosync.conf installed by a thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "reconfig/rejoin/executor.h"
#include "totem/ipc/line_limit.h"
#include "totem/net/datagram_seal.h"
#include "totem/net/frame_transport.h"
#include "totem/net/networks.h"
#include "totem/process/log.h"
#include "totemd/diagnosis_agent.h"
#include "totemd/fetched_config.h"
#include "totemd/services.h"
#include "totemd/state/config_sync.h"
#include "totemd/state/host_facts.h"
#include "totemd/state/records_store.h"
#include "totemd/worker.h"

namespace totem::daemon {

class RejoinAgent final : private reconfig::rejoin::Executor::Host {
  public:
    // All must outlive the agent.
    struct Parts {
        boost::asio::io_context& io;
        net::FrameTransport& networks;
        const net::Networks& udp;  // the same, or the links below knet
        Services& services;
        const Configuration& configuration;  // the running one
        const CommandLine& command_line;
        process::Log& log;
        DiagnosisAgent& diagnosis;
    };
    // Called from the loop when a fetched file is to be used.
    using OnInstalled = std::function<void(const Installed& installed)>;

    // Reads the stored origin of the running file.
    RejoinAgent(const Parts& parts, OnInstalled on_installed);
    ~RejoinAgent() override = default;  // waits for an installation that is under way
    RejoinAgent(const RejoinAgent&) = delete;
    RejoinAgent& operator=(const RejoinAgent&) = delete;
    RejoinAgent(RejoinAgent&&) = delete;
    RejoinAgent& operator=(RejoinAgent&&) = delete;

    // On a sealed ring, before the links open and whenever the keys change.
    void set_keys(std::vector<net::ClusterKey> keys);
    // The links of `resolved`, set up to pass their datagrams through this agent.
    [[nodiscard]] std::vector<net::LinkConfig> links(const config::ResolvedConfig& resolved);
    // Before configure(), at the first start since the machine has booted.
    void on_boot() { core_.on_boot(); }
    // Once the links are open, and after each reload.
    void configure();
    // See reconfig/rejoin/reload_order.h.
    [[nodiscard]] bool reload_waits(const Configuration& next) const;
    void on_reload_failed() { core_.on_refused(); }
    // Whenever members or quorum may have changed.
    void follow_ring() { step({}); }
    // The ring's own comparison of versions is stopping the daemon, because a member that runs
    // corosync has a newer file. Returns whether a restart can still fetch it;
    // if not, logs how to copy it.
    [[nodiscard]] bool restart_helps(bool may_restart);
    // The daemon is leaving.
    void stop();

    // Whether a frame of the ring to that node must not be sent.
    [[nodiscard]] bool withholds(NodeId to) const { return core_.withholds(to); }
    // Sees every datagram of another node first. True: the transport drops it.
    [[nodiscard]] bool intercept(LinkId link, const net::IpAddress& source,
                                 std::span<const std::byte> datagram);

  private:
    using Record = reconfig::rejoin::Executor::Record;

    [[nodiscard]] std::string path_of(Record record) const;
    [[nodiscard]] reconfig::rejoin::Origin read_origin() const;
    [[nodiscard]] NodeId sender_at(const reconfig::rejoin::Endpoint& from) const;
    void step(reconfig::rejoin::Effects effects);
    void on_synced(int error);
    void show_stored_versions();
    void send(const reconfig::rejoin::Outgoing& outgoing) override;
    void report(const reconfig::rejoin::Notice& notice) override;
    void write(Record record, std::string text) override;
    void reset_expected() override { parts_.services.reset_expected(); }
    void set_former_votes(const std::optional<votequorum::FormerVotes::Table>& votes) override {
        parts_.services.set_former_votes(votes);
    }
    void install(reconfig::rejoin::Fetched file) override;
    void finish(const reconfig::rejoin::Fetched& file, const Result<Installed>& outcome);

    [[nodiscard]] static bool whole_stack_installed();

    Parts parts_;
    const bool has_pvecm_ = whole_stack_installed();
    const OnInstalled on_installed_;
    HostFacts facts_;
    reconfig::rejoin::Reconciler core_;
    reconfig::rejoin::Executor executor_{core_, *this};
    ConfigSync sync_;
    // Without a pause: a keeper that loses power must know later that the last sleeper had left.
    RecordsStore confirmed_store_{path_of(Record::kConfirmed), false, std::chrono::seconds(0)};
    RecordsStore origin_store_{path_of(Record::kOrigin), false, std::chrono::seconds(0)};
    std::optional<net::DatagramSeal> seal_;
    boost::asio::steady_timer timer_;
    ipc::LineLimit line_limit_;
    bool running_ = false;  // from configure() to stop()
    Worker installer_;
};

}  // namespace totem::daemon
