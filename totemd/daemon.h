// One run of totemd, from a good configuration to the end: opens everything, runs the driver,
// answers signals and administrators, and leaves in order.
//
// Source: config.md 9, 12, 13, 15; ipc.md 15; samples/log-*.txt, kill-shutdown.txt.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/core/frame.h"
#include "totem/core/result.h"
#include "totem/group/stack.h"
#include "totem/ipc/server.h"
#include "totem/link/rollback_watch.h"
#include "totem/net/networks.h"
#include "totem/net/packet_seal.h"
#include "totem/process/log.h"
#include "totem/process/process.h"
#include "totemd/configuration.h"
#include "totemd/diagnosis_agent.h"
#include "totemd/driver.h"
#include "totemd/duplicate_id_watch.h"
#include "totemd/knet_setup.h"
#include "totemd/map_settings.h"
#include "totemd/options.h"
#include "totemd/rejoin_agent.h"
#include "totemd/reloader.h"
#include "totemd/report/flight_recorder.h"
#include "totemd/report/forming_report.h"
#include "totemd/report/link_watch.h"
#include "totemd/report/network_status.h"
#include "totemd/report/notice_text.h"
#include "totemd/report/pause_report.h"
#include "totemd/report/resource_monitor.h"
#include "totemd/report/ring_watch.h"
#include "totemd/report/statistics.h"
#include "totemd/services.h"
#include "totemd/slow_work.h"
#include "totemd/state/key_ring.h"
#include "totemd/state/number_store.h"
#include "totemd/state/ring_number_memo.h"

namespace totem::daemon {

using process::Failure;
using process::Log;
using process::Severity;

class Daemon final : private DriverListener {
  public:
    // `log` must outlive it.
    Daemon(CommandLine command_line, Configuration configuration, Log& log);
    ~Daemon() override;
    Daemon(const Daemon&) = delete;
    Daemon& operator=(const Daemon&) = delete;
    Daemon(Daemon&&) = delete;
    Daemon& operator=(Daemon&&) = delete;

    // Everything that can fail; the ring is not joined yet.
    [[nodiscard]] Result<void, Failure> open();
    // Joins the ring and runs until told to stop. `restarted`: this process has run one before.
    // Returns the exit status, or nothing if a new Daemon is to start from the file.
    [[nodiscard]] std::optional<int> run(bool restarted);
    // Where that new Daemon's configuration comes from.
    [[nodiscard]] const ConfigurationSource& source() const noexcept { return reloader_.source(); }

  private:
    // DriverListener
    void on_persist(std::uint64_t ring_seq) override;
    void on_notice(const group::Notice& notice) override;
    void on_trace(const Trace& trace) override;
    void on_host_request(const group::HostRequest& request) override;
    void on_link_change(LinkId link, bool up) override;
    void on_path_change(const link::PathChange& change) override;
    void on_seal_event(const net::SealEvent& event) override;
    void on_path_frame(const Received& received) override;
    void on_stranger(NodeId node, const net::IpAddress& source) override;
    [[nodiscard]] bool awaits_parts() const override { return services_.cpg_door().awaits_parts(); }
    void on_overload(group::ConnectionId client) override {
        statistics_.clients().count_overload(client);
    }
    void before_effects() override;
    [[nodiscard]] bool withholds(const Datagram& datagram) override {
        return rejoin_.withholds(datagram.to) || id_watch_.withholds(datagram);
    }
    void on_ready() override;

    [[nodiscard]] Result<void, Failure> open_seal();
    [[nodiscard]] Result<void, Failure> open_link();
    [[nodiscard]] Result<void, Failure> open_doors();
    [[nodiscard]] Result<void, Failure> open_ring_id();
    [[nodiscard]] Result<void, Failure> open_votes();
    void tell_of_services(std::string_view what, bool numbers);
    // Names whom this node sends to, or no longer; `before`: those of the last configuration.
    void tell_of_peers(const std::vector<config::ResolvedNode>& before);
    void wait_for_signal();
    void watch_counters();
    void on_signal(int signal);
    [[nodiscard]] NumberStore::Warn store_warning(std::string_view subsystem);
    void on_persisted(std::uint64_t seq, const std::string& problem);
    void give_up_id(const std::string& why);
    void stop(int exit_status);
    void on_installed(const Installed& installed);
    void leave();
    void run_until(std::chrono::milliseconds limit, const std::function<bool()>& done);
    void reopen_logs(std::optional<std::uint32_t> token);
    void start_reload(std::uint32_t token);
    [[nodiscard]] bool reload_waits(const Configuration& next);
    void finish_reload(std::uint32_t token, Reloader::Outcome& outcome);
    // Returns why the links of a reload cannot be used; empty: they are in use now.
    // Without `crypto`, knet keeps its keys.
    [[nodiscard]] std::string change_links(const Configuration& next,
                                           const net::KnetCrypto* crypto);
    void apply(Reloaded fresh);
    [[nodiscard]] std::string apply_settings(Configuration next);
    void run_with(Configuration next);
    void use_keys();
    // Tells the link layer of the links that are open; `before`: those of the last configuration.
    void use_links(const std::vector<config::ResolvedLink>& before);
    void dump_state();
    void reply(std::uint32_t token, std::uint32_t error);
    void say(Severity severity, std::string_view subsystem, std::string_view text);
    [[nodiscard]] Log::Done when_logs_are_open(Log::Done done);
    [[nodiscard]] ipc::ServerOptions server_options();
    [[nodiscard]] std::string state_directory() const;
    [[nodiscard]] std::string storing() const;
    [[nodiscard]] std::string reading() const;

    // The way into the loop for another thread, which may outlive it.
    struct Entrance {
        std::mutex mutex;
        boost::asio::io_context* io = nullptr;  // null: closed
    };

    const CommandLine command_line_;
    Configuration configuration_;
    Log& log_;
    boost::asio::io_context io_{1};
    std::shared_ptr<Entrance> entrance_ = std::make_shared<Entrance>();
    FramePool pool_;
    Services services_;
    group::Stack stack_;
    net::ReadySet ready_{io_};
    KeyRing keys_;
    std::unique_ptr<net::PacketSeal> seal_;
    link::RollbackWatch rollback_watch_;
    net::Networks link_{io_, ready_, pool_};
    KnetSetup knet_{{io_, link_, pool_, services_, log_}};
    // knet sends its packets over link_.
    net::FrameTransport& transport_ =
        configuration_.knet() ? static_cast<net::FrameTransport&>(knet_.transport()) : link_;
    Statistics statistics_;
    ResourceMonitor resources_;
    ipc::Server server_;
    NetworkStatus network_status_{stack_, link_, knet_.transport()};
    DiagnosisAgent diagnosis_{
        {io_, stack_, services_, transport_, knet_.transport(), configuration_, log_}};
    Driver driver_;
    RingWatch ring_watch_;
    LinkWatch link_watch_;
    DuplicateIdWatch id_watch_;
    FlightRecorder flight_recorder_;
    FormingReport forming_report_;
    PauseReport pause_report_;
    NoticeLimit notice_limit_;
    boost::asio::signal_set signals_;
    boost::asio::steady_timer counters_timer_;
    std::unique_ptr<RingNumberMemo> memo_;
    std::unique_ptr<NumberStore> ring_ids_;
    std::unique_ptr<NumberStore> votes_;  // with expected_votes_tracking
    std::uint64_t stored_ring_seq_ = 0;
    std::uint64_t asked_ring_seq_ = 0;  // last asked to be made durable
    std::set<NodeId> announced_leave_;  // since the last membership
    SlowWork slow_work_;
    Reloader reloader_;
    RejoinAgent rejoin_{
        {io_, transport_, link_, services_, configuration_, command_line_, log_, diagnosis_},
        [this](const Installed& installed) { on_installed(installed); }};
    MapSettings settings_{{io_, services_.map(), configuration_, reloader_.source(), log_},
                          std::bind_front(&Daemon::apply_settings, this)};
    bool restarted_ = false;
    bool restart_ = false;  // once it has stopped
    bool stopping_ = false;
    int exit_status_ = 0;
};

}  // namespace totem::daemon
