#include "totemd/rejoin_agent.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include "totem/process/process.h"
#include "totemd/driver.h"
#include "totemd/link_config.h"
#include "totemd/report/rejoin_text.h"

namespace totem::daemon {

namespace {

std::uint64_t random_seed() {
    std::uint64_t seed = 0;
    net::system_random().fill(std::as_writable_bytes(std::span(&seed, 1)));
    return seed;
}

rejoin::ListedNode listed_node(const config::ResolvedConfig& resolved,
                               const config::ResolvedNode& node) {
    rejoin::ListedNode listed{node.id, node.name.substr(0, rejoin::kNameMax), {}};
    for (std::size_t i = 0; i < resolved.links.size(); ++i) {
        if (const config::IpAddress& address = node.addresses.at(i); !address.is_unspecified()) {
            listed.endpoints.push_back({resolved.links[i].number, address.without_scope()});
        }
    }
    return listed;
}

rejoin::Setup setup_of(const Configuration& configuration) {
    const config::ResolvedConfig& resolved = configuration.resolved;
    rejoin::Setup setup{
        .self = resolved.self,
        .cluster_name = configuration.cluster.totem.cluster_name,
        .version = configuration.cluster.totem.config_version,
        .sealed = configuration.sealed() || configuration.cluster.totem.knet.encrypts(),
        .text = configuration.text,
        .nodes = {}};
    for (const config::ResolvedNode& node : resolved.nodes) {
        setup.nodes.push_back(listed_node(resolved, node));
    }
    return setup;
}

rejoin::Votes votes_of(const votequorum::Ballot& ballot, const Configuration& configuration) {
    const votequorum::Tally tally = ballot.tally();
    const auto has_more = [&ballot](const config::ResolvedNode& node) {
        const auto voter = ballot.voters().find(node.id);
        return voter != ballot.voters().end() &&
               voter->second.state == votequorum::VoterState::kMember &&
               voter->second.votes > node.votes;
    };
    return {.quorate = ballot.quorate(),
            .raised = !configuration.cluster.nodes_are_members &&
                      std::ranges::any_of(configuration.resolved.nodes, has_more),
            .present = tally.total,
            .expected = tally.highest_expected,
            .configured = ballot.options().expected_votes};
}

}  // namespace

RejoinAgent::RejoinAgent(const Parts& parts, OnInstalled on_installed)
    : parts_(parts),
      on_installed_(std::move(on_installed)),
      check_(setup_, random_seed()),
      timer_(parts.io) {}

RejoinAgent::~RejoinAgent() {
    if (installer_.joinable()) {
        installer_.join();
    }
}

void RejoinAgent::set_keys(std::vector<net::ClusterKey> keys) {
    seal_.emplace(parts_.configuration.resolved.self, std::move(keys), net::system_random());
}

std::vector<net::LinkConfig> RejoinAgent::links(const config::ResolvedConfig& resolved) {
    std::vector<net::LinkConfig> configs = link_configs(resolved);
    for (net::LinkConfig& config : configs) {
        config.intercept = [this, link = config.link](const net::IpAddress& source,
                                                      std::span<const std::byte> datagram) {
            return intercept(link, source, datagram);
        };
    }
    return configs;
}

void RejoinAgent::configure() {
    setup_ = setup_of(parts_.configuration);
    responder_.reconfigure();
    step();
}

void RejoinAgent::note_members() {
    met_others_ = met_others_ || parts_.services.members().size() > 1;
}

bool RejoinAgent::restart_helps(bool restarted_before) {
    if (check_.answered() && !restarted_before) {
        return true;
    }
    parts_.log.write(process::Severity::kError, "CFG",
                     "corosync.conf is out of date. To copy it from a NODE that has the higher "
                     "version, run: " +
                         copy_command("NODE", parts_.command_line.config_path()));
    return false;
}

// The members of this node's ring must get its leave message.
void RejoinAgent::stop() {
    stopped_ = true;
    muted_ = muted_ && parts_.services.members().size() <= 1;
    timer_.cancel();
}

rejoin::RingState RejoinAgent::ring_state() const {
    const votequorum::Ballot* ballot = parts_.services.ballot();
    const auto members = parts_.services.members();
    // Without a quorum provider every ring is quorate.
    return {.donor = ballot == nullptr ||
                     rejoin::quorate_without_override(votes_of(*ballot, parts_.configuration)),
            .met_others = met_others_,
            .members = {members.begin(), members.end()}};
}

bool RejoinAgent::intercept(LinkId link, const net::IpAddress& source,
                            std::span<const std::byte> datagram) {
    const auto opened = seal_ ? seal_->open(datagram) : std::nullopt;
    std::span<const std::byte> bytes;
    if (opened) {
        bytes = *opened;
    } else if (!seal_) {
        bytes = rejoin::unwrap_plain(datagram);
    }
    if (bytes.empty()) {
        if (!stopped_ && check_.starting()) {
            check_.on_ring_frame(now());
            step();
        }
        return muted_;
    }
    if (auto message = rejoin::decode(bytes); message && !stopped_) {
        const rejoin::Responder::Request request{
            now(), {link, to_config(source)}, std::move(*message)};
        parts_.diagnosis.on_rejoin(setup_, request.from, request.message);
        rejoin::Effects effects;
        responder_.answer(request, ring_state(), effects);
        check_.on_message(request.now, request.from, request.message);
        step(std::move(effects));
    }
    return true;
}

void RejoinAgent::step(rejoin::Effects effects) {
    if (stopped_) {
        return;
    }
    const Instant next = check_.step(now(), ring_state(), effects);
    muted_ = check_.muted();
    for (const rejoin::Outgoing& outgoing : effects.send) {
        send(outgoing);
    }
    for (const rejoin::Notice& notice : effects.notices) {
        report(notice);
    }
    if (effects.fetched && !installer_.joinable()) {
        install(std::move(*effects.fetched));
    }
    timer_.expires_at(std::chrono::steady_clock::time_point(next.time_since_epoch()));
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error) {
            step();
        }
    });
}

void RejoinAgent::send(const rejoin::Outgoing& outgoing) {
    const std::vector<std::byte> message = rejoin::encode(outgoing.message);
    parts_.networks.send_to(
        outgoing.to.link, to_net(outgoing.to.address),
        seal_ ? seal_->seal(message) : rejoin::wrap_plain(setup_.self, message));
}

// Other hosts can provoke these lines.
void RejoinAgent::report(const rejoin::Notice& notice) {
    const LogLine line = rejoin_line(notice, setup_, parts_.command_line.config_path());
    const std::string text =
        line_limit_.line(std::chrono::steady_clock::now(), rejoin::digest_of(line.text), line.text);
    if (!text.empty()) {
        parts_.log.write(line.severity, line.subsystem, text);
    }
}

void RejoinAgent::install(rejoin::Fetched file) {
    installer_ = std::thread([this, running = parts_.configuration, file = std::move(file)] {
        process::become_helper("totemd-install");
        const auto outcome = install_fetched(parts_.command_line, running, file.text, file.version);
        boost::asio::post(parts_.io, [this, file, outcome] { finish(file, outcome); });
    });
}

void RejoinAgent::finish(const rejoin::Fetched& file,
                         const Result<Installed, std::string>& outcome) {
    installer_.join();
    const std::string path = parts_.command_line.config_path();
    const std::string what = fmt::format("corosync.conf version {} from {}", file.version,
                                         file.from.address.to_string());
    if (!outcome) {
        parts_.log.write(
            process::Severity::kError, "CFG",
            fmt::format("Cannot use {}: {}. {} is unchanged, and this node stays out of the ring. "
                        "It tries again every {} s",
                        what, outcome.error(), path,
                        rejoin::VersionCheck::kFetchAgain / std::chrono::seconds(1)));
        return;
    }
    parts_.log.write(process::Severity::kNotice, "CFG",
                     outcome->backup.empty()
                         ? fmt::format("{} is as new as {}, and is used", path, what)
                         : fmt::format("Installed {}. The old file is {}", what, outcome->backup));
    if (!stopped_) {
        on_installed_(outcome->needs_restart);
    }
}

}  // namespace totem::daemon
