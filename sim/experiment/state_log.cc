#include "sim/experiment/state_log.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "sim/experiment/setup.h"
#include "sim/trace/link_record.h"

namespace sim {

namespace {

const char* refusal_of(SimNode& node, bool quorate) {
    if (!node.alive()) {
        return "totemd is not running";
    }
    if (node.pmxcfs() != nullptr && !node.client(kCfsd).joined()) {
        return "pmxcfs is not connected";
    }
    if (!quorate || node.files() == nullptr) {
        return quorate ? "" : cfs::to_string(cfs::Obstacle::kNoQuorum);
    }
    const cfs::Replica* const replica = node.files()->replica();
    if (replica == nullptr) {
        return "cfsd is not running";
    }
    // During an exchange, writes wait.
    const cfs::Obstacle obstacle = replica->status().obstacle;
    const bool takes = obstacle == cfs::Obstacle::kNone || obstacle == cfs::Obstacle::kExchange;
    return takes ? "" : cfs::to_string(obstacle);
}

Cause cause_in_daemons(SimNode& node) {
    if (!node.alive()) {
        return Cause::kTotemdDown;
    }
    if (node.paused()) {
        return node.client(0).paused() ? Cause::kHostFrozen : Cause::kTotemdHung;
    }
    if (node.clients() <= kCfsd) {
        return Cause::kNone;
    }
    if (node.files() != nullptr ? node.files()->replica() == nullptr
                                : node.pmxcfs()->client() == nullptr) {
        return Cause::kCfsdDown;
    }
    return node.client(kCfsd).paused() ? Cause::kCfsdHung : Cause::kNone;
}

// Of a node that is in a ring with quorum, and cannot write.
Cause cause_in_files(cfs::Obstacle obstacle) {
    switch (obstacle) {
        case cfs::Obstacle::kNone:
        case cfs::Obstacle::kNoQuorum:  // cfsd has not heard of the ring yet
        case cfs::Obstacle::kStarting:
        case cfs::Obstacle::kExchange:
        case cfs::Obstacle::kStalled:
            return Cause::kExchange;
        case cfs::Obstacle::kBehind:
            return Cause::kCatchingUp;
        case cfs::Obstacle::kDiskFull:
            return Cause::kDiskFull;
        case cfs::Obstacle::kInsufficient:
            return Cause::kTooFewReplicas;
        default:
            return Cause::kReadOnly;
    }
}

using States = std::vector<NodeState>;

// The state that begins at `at`, which is inserted if none does.
States::iterator split_at(States& states, Duration at) {
    const auto next = std::ranges::upper_bound(states, at, {}, &NodeState::at);
    NodeState state = *std::prev(next);
    return std::exchange(state.at, at) == at ? std::prev(next) : states.insert(next, state);
}

void mark_unwritable(const WriteSample& write, Observation& seen) {
    States& states = seen.nodes[write.node];
    const Duration until = write.at + write.latency;
    if (until < seen.length) {
        split_at(states, until);
    }
    for (auto state = split_at(states, write.at); state != states.end() && state->at < until;
         ++state) {
        state->writable = false;
    }
}

// How long the write waited while its node seemed writable.
Duration unexplained_wait(const WriteSample& write, const States& states) {
    const Duration until = write.at + write.latency;
    Duration sum{};
    auto next = std::ranges::upper_bound(states, write.at, {}, &NodeState::at);
    for (Duration at = write.at; at < until;) {
        const Duration end = next == states.end() ? until : std::min(next->at, until);
        sum += std::prev(next)->writable ? end - at : Duration{};
        at = end;
        std::ranges::advance(next, 1, states.end());
    }
    return sum;
}

}  // namespace

void discount_waiting_writes(Observation& seen) {
    constexpr Duration kNoticed = std::chrono::seconds{1};
    std::vector<WriteSample> waiting;
    // A quicker one was refused, and the states say why.
    std::ranges::copy_if(seen.failed_writes, std::back_inserter(waiting),
                         [&](const WriteSample& write) { return write.latency >= kNoticed; });
    const auto quickest = std::ranges::min_element(seen.writes, {}, &WriteSample::latency);
    std::ranges::copy_if(seen.writes, std::back_inserter(waiting), [&](const WriteSample& write) {
        return unexplained_wait(write, seen.nodes[write.node]) >= kNoticed + 4 * quickest->latency;
    });
    for (const WriteSample& write : waiting) {
        mark_unwritable(write, seen);
    }
}

StateLog::StateLog(Findings& findings, const SimNodes& nodes, const PacketNetwork& network)
    : Checker("states", findings),
      nodes_(&nodes),
      network_(&network),
      followed_(nodes.size()),
      states_(nodes.size()) {}

bool StateLog::broken(NodeMask members) const {
    const bool stopped = std::ranges::any_of(nodes_of_mask(members), [this](std::uint32_t node) {
        return !(*nodes_)[node]->alive() || (*nodes_)[node]->paused();
    });
    return stopped || !connects(network_->graph(), members);
}

bool StateLog::hindered(NodeMask members) const {
    const NodeList ring = nodes_of_mask(members);
    for (std::size_t place = 0; place < ring.size(); ++place) {
        const std::uint32_t next = ring[(place + 1) % ring.size()];
        if (next != ring[place] && !network_->connected(ring[place], next)) {
            return true;
        }
    }
    return broken(members);
}

void StateLog::on(const TokenTaken& event) {
    Followed& followed = followed_[event.where.node];
    followed.stalled = followed.stalled && broken(followed.reading.members);
}

// A node also reports its own quarantine, but keeps saying so while it hears nothing new.
void StateLog::on(const ContactChanged& event) {
    const std::uint32_t peer = totem::raw(event.peer) - 1;
    if (event.kind != totem::TraceKind::kWithdrawn || peer == event.where.node) {
        return;
    }
    NodeMask& by = followed_.at(peer).quarantined_by;
    by = event.value != 0 ? by | mask_of(event.where.node) : by & ~mask_of(event.where.node);
    reported_ |= mask_of(peer);
}

void StateLog::on(const Started& event) {
    for (Followed& followed : followed_) {
        followed.quarantined_by &= ~mask_of(event.where.node);
    }
}

bool StateLog::reaches_outsider(std::uint32_t node, NodeMask members) const {
    for (std::uint32_t other = 0; other < nodes_->size(); ++other) {
        const SimNode& outsider = *(*nodes_)[other];
        if ((members & mask_of(other)) == 0 && outsider.alive() && !outsider.paused() &&
            network_->connected(node, other) && network_->connected(other, node)) {
            return true;
        }
    }
    return false;
}

Cause StateLog::cause_of(std::uint32_t index, const Reading& reading) const {
    SimNode& node = *(*nodes_)[index];
    if (const Cause cause = cause_in_daemons(node); cause != Cause::kNone) {
        return cause;
    }
    if (!reading.operational || followed_[index].stalled || node.stack()->stack().synchronising()) {
        return Cause::kNoRing;
    }
    if (!reading.quorate) {
        return reaches_outsider(index, reading.members) ? Cause::kNoRing : Cause::kNoQuorum;
    }
    return node.files() == nullptr ? Cause::kExchange
                                   : cause_in_files(node.files()->replica()->status().obstacle);
}

StateLog::Reading StateLog::read(std::uint32_t index) {
    SimNode& node = *(*nodes_)[index];
    Followed& followed = followed_[index];
    Reading reading{.up = node.alive(), .frozen = node.paused()};
    if (node.alive() && node.configuration()) {
        reading.ring = node.configuration()->ring;
        reading.members = node.configuration()->members;
        reading.operational = node.state() == totem::State::kOperational;
        const votequorum::VoteQuorum& votes = node.stack()->votes();
        const bool with_device = (votes.device().flags() & votequorum::kFlagDeviceVotes) != 0;
        reading.quorate = votes.ballot().quorate();
        reading.device_votes = with_device ? votes.ballot().device_votes() : 0;
    }
    reading.read_only = refusal_of(node, reading.quorate);
    if (!(reading.ring == followed.reading.ring)) {
        followed.stalled = broken(reading.members);
    }
    reading.writable = reading.operational && reading.quorate && *reading.read_only == '\0' &&
                       !followed.stalled && !node.stack()->stack().synchronising() &&
                       (node.clients() <= kCfsd || !node.client(kCfsd).paused());
    if (reading.writable && node.files() != nullptr) {
        if (node.client(kCfsd).caught_up_in(reading.ring)) {
            followed.known_to_cfsd = reading.ring;
        }
        reading.writable = followed.known_to_cfsd == reading.ring &&
                           node.files()->replica()->status().obstacle == cfs::Obstacle::kNone;
    }
    reading.cause = reading.writable ? Cause::kNone : cause_of(index, reading);
    reading.quarantined =
        std::ranges::any_of(nodes_of_mask(followed.quarantined_by),
                            [this](std::uint32_t other) { return (*nodes_)[other]->alive(); });
    return reading;
}

void StateLog::look(Instant now, std::uint32_t node) {
    follow(now, node);
    for (const std::uint32_t peer : nodes_of_mask(std::exchange(reported_, 0))) {
        follow(now, peer);
    }
}

void StateLog::follow(Instant now, std::uint32_t node) {
    const Reading reading = read(node);
    if (!(reading == followed_[node].reading)) {
        followed_[node].reading = reading;
        keep(now, node);
    }
}

void StateLog::look_at_all(Instant now) {
    for (std::uint32_t node = 0; node < followed_.size(); ++node) {
        Followed& followed = followed_[node];
        followed.stalled = followed.stalled || hindered(followed.reading.members);
        follow(now, node);
    }
}

void StateLog::start(Instant now) {
    started_ = now;
    for (std::uint32_t node = 0; node < followed_.size(); ++node) {
        followed_[node].reading = read(node);
        keep(now, node);
    }
}

// The state at time 0 stays, even if a fault begins then.
void StateLog::keep(Instant now, std::uint32_t node) {
    if (!started_) {
        return;
    }
    std::vector<NodeState>& states = states_[node];
    if (states.size() > 1 && states.back().at == now - *started_) {
        states.pop_back();
    }
    const Reading& reading = followed_[node].reading;
    const std::uint64_t ring =
        reading.members == 0
            ? 0
            : ring_numbers_.try_emplace(reading.ring, ring_numbers_.size() + 1).first->second;
    states.push_back({.at = now - *started_,
                      .up = reading.up,
                      .frozen = reading.frozen,
                      .operational = reading.operational,
                      .ring = ring,
                      .members = nodes_of_mask(reading.members),
                      .quorate = reading.quorate,
                      .writable = reading.writable,
                      .read_only = reading.read_only,
                      .cause = reading.cause,
                      .quarantined = reading.quarantined,
                      .device_votes = reading.device_votes});
}

bool StateLog::formed(NodeMask nodes) const {
    return std::ranges::all_of(nodes_of_mask(nodes), [&](std::uint32_t node) {
        const Reading& reading = followed_[node].reading;
        return reading.writable && reading.members == nodes;
    });
}

}  // namespace sim
