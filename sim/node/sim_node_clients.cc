// The daemon's side of the doors: what libqb and totemd's host do between the stack and its
// clients.
#include <algorithm>

#include "sim/model/quorum_rules.h"
#include "sim/node/sim_node.h"
#include "totem/client/cluster_watch.h"

namespace sim {

namespace {

namespace client = totem::client;
using totem::group::ClientClosed;
using totem::group::ClientOpened;
using totem::group::ClientRequest;
using totem::group::HostRequest;
using totem::group::Notice;
using totem::group::ServiceId;

ServiceId service_of(client::Door door) { return static_cast<ServiceId>(door); }

// Nobody listens: connecting fails at once, and nothing else can be under way.
void turn_away(Instant now, ClientProcess& process) {
    while (const ClientProcess::Item* item = process.for_daemon(now)) {
        if (item->what == ClientProcess::Asks::kOpen) {
            process.opened(now, item->door, false);
        }
        process.taken(now);
    }
}

}  // namespace

DaemonState SimNode::daemon_state() const {
    if (stack_machine_ == nullptr) {
        return {};
    }
    const auto& stack = stack_machine_->stack();
    const bool critical = stack.send_level() == totem::group::SendLevel::kCritical;
    DaemonState state{.listening = stack.ready(), .stopped = stack.synchronising() || critical};
    if (files_ != nullptr) {
        const votequorum::Ballot& ballot = stack_machine_->votes().ballot();
        const ClusterConfig& config = stack_machine_->config();
        client::VoteInfo info;
        info.highest_expected = stack_machine_->highest_expected();
        info.device_votes = ballot.device_votes();
        state.expected = client::node_votes_in_force(info, config.node_votes(),
                                                     expected_by_file(world_.options, config));
        state.config = &config;
        state.tie_break = stack_machine_->tie_break();
        state.two_node = ballot.options().two_node && ballot.two_node();
    }
    return state;
}

std::uint64_t SimNode::open_sends() const {
    std::uint64_t open = 0;
    for (const auto& client : clients_) {
        open += client->open_sends();
    }
    return open;
}

const SimNode::Connection* SimNode::find_connection(std::uint32_t client, client::Door door) const {
    const auto found = std::ranges::find_if(connections_, [client, door](const Connection& c) {
        return c.client == client && c.door == door;
    });
    return found == connections_.end() ? nullptr : &*found;
}

void SimNode::on_client(Instant now, std::uint32_t client) {
    clients_.at(client)->run(now, daemon_state());
    serve(now, client);
}

void SimNode::serve(Instant now, std::uint32_t client) {
    ClientProcess& process = *clients_.at(client);
    if (!alive()) {
        turn_away(now, process);
        return;
    }
    while (alive() && !paused()) {
        const ClientProcess::Item* item = process.for_daemon(now);
        if (item == nullptr || !serve_one(now, client, *item)) {
            return;
        }
        if (alive()) {
            process.taken(now);
        }
    }
}

// False: it stays at the front of the queue.
bool SimNode::serve_one(Instant now, std::uint32_t client, const ClientProcess::Item& item) {
    if (item.what == ClientProcess::Asks::kClose) {
        close_connection(now, client, item.door);
        return true;
    }
    if (item.what == ClientProcess::Asks::kOpen) {
        const bool listening = daemon_state().listening;
        clients_.at(client)->opened(now, item.door, listening);
        if (listening) {
            const totem::group::ConnectionId id{++last_connection_};
            connections_.push_back({id, client, item.door});
            step(now, ClientOpened{service_of(item.door), id, clients_.at(client)->pid()});
        }
        return true;
    }
    const Connection* connection = find_connection(client, item.door);
    if (connection == nullptr) {
        return true;
    }
    if (stack_machine_->stack().synchronising()) {
        clients_wait_ = true;
        return false;
    }
    step(now, ClientRequest{connection->id, item.bytes});
    if (alive() && !stack_machine_->stack().request_taken()) {
        clients_wait_ = true;
        return false;
    }
    return true;
}

void SimNode::close_connection(Instant now, std::uint32_t client, client::Door door) {
    if (const Connection* connection = find_connection(client, door); connection != nullptr) {
        const auto id = connection->id;
        std::erase_if(connections_, [id](const Connection& c) { return c.id == id; });
        step(now, ClientClosed{id});
    }
}

void SimNode::deliver_client(const totem::group::ClientMessage& message) {
    if (dying_ || message.connection == operator_) {
        return;
    }
    const auto found = std::ranges::find(connections_, message.connection, &Connection::id);
    if (found != connections_.end()) {
        const RingId ring = configuration_ ? configuration_->ring : RingId{};
        clients_.at(found->client)->message(now_, found->door, message, ring);
    } else {
        world_.recorder.report({"clients", "E8.3", "a message for a closed connection", where()});
    }
}

void SimNode::publish() {
    if (dying_ || stack_machine_ == nullptr) {
        return;
    }
    disconnect_slow_clients();
    resume_clients();
    services_.publish_quorum(where(), *stack_machine_, configuration_);
}

void SimNode::disconnect_slow_clients() {
    for (std::uint32_t client = 0; client < clients_.size(); ++client) {
        if (clients_[client]->overflows()) {
            clients_[client]->disconnect(now_);
            world_.queue.push({.at = now_ + Duration{1},
                               .kind = EventKind::kHangUp,
                               .node = static_cast<std::uint8_t>(index_),
                               .life = life_,
                               .a = client});
        }
    }
}

void SimNode::resume_clients() {
    const auto& stack = stack_machine_->stack();
    if (clients_wait_ && !stack.synchronising() && stack.room_available()) {
        clients_wait_ = false;
        for (const auto& process : clients_) {
            process->resume_requests(now_);
        }
    }
}

void SimNode::on_hang_up(Instant now, std::uint32_t life, std::uint32_t client) {
    if (life == life_ && alive()) {
        close_connection(now, client, client::Door::kCpg);
    }
    if (life == life_ && alive()) {
        close_connection(now, client, client::Door::kQuorum);
    }
}

void SimNode::disconnect_clients(Instant now) {
    connections_.clear();
    clients_wait_ = false;
    for (const auto& process : clients_) {
        process->disconnect(now);
    }
}

void SimNode::notice(const Notice& notice) {
    if (!dying_) {
        services_.on_notice(where(), notice, configuration_ ? configuration_->members : 0);
    }
    if (!dying_ && config_host_ != nullptr && reconfig::rejoin::changes_ring_state(notice)) {
        config_host_->follow_ring(now_);
    }
}

void SimNode::request_host(const HostRequest& request) {
    if (!dying_ && request.kind == HostRequest::Kind::kStop) {
        world_.recorder.report({"services", "X3", "a service stopped the node", where()});
    }
    if (!dying_ && request.kind == HostRequest::Kind::kReload) {
        config_host_->request(now_, HostCommand::kReload);
    }
    if (!dying_ && request.kind == HostRequest::Kind::kUseKeys) {
        const auto keys = stack_machine_->keys();
        port_->use(keys);
        world_.recorder.tell_checkers(
            KeysUsed{where(), static_cast<std::uint32_t>(keys.sends),
                     static_cast<std::uint32_t>(keys.also.value_or(keys.sends))});
    }
    if (!dying_ && request.kind == HostRequest::Kind::kKeepVotes) {
        host_files_.tracked_votes = request.votes;
        world_.recorder.cover(Feature::kVotesTracked);
    }
}

void SimNode::command(Instant now, HostCommand command) {
    if (stack_machine_ == nullptr || paused()) {
        return;
    }
    now_ = now;
    const bool reloads = reads_file(command);
    if (reloads && config_host_ != nullptr) {
        config_host_->load();
    }
    if (reloads) {
        const bool restored = config_host_ != nullptr && config_host_->has_restored_file();
        world_.recorder.publish(ConfigLoaded{where(), host_files_.config, true, restored});
        if (config_host_ != nullptr) {
            config_host_->reconfigure(now);
        }
    } else if (command == HostCommand::kCancelWait || command == HostCommand::kGiveUpVotes) {
        world_.recorder.publish(QuorumInput{where(), command == HostCommand::kCancelWait
                                                         ? QuorumInput::Kind::kCancelWait
                                                         : QuorumInput::Kind::kLeave});
    }
    step(now, totem::group::HostReply{static_cast<std::uint32_t>(command)});
    if (reloads && config_host_ != nullptr && networks_ != nullptr) {
        networks_->set_nodes(host_files_.config.listed);
        follow_networks(now);
    }
}

// A client that connects for one request, and does not read the reply.
void SimNode::ask_votequorum(Instant now, std::span<const std::byte> request,
                             const std::optional<QuorumInput>& input) {
    if (stack_machine_ == nullptr || paused()) {
        return;
    }
    operator_ = totem::group::ConnectionId{++last_connection_};
    step(now, ClientOpened{ServiceId::kVotequorum, operator_, 1});
    if (input) {
        world_.recorder.publish(*input);
    }
    if (alive()) {
        step(now, ClientRequest{operator_, request});
    }
    if (alive()) {
        step(now, ClientClosed{operator_});
    }
}

void SimNode::submit_large(Instant now, std::uint32_t bytes) {
    if (stack_machine_ != nullptr) {
        clients_.front()->submit_large(now, bytes, daemon_state());
    }
}

}  // namespace sim
