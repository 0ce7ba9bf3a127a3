#include "sim/cluster/administrator.h"

#include <algorithm>
#include <chrono>

#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

void switch_on(Instant now, const SimNodes& nodes, NodeMask which) {
    for (std::uint32_t index = 0; index < nodes.size(); ++index) {
        if ((which & mask_of(index)) != 0) {
            nodes[index]->switch_on(now);
        }
    }
}

}  // namespace

Administrator::Administrator(const Surroundings& world, const SimNodes& nodes)
    : world_(world),
      nodes_(&nodes),
      config_(first_config(world.options)),
      hosts_(world.options.nodes) {}

void Administrator::plan_tick(Instant now) {
    if (!tick_planned_) {
        tick_planned_ = true;
        world_.queue.push(
            {.at = now + std::chrono::milliseconds{10}, .kind = EventKind::kAdministrator});
    }
}

void Administrator::begin(Instant now, const Fault& fault, std::uint32_t node_index) {
    if (fault.is<fault::Leave>()) {
        begin_stop(now, node_index);
    } else if (fault.is<fault::Reload>()) {
        node(node_index).command(now, HostCommand::kReloadByHand);
    } else if (fault.is<fault::CancelWait>()) {
        node(node_index).command(now, HostCommand::kCancelWait);
    } else if (fault.is<fault::AddNode, fault::RemoveNode, fault::SetVotes>()) {
        edits_.push_back({fault, node_index, now + fault.lasts});
        plan_tick(now);
    }
}

// With allow_downscale totemd first gives up its votes, and waits a while for that to be ordered.
void Administrator::begin_stop(Instant now, std::uint32_t index) {
    SimNode& leaver = node(index);
    if (world_.options.quorum.downscale_to == 0) {
        leaver.leave(now);
    } else if (leaver.alive() && !leaver.paused()) {
        hosts_[index].stop_by = now + std::chrono::seconds{1};
        hosts_[index].stopping_life = leaver.life();
        leaver.command(now, HostCommand::kGiveUpVotes);
        plan_tick(now);
    }
}

void Administrator::finish_stop(Instant now, std::uint32_t index) {
    SimNode& leaver = node(index);
    if (hosts_[index].stop_by && hosts_[index].stopping_life == leaver.life()) {
        leaver.leave(now);
        leaver.crash(now, DiskFate::kKept, leaver);  // if it is paused
    }
    hosts_[index].stop_by.reset();
}

void Administrator::heal(Instant now) {
    for (const Edit& edit : edits_) {
        give_up(now, edit);
    }
    edits_.clear();
    for (std::uint32_t index = 0; index < hosts_.size(); ++index) {
        finish_stop(now, index);
    }
    send_file(now, outdated());
    switch_on(now, *nodes_, config_.listed);
}

void Administrator::on_tick(Instant now) {
    tick_planned_ = false;
    for (std::uint32_t index = 0; index < hosts_.size(); ++index) {
        tend(now, index);
    }
    // An added node starts once the others have reloaded.
    if (std::ranges::none_of(hosts_, [](const Host& host) { return host.reload_at.has_value(); })) {
        const bool removing = !edits_.empty() && edits_.front().fault.is<fault::RemoveNode>();
        switch_on(now, *nodes_, config_.listed & ~(removing ? mask_of(edits_.front().node) : 0));
    }
    const bool busy = outdated() != 0 || std::ranges::any_of(hosts_, [](const Host& host) {
                          return host.reload_at || host.stop_by;
                      });
    if (!edits_.empty() && now > edits_.front().give_up_at) {
        give_up(now, edits_.front());
        edits_.pop_front();
    } else if (!edits_.empty() && !busy && try_edit(now, edits_.front())) {
        edits_.pop_front();
    }
    if (busy || !edits_.empty()) {
        plan_tick(now);
    }
}

void Administrator::tend(Instant now, std::uint32_t index) {
    Host& host = hosts_[index];
    SimNode& found = node(index);
    if (host.stop_by &&
        (now >= *host.stop_by || !found.alive() || !found.stack()->votes().taking_leave())) {
        finish_stop(now, index);
    }
    if (host.reload_at && now >= *host.reload_at && !found.paused()) {
        host.reload_at.reset();
        found.command(now, HostCommand::kReload);
    }
    if ((outdated() & mask_of(index)) != 0 && (intact_ring(index) & ~outdated()) != 0) {
        send_file(now, mask_of(index));
    }
}

void Administrator::send_file(Instant now, NodeMask hosts) {
    for (std::uint32_t index = 0; index < hosts_.size(); ++index) {
        if ((hosts & mask_of(index)) != 0) {
            const std::uint64_t h =
                draw(world_.options.seed, Purpose::kReload, index, config_.version);
            node(index).config_file() = config_;
            hosts_[index].reload_at =
                now + std::chrono::milliseconds{below(h, chance(mix(h), 700) ? 20 : 1000)};
            plan_tick(now);
        }
    }
}

NodeMask Administrator::outdated() const {
    NodeMask hosts = 0;
    for (std::uint32_t index = 0; index < hosts_.size(); ++index) {
        hosts |= node(index).config_file().version != config_.version ? mask_of(index) : 0;
    }
    return hosts & config_.listed;
}

NodeMask Administrator::intact_ring(std::uint32_t index) const {
    const SimNode& found = node(index);
    if (found.stack() == nullptr || found.paused() || found.stack()->stack().synchronising() ||
        !found.configuration()) {
        return 0;
    }
    const Configured& ring = *found.configuration();
    for (std::uint32_t member = 0; member < hosts_.size(); ++member) {
        const SimNode& other = node(member);
        const bool present =
            other.alive() && other.configuration() && other.configuration()->ring == ring.ring;
        if ((ring.members & mask_of(member)) != 0 && !present) {
            return 0;
        }
    }
    return ring.members;
}

NodeMask Administrator::ring_that_can_edit() const {
    for (std::uint32_t index = 0; index < hosts_.size(); ++index) {
        const NodeMask members = intact_ring(index);
        const CfsProgram* const files = node(index).files();
        const bool writable =
            files == nullptr || (files->replica() != nullptr &&
                                 files->replica()->status().obstacle == cfs::Obstacle::kNone);
        if (members != 0 && writable && node(index).stack()->votes().ballot().quorate()) {
            return members;
        }
    }
    return 0;
}

bool Administrator::try_edit(Instant now, const Edit& edit) {
    const NodeMask target = mask_of(edit.node);
    ClusterConfig next = config_;
    ++next.version;
    if (const auto* const set = edit.fault.as<fault::SetVotes>()) {
        next.votes.give(edit.node, set->votes);
    } else {
        next.listed =
            edit.fault.is<fault::AddNode>() ? next.listed | target : next.listed & ~target;
    }
    if (next.node_votes() == 0 ||
        (!edit.fault.is<fault::SetVotes>() && next.listed == config_.listed)) {
        world_.recorder.tell_checkers(CommandRefused{{now, edit.node, 0}, &edit.fault});
        return true;
    }
    if (edit.fault.is<fault::RemoveNode>()) {
        node(edit.node).switch_off(now);
    }
    const NodeMask editors = ring_that_can_edit();
    if (editors == 0) {
        return false;
    }
    config_ = next;
    send_file(now, editors);
    if (edit.fault.is<fault::AddNode>()) {
        node(edit.node).config_file() = config_;
    }
    return true;
}

void Administrator::give_up(Instant now, const Edit& edit) {
    world_.recorder.tell_checkers(CommandRefused{{now, edit.node, 0}, &edit.fault});
    if (edit.fault.is<fault::RemoveNode>() && (config_.listed & mask_of(edit.node)) != 0) {
        node(edit.node).switch_on(now);
    }
}

}  // namespace sim
