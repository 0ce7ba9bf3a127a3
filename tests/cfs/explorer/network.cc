#include "tests/cfs/explorer/network.h"

#include <utility>

#include "totem/core/check.h"

namespace cfs::explorer {

namespace {

// Enough for the timers of a ring that can write.
constexpr std::chrono::seconds kShortTimers{1};
// An automatic override begins after 10 s, and may wait 3 s more.
constexpr std::chrono::seconds kLongTimers{14};
// Less than files_disk_wait, so that no backlog has reported the write.
constexpr std::chrono::milliseconds kInterruptedAfter{20};
constexpr unsigned kRoundsMax = 10'000;

unsigned size_of(NodeSet nodes) { return static_cast<unsigned>(std::popcount(nodes)); }

}  // namespace

Network::Network(const Configuration& configuration)
    : configuration_(configuration), members_(configuration.nodes) {
    for (unsigned node = 1; node <= configuration.nodes; ++node) {
        machines_.emplace_back(node);
    }
}

template <typename Action>
void Network::for_each(NodeSet nodes, const Action& action) {
    for (Machine& machine : machines_) {
        if ((nodes & only(machine.node())) != 0) {
            action(machine, members_[machine.node() - 1]);
        }
    }
}

void Network::connect(NodeSet together, NodeSet device) {
    for (unsigned node = 1; node <= configuration_.nodes; ++node) {
        const NodeSet ring = (together & only(node)) != 0 ? together : only(node);
        const bool has_device = ring == device;
        if (membership(node).ring != ring) {
            form_ring(ring, has_device);
        } else if (membership(node).has_device != has_device) {
            set_device_vote(ring, has_device);
        }
    }
}

void Network::connect_all() {
    form_ring(configuration_.all(), configuration_.quorum == Configuration::Quorum::kDevice);
}

void Network::power_off(NodeSet nodes) {
    const Membership before = membership(lowest(nodes));
    for_each(nodes, [](Machine& machine, Membership& member) {
        machine.power_off();
        member = {};
    });
    due_ &= static_cast<NodeSet>(~nodes);
    if (const auto rest = static_cast<NodeSet>(before.ring & ~nodes); rest != 0) {
        form_ring(rest, before.has_device);
    }
}

void Network::override_votes(NodeSet ring) {
    for_each(ring, [this](Machine& machine, Membership& member) {
        member.overridden = true;
        machine.step(votes_of(machine.node()));
    });
    announce_quorum(ring);
}

void Network::request(unsigned node, ReplicaInput input) {
    machine(node).step(std::move(input));
    settle(membership(node).ring);
}

void Network::interrupt_request(unsigned node, ReplicaInput input) {
    machine(node).step(std::move(input));
    run(membership(node).ring, only(node), kInterruptedAfter);
    power_off(membership(node).ring);
}

void Network::cut_off_sender(unsigned node) {
    const Membership before = membership(node);
    const auto rest = static_cast<NodeSet>(before.ring & ~only(node));
    while (deliver(before.ring)) {
        for_each(rest, [](Machine& machine, Membership&) {
            static_cast<void>(machine.take_multicasts());
        });
    }
    if (before.has_device) {
        machine(node).power_off();
    }
    form_ring(rest, false);
    form_ring(only(node), before.has_device);
}

Hello Network::take_hello(unsigned node) {
    ring_number_ += 4;
    machine(node).step(view_of(node));
    const Machine::Messages sent = machine(node).take_multicasts();
    TOTEM_CHECK(!sent.empty());
    auto message = decode_message(sent.front());
    TOTEM_CHECK(message && std::holds_alternative<Hello>(*message));
    return std::get<Hello>(std::move(*message));
}

bool Network::is_quorate(unsigned node) const {
    const Membership& member = membership(node);
    if (configuration_.quorum == Configuration::Quorum::kTwoNode) {
        return member.overridden || member.has_seen_all;
    }
    const bool device = configuration_.quorum == Configuration::Quorum::kDevice;
    const unsigned device_votes = device ? configuration_.nodes - 1 : 0;
    const unsigned votes = size_of(member.ring) + (member.has_device ? device_votes : 0);
    return member.overridden || 2 * votes > configuration_.nodes + device_votes;
}

View Network::view_of(unsigned node) const {
    const NodeSet ring = membership(node).ring;
    View view{{NodeId{lowest(ring)}, ring_number_}, {}, machine(node).process(), {}, true};
    for (const Machine& each : machines_) {
        if ((ring & only(each.node())) != 0) {
            view.members.push_back(each.process());
            view.ring_nodes.push_back(NodeId{each.node()});
        }
    }
    return view;
}

VotingIs Network::votes_of(unsigned node) const {
    using Quorum = Configuration::Quorum;
    const Membership& member = membership(node);
    Voting voting;
    for (const Machine& each : machines_) {
        voting.voters.push_back({NodeId{each.node()}, 1});
    }
    voting.tie_break = configuration_.quorum == Quorum::kDevice ? totem::kNoNode : NodeId{1};
    voting.expected = member.overridden ? size_of(member.ring) : configuration_.nodes;
    return {.voting = std::move(voting),
            .two_node = configuration_.quorum == Quorum::kTwoNode,
            .follows_quorum = configuration_.files_follow_quorum};
}

// A replica learns only after the new view that its override has ended, as in the daemon.
void Network::form_ring(NodeSet ring, bool has_device) {
    ring_number_ += 4;
    const bool two_node = configuration_.quorum == Configuration::Quorum::kTwoNode;
    for_each(ring, [this](Machine& machine, Membership&) {
        if (!machine.is_on()) {
            machine.boot();
            machine.step(votes_of(machine.node()));
        }
    });
    for_each(ring, [&](Machine& machine, Membership& member) {
        const bool has_seen_all = two_node && (member.has_seen_all || ring == configuration_.all());
        const Membership before =
            std::exchange(member, {ring, has_device, false, has_seen_all, ring_number_});
        machine.step(view_of(machine.node()));
        if (before.overridden) {
            machine.step(votes_of(machine.node()));
        }
    });
    announce_quorum(ring);
}

void Network::set_device_vote(NodeSet ring, bool has_device) {
    for_each(ring, [&](Machine&, Membership& member) { member.has_device = has_device; });
    announce_quorum(ring);
}

void Network::announce_quorum(NodeSet ring) {
    for_each(ring, [this](Machine& machine, Membership&) {
        machine.step(QuorumIs{is_quorate(machine.node())});
    });
    settle(ring);
}

// Returns whether there was a message.
bool Network::deliver(NodeSet ring) {
    Machine::Messages sent;
    std::vector<Delivered> messages;
    for_each(ring, [&](Machine& machine, Membership&) {
        for (std::vector<std::byte>& bytes : machine.take_multicasts()) {
            messages.push_back({machine.process(), sent.emplace_back(std::move(bytes)), true});
        }
    });
    if (!messages.empty()) {
        for_each(ring,
                 [&](Machine& machine, Membership&) { machine.step(AllDelivered{messages}); });
    }
    return !messages.empty();
}

void Network::run(NodeSet ring, NodeSet working_disks, totem::Duration time) {
    for (unsigned round = 0; round < kRoundsMax; ++round) {
        if (deliver(ring)) {
            continue;
        }
        bool stored = false;
        for_each(working_disks, [&](Machine& machine, Membership&) {
            stored = machine.finish_commit() || stored;
        });
        if (stored) {
            continue;
        }
        if (time == totem::Duration{}) {
            return;
        }
        totem::Duration wait = time;
        for_each(ring,
                 [&](Machine& machine, Membership&) { wait = machine.time_to_deadline(wait); });
        for_each(ring, [&](Machine& machine, Membership&) { machine.pass(wait); });
        time -= wait;
    }
    restless_ = true;
}

void Network::settle(NodeSet ring) {
    run(ring, ring, kShortTimers);
    bool in_service = true;
    for_each(ring, [&](const Machine& machine, Membership&) {
        const Status& status = machine.replica().status();
        in_service = in_service && status.obstacle == Obstacle::kNone && !status.automatic_override;
    });
    if (!in_service) {
        run(ring, ring, kLongTimers);
    }
    if (configuration_.files_follow_quorum && is_quorate(lowest(ring))) {
        const Status& status = machine(lowest(ring)).replica().status();
        const bool due = status.automatic_override || status.epoch == 0;
        due_ = static_cast<NodeSet>(due ? due_ | ring : due_ & ~ring);
    }
}

}  // namespace cfs::explorer
