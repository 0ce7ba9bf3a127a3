#include "sim/cluster/quorum_device.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

#include "sim/trace/config_record.h"
#include "totem/client/fields.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::chrono::milliseconds kDeviceTick{40};

// A request of libvotequorum that names the device (docs/reference/ipc.md).
totem::client::Bytes device_request(std::uint32_t id, std::uint32_t size) {
    constexpr std::string_view kDeviceName = "Qdevice";
    totem::client::Bytes bytes(size);
    totem::client::set_field(bytes, 0, id);
    totem::client::set_field(bytes, 8, size);
    totem::client::set_bytes(bytes, 16, std::as_bytes(std::span(kDeviceName)));
    return bytes;
}

totem::client::Bytes register_request() { return device_request(5, 272); }
totem::client::Bytes unregister_request() { return device_request(6, 272); }

totem::client::Bytes poll_request(const RingId& ring, bool votes) {
    totem::client::Bytes bytes = device_request(8, 296);
    totem::client::set_field(bytes, 272, votes ? 1U : 0U);
    totem::client::set_field(bytes, 280, totem::raw(ring.representative));
    totem::client::set_field(bytes, 288, ring.seq);
    return bytes;
}

}  // namespace

QuorumDevice::QuorumDevice(const Surroundings& world, const SimNodes& nodes)
    : world_(world),
      nodes_(&nodes),
      arbiter_(world.options.nodes, world.options.quorum),
      clients_(world.options.nodes) {
    if (world.options.quorum.device_votes != 0) {
        world.queue.push({.at = Instant{kDeviceTick}, .kind = EventKind::kDevice});
    }
}

void QuorumDevice::end(const Fault& fault) {
    if (const auto found = std::ranges::find(faults_, fault); found != faults_.end()) {
        faults_.erase(found);
    }
}

template <typename Kind>
const Kind* QuorumDevice::find(std::uint32_t node) const {
    const auto found = std::ranges::find_if(faults_, [node](const Fault& fault) {
        return fault.is<Kind>() &&
               (fault.is<fault::ArbiterCrash>() || (fault.nodes() & mask_of(node)) != 0);
    });
    return found == faults_.end() ? nullptr : std::get_if<Kind>(&found->kind);
}

void QuorumDevice::on_tick(Instant now, NodeMask stopped) {
    for (std::uint32_t index = 0; index < clients_.size(); ++index) {
        if ((*nodes_)[index]->alive()) {
            run_client(now, index, (stopped & mask_of(index)) != 0);
        }
    }
    world_.queue.push({.at = now + kDeviceTick, .kind = EventKind::kDevice});
}

void QuorumDevice::run_client(Instant now, std::uint32_t index, bool stopped) {
    SimNode& node = *(*nodes_)[index];
    Client& client = clients_[index];
    if (client.life != node.life()) {
        client = {};
        client.life = node.life();
    }
    if (node.paused() && client.votes && !client.expired &&
        now - client.contact > world_.options.quorum.device_timeout) {
        client.expired = true;
        world_.recorder.publish(
            QuorumInput{{now, index, node.life()}, QuorumInput::Kind::kVoteExpired});
    }
    const StackMachine& daemon = *node.stack();
    if (node.paused() || find<fault::DeviceCrash>(index) != nullptr || !daemon.stack().ready()) {
        return;
    }
    if (daemon.votes().device().dismissed()) {
        end_dismissed_client(now, index);
        return;
    }
    client.dismissed = false;
    if (stopped || daemon.config().device_removed) {
        stop_client(now, index);
        return;
    }
    if (!daemon.votes().device().registered()) {
        node.ask_votequorum(now, register_request());
        return;
    }
    poll_late(now, index);
    if (!node.alive()) {
        return;
    }
    ask_arbiter(now, index);
    if (now - client.contact > world_.options.quorum.client_timeout()) {
        world_.recorder.cover(Feature::kArbiterUnreachable);
        poll(now, index, false);
    } else if (client.judged == daemon.votes().ring() &&
               client.verdict != Arbiter::Verdict::kWait) {
        poll(now, index, client.verdict == Arbiter::Verdict::kYes);
    }
}

// A poll may cross the news of a new ring.
void QuorumDevice::poll_late(Instant now, std::uint32_t index) {
    SimNode& node = *(*nodes_)[index];
    const Client& client = clients_[index];
    const votequorum::VoteQuorum& votes = node.stack()->votes();
    if (!client.votes || client.polled == votes.ring() || !votes.device().awaited() ||
        now - client.polled_at > world_.options.quorum.device_timeout / 2) {
        return;
    }
    node.ask_votequorum(now, poll_request(client.polled, true));
    if (node.alive() && !votes.device().awaited() &&
        (votes.device().flags() & votequorum::kFlagDeviceVotes) != 0) {
        world_.recorder.report({"device",
                                "Q14",
                                "counts a vote that was cast for an earlier ring",
                                {now, index, node.life()}});
    }
}

void QuorumDevice::stop_client(Instant now, std::uint32_t index) {
    SimNode& node = *(*nodes_)[index];
    if (node.stack()->votes().device().registered()) {
        clients_[index] = {};
        node.ask_votequorum(now, unregister_request(),
                            QuorumInput{{now, index, node.life()}, QuorumInput::Kind::kDeviceVote});
    }
}

// Its daemon has closed the connection. It starts again once the node is listed again.
void QuorumDevice::end_dismissed_client(Instant now, std::uint32_t index) {
    const Where where{now, index, (*nodes_)[index]->life()};
    if (!clients_[index].dismissed) {
        clients_[index] = {};
        clients_[index].life = where.life;
        clients_[index].dismissed = true;
        world_.recorder.publish(QuorumInput{where, QuorumInput::Kind::kDeviceVote});
        world_.recorder.tell_checkers(ConfigStep{where, ConfigStep::Kind::kDeviceDismissed});
        world_.recorder.log(
            now, totem::text("The quorum device of the removed node {} ends", index + 1));
    }
}

void QuorumDevice::ask_arbiter(Instant now, std::uint32_t index) {
    Client& client = clients_[index];
    if (find<fault::DeviceCut>(index) != nullptr || find<fault::ArbiterCrash>(index) != nullptr) {
        return;
    }
    const auto* const slow = find<fault::DeviceSlow>(index);
    if (slow != nullptr && now - client.contact < slow->period) {
        world_.recorder.cover(Feature::kArbiterSlow);
        return;
    }
    const StackMachine& daemon = *(*nodes_)[index]->stack();
    client.contact = now;
    client.judged = daemon.votes().ring();
    client.verdict = arbiter_.ask(
        now, index, {client.judged, mask_of_ids(daemon.votes().members()), client.votes},
        daemon.config());
}

void QuorumDevice::poll(Instant now, std::uint32_t index, bool votes) {
    SimNode& node = *(*nodes_)[index];
    Client& client = clients_[index];
    const RingId ring = node.stack()->votes().ring();
    std::optional<QuorumInput> input;
    if (votes != client.votes || client.expired) {
        input.emplace(QuorumInput{
            {now, index, node.life()}, QuorumInput::Kind::kDeviceVote, votes ? 1U : 0U});
    } else if (ring == client.polled &&
               now - client.polled_at < world_.options.quorum.device_timeout / 4) {
        return;
    }
    client.votes = votes;
    client.expired = false;
    client.polled = ring;
    client.polled_at = now;
    node.ask_votequorum(now, poll_request(ring, votes), input);
}

}  // namespace sim
