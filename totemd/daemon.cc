#include "totemd/daemon.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <sys/random.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <boost/asio/post.hpp>

#include "reconfig/rejoin/ring_state.h"
#include "totem/core/stats.h"
#include "totem/core/text.h"
#include "totem/process/last_words.h"
#include "totem/process/read_file.h"
#include "totemd/exit_codes.h"
#include "totemd/ipc_services.h"
#include "totemd/link_config.h"
#include "totemd/preflight.h"
#include "totemd/report/notice_text.h"
#include "totemd/report/path_text.h"

namespace totem::daemon {

namespace {

// How long a stop waits for the clients' connections to close, and then for others to hear that
// this node's processes left their groups. Meanwhile this node is a member that does its part.
constexpr std::chrono::milliseconds kCloseClients{2000};
constexpr std::chrono::milliseconds kLeaveGroups{1000};
constexpr std::chrono::milliseconds kLookAgain{5};
// A client that reads nothing for so long is named in the log.
constexpr std::chrono::milliseconds kNameClientsAfter{1000};
// How often those who follow counters are told, as corosync does.
constexpr std::chrono::milliseconds kCountersEvery{1500};
// However long threads, disks or the resolver take.
constexpr std::chrono::seconds kEndAtMost{10};

RingConfig with_seed(RingConfig ring) {
    static_cast<void>(!::getrandom(&ring.seed, sizeof ring.seed, 0));
    return ring;
}

Severity severity_of(ipc::LogLevel level) {
    switch (level) {
        case ipc::LogLevel::kError:
            return Severity::kError;
        case ipc::LogLevel::kWarning:
            return Severity::kWarning;
        case ipc::LogLevel::kNotice:
            return Severity::kNotice;
        case ipc::LogLevel::kInfo:
            return Severity::kInfo;
        case ipc::LogLevel::kDebug:
            break;
    }
    return Severity::kDebug;
}

}  // namespace

Daemon::Daemon(CommandLine command_line, Configuration configuration, Log& log)
    : command_line_(std::move(command_line)),
      configuration_(std::move(configuration)),
      log_(log),
      services_(configuration_),
      stack_(with_seed(configuration_.resolved.ring), pool_, traces_for_log() | traces_to_record()),
      statistics_(stack_, transport_, knet_.transport()),
      resources_(
          services_.map(),
          [](const std::string& path) {
              const auto text = process::read_file(path);
              return text ? *text : std::string();
          },
          [this](const std::string& text) { say(Severity::kWarning, "MON", text); }),
      server_(server_options()),
      driver_({io_, ready_, pool_, stack_, transport_, server_, *this},
              configuration_.resolved.self),
      ring_watch_(io_, stack_.node(),
                  [this](const std::string& text) { say(Severity::kNotice, "TOTEM", text); }),
      link_watch_(io_, transport_,
                  [this](const std::string& text) { say(Severity::kWarning, "TOTEM", text); }),
      id_watch_(io_, configuration_.resolved.self,
                [this](const std::string& why) { give_up_id(why); }),
      signals_(io_),
      counters_timer_(io_),
      slow_work_(io_, [this](const std::string& text) { say(Severity::kWarning, "MAIN", text); }),
      reloader_(io_, configuration_, source_of(command_line_),
                std::bind_front(&Daemon::reload_waits, this),
                [this](std::uint32_t token, Reloader::Outcome& outcome) {
                    finish_reload(token, outcome);
                }) {
    entrance_->io = &io_;
    services_.add_to(stack_);
    services_.cmap_door().set_stats(statistics_);
    statistics_.set_filler(std::bind_front(&DiagnosisAgent::fill, &diagnosis_));
    services_.set_networks(network_status_);
    process::LastWords::set_evidence([this] { return flight_recorder_.lines(now()); });
}

Daemon::~Daemon() {
    process::LastWords::set_evidence({});
    {
        const std::lock_guard lock(entrance_->mutex);
        entrance_->io = nullptr;
    }
    transport_.close();
}

ipc::ServerOptions Daemon::server_options() {
    ipc::ServerOptions options;
    options.services = ipc_services(services_.doors());
    options.name_suffix = command_line_.door_suffix();
    options.named_after = kNameClientsAfter;
    options.on_counters = [this](const ipc::ClientCounters& counters) {
        statistics_.clients().on_counters(counters);
    };
    options.log = [this](ipc::LogLevel level, std::string_view subsystem, const std::string& text) {
        log_.write(severity_of(level), subsystem, text);
    };
    process::Scheduling wish = scheduling_of(configuration_.cluster);
    wish.below = 1;
    options.on_thread_start = [wish] {
        process::become_helper("totemd-clients");
        static_cast<void>(process::set_scheduling(wish));
    };
    return options;
}

std::string Daemon::state_directory() const {
    return daemon::state_directory(command_line_, configuration_);
}

void Daemon::say(Severity severity, std::string_view subsystem, std::string_view text) {
    log_.write(severity, subsystem, text);
}

// ---- start
// ------------------------------------------------------------------------------------------

Result<void, Failure> Daemon::open() {
    for (const auto step : {&Daemon::open_seal, &Daemon::open_ring_id, &Daemon::open_votes,
                            &Daemon::open_link, &Daemon::open_doors}) {
        if (auto done = (this->*step)(); !done) {
            return done;
        }
    }
    return {};
}

Result<void, Failure> Daemon::open_link() {
    say(Severity::kNotice, "TOTEM", transport_text(configuration_.resolved.transport));
    net::KnetCrypto first;
    if (configuration_.knet()) {
        auto crypto = knet_crypto(configuration_.cluster, command_line_.key_path());
        if (!crypto) {
            return std::unexpected{Failure{crypto.error(), kExitConfiguration}};
        }
        first = std::move(*crypto);
    } else if (seal_) {
        say(Severity::kNotice, "TOTEM", "secauth: on: every frame is sealed (libsodium AEAD)");
    }
    if (std::string error = change_links(configuration_, &first); !error.empty()) {
        return std::unexpected{Failure{std::move(error), kExitTotem}};
    }
    use_links({});
    return {};
}

Result<void, Failure> Daemon::open_doors() {
    const auto started = server_.start();
    if (!started) {
        return std::unexpected{Failure{started.error(), kExitServices}};
    }
    if (services_.votes()) {
        say(Severity::kNotice, "QUORUM", "Using quorum provider corosync_votequorum");
    }
    tell_of_services("loaded", true);
    for (const config::ResolvedLink& network : configuration_.resolved.links) {
        say(Severity::kInfo, "TOTEM", configured_link_text(network));
    }
    tell_of_peers({});
    return {};
}

void Daemon::tell_of_services(std::string_view what, bool numbers) {
    for (const LogLine& line : service_lines(what, services_.votes(), numbers)) {
        say(line.severity, line.subsystem, line.text);
    }
}

std::optional<int> Daemon::run(bool restarted) {
    restarted_ = restarted;
    for (const int signal : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR2}) {
        signals_.add(signal);
    }
    wait_for_signal();
    // Last, so that the threads that have been started do not inherit it.
    say(Severity::kInfo, "MAIN", process::set_scheduling(scheduling_of(configuration_.cluster)));
    ring_watch_.configure(configuration_.resolved.timers);
    link_watch_.start();
    // A sealed ring keeps its members, and no replayed frame may end a start (C3). knet drops the
    // packets of a second machine with the same id.
    if (!seal_ && !configuration_.knet()) {
        id_watch_.start(configuration_.resolved.ring.token +
                        configuration_.resolved.ring.consensus);
    }
    watch_counters();
    diagnosis_.start(restarted);
    rejoin_.configure();
    driver_.input(Input(Start{stored_ring_seq_}));
    if (!stopping_) {
        driver_.run();
    }
    leave();
    return restart_ ? std::nullopt : std::optional(exit_status_);
}

// ---- what the driver tells
// --------------------------------------------------------------------------

void Daemon::on_notice(const group::Notice& notice) {
    for (const LogLine& line : notice_limit_.lines(std::chrono::steady_clock::now(), notice)) {
        say(line.severity, line.subsystem, line.text);
    }
    if (notice.kind == group::Notice::Kind::kMalformedRequest) {
        statistics_.clients().count_invalid(
            group::ConnectionId{static_cast<std::uint32_t>(notice.a)});
    }
    diagnosis_.on_notice(notice);
    if (reconfig::rejoin::changes_ring_state(notice)) {
        rejoin_.follow_ring();
    }
    if (notice.kind == group::Notice::Kind::kConfigVersionTooOld) {
        restart_ =
            !stopping_ && rejoin_.restart_helps(!restarted_ && stack_.fencing_client().empty());
    }
    if (notice.kind == group::Notice::Kind::kQuorumGained) {
        id_watch_.on_quorum();
    }
    if (notice.kind == group::Notice::Kind::kMembershipFormed) {
        std::vector<NodeId> failed = notice.others;
        std::erase_if(failed, [this](NodeId node) { return announced_leave_.contains(node); });
        announced_leave_.clear();
        if (!failed.empty()) {
            say(Severity::kNotice, "TOTEM",
                "Failed to receive the leave message. failed: " + to_string(failed));
        }
    }
}

void Daemon::on_trace(const Trace& trace) {
    flight_recorder_.add(now(), trace);
    id_watch_.on_trace(trace);
    diagnosis_.recorder().on_trace(trace);
    if (trace.kind == TraceKind::kLeft) {
        announced_leave_.insert(trace.peer);
    } else if (trace.kind == TraceKind::kRequested) {
        ring_watch_.on_requested(trace.a);
    } else if (trace.kind == TraceKind::kPaused) {
        const Duration late{static_cast<Duration::rep>(trace.a)};
        const auto end = std::chrono::system_clock::now();
        const auto [least, most] = driver_.take_pause(late);
        statistics_.on_pause(end, least);
        const std::string text = pause_report_.on_pause(
            {now(), least, most, Duration{static_cast<Duration::rep>(trace.b)}, end - least});
        if (!text.empty()) {
            say(Severity::kWarning, "MAIN", text);
        }
    } else if (trace.kind == TraceKind::kState && static_cast<State>(trace.b) == State::kGather) {
        const std::string text = forming_report_.on_gather(
            now(), static_cast<GatherReason>(trace.c), stack_.node().stats());
        if (!text.empty()) {
            say(Severity::kWarning, "MAIN", text);
        }
    }
    if (const auto line =
            notice_limit_.line(std::chrono::steady_clock::now(), diagnosis_.with_own_cause(trace),
                               configuration_.resolved.ring)) {
        say(line->severity, line->subsystem, line->text);
    }
}

void Daemon::on_link_change(LinkId link, bool up) {
    diagnosis_.recorder().on_interface(link, up);
    knet_.transport().on_interface({link, up});
    const auto& links = configuration_.resolved.links;
    const auto network = std::ranges::find(links, link, &config::ResolvedLink::number);
    say(up ? Severity::kNotice : Severity::kWarning, "TOTEM",
        totem::text("The network interface [{}] is now {}.", network->local.to_string(),
                    up ? "up" : "down"));
}

void Daemon::on_path_change(const link::PathChange& change) {
    diagnosis_.recorder().on_path_change(change);
    const LogLine line =
        path_line(change, std::ranges::contains(services_.members(), change.status.peer));
    say(line.severity, line.subsystem, line.text);
}

void Daemon::on_seal_event(const net::SealEvent& event) {
    diagnosis_.on_seal_event(event);
    const LogLine line = to_line(event);
    say(line.severity, line.subsystem, line.text);
}

void Daemon::on_stranger(NodeId node, const net::IpAddress& source) {
    const std::string who = source.to_string();
    diagnosis_.on_claim(node, who);
    if (node == configuration_.resolved.ring.self) {
        id_watch_.on_claim(source);
        say(Severity::kError, "TOTEM",
            totem::text("Another node ({}) uses the id of this node, {}: give each its own nodeid",
                        who, raw(node)));
    } else {
        const auto& nodes = configuration_.resolved.nodes;
        const bool listed =
            std::ranges::find(nodes, node, &config::ResolvedNode::id) != nodes.end();
        say(Severity::kWarning, "TOTEM",
            totem::text("Frames from {} name node {}, which {} in the nodelist: dropped", who,
                        raw(node), listed ? "has another address" : "is not"));
    }
}

void Daemon::before_effects() {
    memo_->use(stack_.node().ring_number_used());
    services_.refresh_keys();
    services_.show_features(stack_.features());
    if (const auto access = services_.changed_access()) {
        for (const group::ServiceId service : services_.doors()) {
            server_.set_access(service, *access);
        }
    }
    if (statistics_.clients().take_news()) {
        services_.counters_changed();
    }
    if (services_.owes_step()) {
        reply(0, 0);
    }
    if (services_.state_asked_for()) {
        dump_state();
    }
    for (const group::ConnectionId connection : services_.cmap_door().take_overwhelmed()) {
        server_.lose(connection);
    }
    for (const group::ConnectionId connection : services_.take_dismissed_devices()) {
        say(Severity::kNotice, "VOTEQ",
            "This node was removed, so its quorum device is disconnected and cannot register");
        server_.lose(connection, "is the quorum device of a removed node: disconnected");
    }
}

void Daemon::watch_counters() {
    counters_timer_.expires_after(kCountersEvery);
    counters_timer_.async_wait([this](const boost::system::error_code& error) {
        if (error) {
            return;
        }
        services_.counters_changed();
        rejoin_.follow_ring();
        resources_.look(std::chrono::system_clock::now());
        if (services_.owes_step()) {
            reply(0, 0);
        }
        watch_counters();
    });
}

void Daemon::on_ready() { process::notify_systemd("READY=1\n"); }

void Daemon::on_host_request(const group::HostRequest& request) {
    switch (request.kind) {
        case group::HostRequest::Kind::kStop:
            stop(request.exit_status);
            break;
        case group::HostRequest::Kind::kReload:
            start_reload(request.token);
            break;
        case group::HostRequest::Kind::kReopenLogs:
            reopen_logs(request.token);
            break;
        case group::HostRequest::Kind::kForceGather:
            driver_.input(Input(ForceGather{}));
            break;
        case group::HostRequest::Kind::kUseKeys:
            use_keys();
            break;
        case group::HostRequest::Kind::kKeepVotes:
            votes_->persist(request.votes);
            break;
    }
}

void Daemon::reply(std::uint32_t token, std::uint32_t error) {
    driver_.input(group::HostReply{token, error});
}

// ---- signals
// ----------------------------------------------------------------------------------------

void Daemon::wait_for_signal() {
    signals_.async_wait([this](const boost::system::error_code& error, int signal) {
        if (!error) {
            on_signal(signal);
            wait_for_signal();
        }
    });
}

void Daemon::on_signal(int signal) {
    if (signal == SIGHUP) {
        reopen_logs(std::nullopt);
    } else if (signal == SIGUSR2) {
        dump_state();
    } else if (std::exchange(restart_, false) || !stopping_) {
        say(Severity::kNotice, "MAIN", "Node was shut down by a signal");
        diagnosis_.recorder().set_stop_reason(health::StopReason::kSignal);
        stop(0);
    }
}

void Daemon::dump_state() {
    for (const auto& lines :
         {state_text(stack_, transport_, pool_), flight_recorder_.lines(now())}) {
        for (const std::string& line : lines) {
            say(Severity::kNotice, "MAIN", line);
        }
    }
}

// ---- end
// --------------------------------------------------------------------------------------------

void Daemon::give_up_id(const std::string& why) {
    say(Severity::kError, "MAIN", why);
    diagnosis_.recorder().set_stop_reason(health::StopReason::kDuplicateId);
    transport_.close();  // a leave message would be taken for the other one's
    stop(kExitConfiguration);
}

void Daemon::stop(int exit_status) {
    if (!stopping_) {
        stopping_ = true;
        exit_status_ = exit_status;
        driver_.quit();
    }
}

void Daemon::run_until(std::chrono::milliseconds limit, const std::function<bool()>& done) {
    if (done()) {
        return;
    }
    boost::asio::steady_timer timer(io_, kLookAgain);
    const std::function<void(const boost::system::error_code&)> look = [&](const auto& error) {
        if (!error && done()) {
            driver_.quit();
        } else if (!error) {
            timer.expires_after(kLookAgain);
            timer.async_wait(look);
        }
    };
    timer.async_wait(look);
    driver_.run(now() + limit);
    timer.cancel();
    io_.poll();
}

void Daemon::leave() {
    stopping_ = true;
    process::end_within(kEndAtMost, exit_status_);
    rejoin_.stop();
    if (!restart_) {
        process::notify_systemd("STOPPING=1\n");
    }
    say(Severity::kNotice, "SERV", "Unloading all Corosync service engines.");
    server_.withdraw();
    run_until(kCloseClients, [this] { return server_.ended() && services_.groups_left(); });
    if (!server_.ended()) {
        say(Severity::kError, "MAIN",
            "The connections of clients do not close: leaving all the same");
    }
    driver_.take_last_requests();
    services_.give_up_votes();
    reply(0, 0);
    run_until(kLeaveGroups,
              [this] { return services_.groups_left() && services_.votes_given_up(); });
    driver_.input(Input(Leave{}));
    driver_.perform();
    transport_.close();
    tell_of_services("unloaded", false);
    diagnosis_.stop(restart_ ? health::StopReason::kRestart : health::StopReason::kError);
    ring_ids_.reset();
    votes_.reset();
}

}  // namespace totem::daemon
