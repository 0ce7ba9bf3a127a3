// Daemon, the half that has to do with files while the ring turns: the key, the ring id, the
// configuration anew, log files. Other threads touch them; what hangs is named in the log.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>

#include "totem/config/reload.h"
#include "totem/core/text.h"
#include "totem/host/history.h"
#include "totemd/daemon.h"
#include "totemd/exit_codes.h"
#include "totemd/link_config.h"
#include "totemd/preflight.h"
#include "totemd/report/path_text.h"

namespace totem::daemon {

namespace {

constexpr const char* kOpeningLogs = "opening the log files";

std::vector<std::string> addresses_only_in(const std::vector<config::ResolvedNode>& nodes,
                                           const std::vector<config::ResolvedNode>& others) {
    std::vector<std::string> addresses;
    for (const config::ResolvedNode& node : nodes) {
        if (std::ranges::find(others, node.address, &config::ResolvedNode::address) ==
            others.end()) {
            addresses.push_back(node.address.to_string());
        }
    }
    return addresses;
}

}  // namespace

// ---- key
// --------------------------------------------------------------------------------------------

Result<void, Failure> Daemon::open_seal() {
    if (!configuration_.sealed()) {
        return {};
    }
    auto key = cluster_key(configuration_.cluster, command_line_.key_path());
    if (!key) {
        return std::unexpected{Failure{key.error(), kExitConfiguration}};
    }
    keys_.add(std::move(*key));
    services_.start_with_key(keys_.newest(), group::KeyRotation::Peers::kOnlyTotemd);
    show_keys(services_.keys(), services_.map());
    seal_ = std::make_unique<net::PacketSeal>(
        net::PacketSeal::Config{configuration_.resolved.self, true}, keys_.copies(services_.keys()),
        pool_, net::system_random());
    rejoin_.set_keys(keys_.copies(services_.keys()));
    seal_->set_nodes(node_ids(configuration_.resolved));
    return {};
}

// Only a sealed ring takes its nonces from a counter.
void Daemon::on_path_frame(const Received& received) {
    if (!seal_) {
        return;
    }
    const auto heartbeat = link::decode_heartbeat(received.frame.bytes());
    if (heartbeat && rollback_watch_.on_heartbeat(now(), *heartbeat)) {
        seal_->renew_session(heartbeat->sent_at);
        say(Severity::kWarning, "TOTEM",
            "This machine was rolled back with its memory, and has repeated nonces of its "
            "encryption. It starts a new sealed session");
    }
}

void Daemon::use_keys() {
    if (!configuration_.knet()) {
        say(Severity::kNotice, "TOTEM", keys_.use(services_.keys(), *seal_));
        rejoin_.set_keys(keys_.copies(services_.keys()));
        show_keys(services_.keys(), services_.map());
    } else {
        knet_.use_keys();
    }
}

// ---- ring id
// ----------------------------------------------------------------------------------------

Result<void, Failure> Daemon::open_ring_id() {
    const std::string directory = state_directory();
    if (std::string problem = state_directory_problem(directory); !problem.empty()) {
        return std::unexpected{Failure{std::move(problem), kExitStateDirectory}};
    }
    diagnosis_.open(directory);
    const NodeId self = configuration_.resolved.self;
    const NumberFile file = ring_id_file(directory, self);
    const auto stored = read_number(file);
    if (!stored) {
        return std::unexpected{Failure{stored.error(), kExitRingId}};
    }
    memo_ = std::make_unique<RingNumberMemo>(command_line_.ring_number_path(self));
    // 0.13.0 leaves that file too, so an upgrade is not taken for a boot.
    if (memo_->numbers().used == 0) {
        rejoin_.on_boot();
    }
    const auto clock = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    stored_ring_seq_ = memo_->numbers().begin(*stored, static_cast<std::uint64_t>(clock.count()));
    if (*stored == 0) {
        say(Severity::kInfo, "TOTEM",
            totem::text("No ring id file in {}: starting from {:x}", directory, stored_ring_seq_));
    }
    if (!RingNumbers::plausible(*stored)) {
        say(Severity::kWarning, "TOTEM",
            totem::text("{} is damaged: it holds ring number {:x}, which no cluster reaches. "
                        "Starting from {:x}",
                        file.path(), *stored, stored_ring_seq_));
    }
    const auto done = [this](std::uint64_t seq, const std::string& problem) {
        boost::asio::post(io_, [this, seq, problem] { on_persisted(seq, problem); });
    };
    // Before corosync's ring id file is replaced, which is the only other evidence of the choice.
    const auto record_history = [directory, choice = configuration_.cluster.totem.choice] {
        return host::record_history(directory, choice).error_or("");
    };
    ring_ids_ = std::make_unique<NumberStore>(file, done, store_warning("TOTEM"), record_history);
    return {};
}

NumberStore::Warn Daemon::store_warning(std::string_view subsystem) {
    return [this, subsystem](const std::string& text) {
        boost::asio::post(io_, [=, this] { say(Severity::kWarning, subsystem, text); });
    };
}

std::string Daemon::storing() const {
    return "storing the ring id in " +
           ring_id_file(state_directory(), configuration_.resolved.self).path();
}

void Daemon::on_persist(std::uint64_t ring_seq) {
    asked_ring_seq_ = ring_seq;
    memo_->bound_asked(ring_seq);
    slow_work_.begin(storing());
    diagnosis_.on_ring_id_write(true);
    ring_ids_->persist(ring_seq);
}

void Daemon::on_persisted(std::uint64_t seq, const std::string& problem) {
    if (!problem.empty() || seq == asked_ring_seq_) {
        slow_work_.end(storing());
    }
    diagnosis_.on_ring_id_write(!problem.empty() || seq != asked_ring_seq_);
    if (problem.empty()) {
        memo_->bound_durable(seq);
        driver_.input(Input(Persisted{seq}));
        return;
    }
    say(Severity::kError, "TOTEM",
        problem +
            ". This node goes on. Until the file is written, its next boot needs a correct clock");
}

// ---- votes ever expected
// ----------------------------------------------------------------------------------------

Result<void, Failure> Daemon::open_votes() {
    if (!services_.votes() || !configuration_.cluster.quorum.expected_votes_tracking) {
        return {};
    }
    const NumberFile file{state_directory(), "ev_tracking", sizeof(std::uint32_t)};
    const auto stored = read_number(file);
    if (!stored) {
        say(Severity::kError, "VOTEQ", stored.error());
        return std::unexpected{
            Failure{"Service engine 'corosync_quorum' failed to load for reason "
                    "'Unable to load ev_tracking file!'",
                    kExitQuorum}};
    }
    if (*stored > vote_options(configuration_).expected_votes) {
        say(Severity::kNotice, "VOTEQ",
            totem::text(
                "{} votes were expected once, and are again. If nodes are gone for good, "
                "delete ev_tracking in the state directory of each node while it is stopped",
                *stored));
    }
    services_.start_with_votes(static_cast<std::uint32_t>(*stored));
    const auto done = [this](std::uint64_t, const std::string& problem) {
        if (problem.empty()) {
            return;
        }
        boost::asio::post(io_, [this, problem] { say(Severity::kError, "VOTEQ", problem); });
    };
    votes_ = std::make_unique<NumberStore>(file, done, store_warning("VOTEQ"));
    return {};
}

// ---- log files
// --------------------------------------------------------------------------------------

// What is done in the loop once the log's thread has opened the files, which may be held up by a
// disk for as long as it likes.
Log::Done Daemon::when_logs_are_open(Log::Done done) {
    slow_work_.begin(kOpeningLogs);
    return [this, entrance = entrance_, done = std::move(done)](const std::string& problem) {
        const std::lock_guard lock(entrance->mutex);
        if (entrance->io == nullptr) {
            return;
        }
        boost::asio::post(*entrance->io, [this, done, problem] {
            slow_work_.end(kOpeningLogs);
            done(problem);
        });
    };
}

// By a signal, or with a token by a client who wants to know.
void Daemon::reopen_logs(std::optional<std::uint32_t> token) {
    constexpr std::uint32_t kDone = 1;
    constexpr std::uint32_t kFailed = 2;
    log_.reopen(when_logs_are_open([this, token](const std::string& problem) {
        if (token) {
            reply(*token, problem.empty() ? kDone : kFailed);
            return;
        }
        say(problem.empty() ? Severity::kNotice : Severity::kError, "MAIN",
            problem.empty() ? "Log files opened anew" : problem);
    }));
}

// ---- reload
// -----------------------------------------------------------------------------------------

std::string Daemon::reading() const { return "reading " + command_line_.config_path(); }

void Daemon::start_reload(std::uint32_t token) {
    slow_work_.begin(reading(), "disk or the name server");  // names of nodes are resolved
    reloader_.start(token);
}

void Daemon::on_installed(const Installed& installed) {
    reloader_.set_unstored(installed.unstored);
    if (installed.ends_override) {
        services_.give_up_override();
    }
    if (!installed.needs_restart) {
        start_reload(0);
    } else if (!stack_.fencing_client().empty()) {
        say(Severity::kWarning, "CFG",
            totem::text("A part of the new corosync.conf needs a restart, which {0} would take for "
                        "a failure. Stop {0} on this node, and then restart corosync",
                        stack_.fencing_client()));
        start_reload(0);
    } else if (!stopping_) {
        restart_ = true;
        stop(0);
    }
}

bool Daemon::reload_waits(const Configuration& next) {
    slow_work_.end(reading());
    return rejoin_.reload_waits(next);
}

void Daemon::finish_reload(std::uint32_t token, Reloader::Outcome& outcome) {
    constexpr std::uint32_t kDone = 1;
    constexpr std::uint32_t kInvalid = 7;
    slow_work_.end(reading());
    if (outcome) {
        auto renumbered = config::renumbered_members(
            configuration_.resolved, outcome->configuration.resolved, services_.members());
        if (!renumbered.empty()) {
            outcome = std::unexpected{ConfigurationErrors{std::move(renumbered), {}}};
        }
    }
    if (outcome) {  // last of what can fail, since it cannot be undone
        const std::string error = change_links(outcome->configuration, &outcome->knet_crypto);
        if (!error.empty()) {
            outcome = std::unexpected{ConfigurationErrors{{error}, {}}};
        }
    }
    if (outcome) {
        apply(std::move(*outcome));
        services_.reload(&configuration_, kDone, token != 0);
    } else {
        for (const std::string& warning : outcome.error().warnings) {
            say(Severity::kWarning, "MAIN", warning);
        }
        for (const std::string& problem : outcome.error().lines) {
            say(Severity::kError, "CFG", "Unable to reload config file: " + problem);
        }
        services_.reload(nullptr, kInvalid, token != 0);
        rejoin_.on_reload_failed();
    }
    reply(token, outcome ? kDone : kInvalid);
}

std::string Daemon::change_links(const Configuration& next, const net::KnetCrypto* crypto) {
    std::vector<net::LinkConfig> links = rejoin_.links(next.resolved);
    const config::Key* offload = next.cluster.find("totem.udp_offload");
    for (net::LinkConfig& link : links) {
        link.offload = offload == nullptr || offload->text == "yes";
    }
    if (configuration_.knet()) {
        return crypto != nullptr
                   ? knet_.configure(next, *crypto, std::move(links), driver_.link_listener())
                   : knet_.configure(next, std::move(links), driver_.link_listener());
    }
    const auto done = link_.configure(links, driver_.link_listener(), seal_.get());
    return done ? "" : done.error().text;
}

void Daemon::tell_of_peers(const std::vector<config::ResolvedNode>& before) {
    if (configuration_.resolved.transport != config::Transport::kUdpu) {
        return;
    }
    const auto& now = configuration_.resolved.nodes;
    for (const std::string& address : addresses_only_in(now, before)) {
        say(Severity::kNotice, "TOTEM", totem::text("adding new UDPU member {{{}}}", address));
    }
    for (const std::string& address : addresses_only_in(before, now)) {
        say(Severity::kNotice, "TOTEM", totem::text("removing UDPU member {{{}}}", address));
    }
}

void Daemon::use_links(const std::vector<config::ResolvedLink>& before) {
    const auto& links = configuration_.resolved.links;
    link::Config layer = link_layer_config(configuration_, link_, knet_.protection());
    rollback_watch_.configure(layer);
    driver_.input(group::SetNetworks{std::move(layer)});
    for (const config::ResolvedLink& old : before) {
        if (!std::ranges::contains(links, old.number, &config::ResolvedLink::number)) {
            say(Severity::kNotice, "TOTEM",
                totem::text("Removed link number {}", static_cast<unsigned>(old.number)));
        }
    }
    for (const config::ResolvedLink& network : links) {
        const auto old = std::ranges::find(before, network.number, &config::ResolvedLink::number);
        if (old != before.end() && old->local == network.local && old->port == network.port) {
            continue;
        }
        const bool up = link_.find(network.number)->up();
        if (!before.empty()) {
            say(Severity::kNotice, "TOTEM", configured_link_text(network));
            driver_.input(Input(LinkChange{network.number, up}));
        }
        on_link_change(network.number, up);
    }
}

void Daemon::apply(Reloaded fresh) {
    for (const std::string& warning : fresh.configuration.warnings) {
        say(Severity::kWarning, "MAIN", warning);
    }
    for (const std::string& notice : fresh.notices) {
        say(Severity::kNotice, "CFG", notice);
    }
    run_with(std::move(fresh.configuration));
    if (seal_ && fresh.key) {
        seal_->set_nodes(node_ids(configuration_.resolved));
        keys_.add(std::move(*fresh.key));
        services_.change_key(keys_.newest());
    }
    rejoin_.configure();
    settings_.on_reload();
}

std::string Daemon::apply_settings(Configuration next) {
    std::string error = stopping_ ? "totemd is stopping" : change_links(next, nullptr);
    if (!error.empty()) {
        return error;
    }
    // A new timer or log level must not end votes that an administrator has set by hand.
    if (next.cluster.quorum != configuration_.cluster.quorum) {
        services_.change_votes(next);
    }
    run_with(std::move(next));
    return {};
}

void Daemon::run_with(Configuration next) {
    const auto before = std::exchange(configuration_, std::move(next)).resolved;
    tell_of_peers(before.nodes);
    log_.configure(configuration_.cluster.logging,
                   when_logs_are_open([this](const std::string& problem) {
                       if (!problem.empty()) {
                           say(Severity::kError, "MAIN", problem);
                       }
                   }));
    use_links(before.links);
    ring_watch_.configure(configuration_.resolved.timers);
    driver_.input(Input(Reconfigure{configuration_.resolved.ring}));
}

}  // namespace totem::daemon
