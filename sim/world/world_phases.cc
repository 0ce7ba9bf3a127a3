// The phases of a run, and what must hold at the end of each.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "sim/model/profile.h"
#include "sim/model/quarantine_faults.h"
#include "sim/world/world.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// The target of L6 is 3; timers that expire at unlucky moments cost one or two more (measured:
// docs/internals/protocol.md, GATHER).
constexpr std::uint64_t kRingsAfterHeal = 5;

// L23, `waited` after the repair. A peer's neighbours pass on no news of it while they quarantine
// it. So for a node that `cuts` part from the peer, the time counts from the end of theirs.
bool may_last(Duration waited, const OneWayCuts& cuts, NodeMask node, NodeMask peer) {
    const bool parted = std::ranges::any_of(cuts, [&](const OneWayCut& cut) {
        return ((cut.from & node) != 0 && (cut.to & peer) != 0) ||
               ((cut.from & peer) != 0 && (cut.to & node) != 0);
    });
    return waited < kQuarantineEndsWithin * (parted ? 2 : 1);
}

// Only quarantines that may still last count.
bool any_in_quarantine(const SimNodes& nodes, NodeMask among, Duration waited,
                       const OneWayCuts& cuts) {
    for (std::uint32_t node = 0; node < nodes.size(); ++node) {
        if ((among & mask_of(node)) == 0 || nodes[node]->stack() == nullptr) {
            continue;
        }
        for (const auto& contact : nodes[node]->stack()->stack().contacts().peers) {
            const NodeMask peer = among & mask_of_ids({&contact.peer, 1});
            if (contact.withdrawal == totem::link::Withdrawal::kQuarantined && peer != 0 &&
                may_last(waited, cuts, mask_of(node), peer)) {
                return true;
            }
        }
    }
    return false;
}

}  // namespace

void World::plan_next_phase() {
    constexpr std::chrono::milliseconds kPollEvery{100};
    if (phases_.empty()) {
        return;
    }
    const Instant due = after(phases_.front().first + postponed_);
    const bool polls = healed_ && ends_phases_early();
    queue_.push({.at = polls ? std::min(due, now_ + kPollEvery) : due, .kind = EventKind::kPhase});
}

// The checkers of paths have deadlines after the heal.
bool World::ends_phases_early() const {
    return options_.timers != Timers::kLegacy && !only_network_faults(options_.profile);
}

Duration World::quiet_at() const {
    return options_.duration - (options_.duration - options_.whole_at) / 3;
}

bool World::has_settled() {
    Settling::Goal goal{.running = all_nodes(options_.nodes) & ~dead_,
                        .connected = core_,
                        .healthy_paths = phases_.front().first >= quiet_at()};
    for (std::uint32_t node = 0; options_.files.on && node < options_.nodes; ++node) {
        const NodeMask members = (core_ & mask_of(node)) != 0 ? core_ : mask_of(node);
        goal.writers |= should_write(node, members) ? mask_of(node) : 0;
    }
    return settling_.poll(now_, goal);
}

void World::on_phase() {
    // The time that a heal may take counts from when all nodes have one corosync.conf, and none
    // is in quarantine.
    const bool cuts_last =
        std::ranges::any_of(phases_, [](const auto& due) { return due.second == Phase::kWhole; }) &&
        !options_.lasting_cuts.empty() &&
        connects(graph_with(options_.nodes, options_.lasting_cuts), core_);
    const bool quarantine =
        healed_ && any_in_quarantine(nodes_, core_, now_ - repaired_at_,
                                     cuts_last ? options_.lasting_cuts : OneWayCuts{});
    if (const Instant agreed = quarantine ? now_ : faults_.converged_at(now_);
        healed_ && agreed > healed_at_) {
        postponed_ += agreed - healed_at_;
        note_heal(core_, agreed);
    } else if (now_ >= after(phases_.front().first + postponed_) || has_settled()) {
        postponed_ = now_.time_since_epoch() - phases_.front().first;
        const Phase phase = phases_.front().second;
        phases_.pop_front();
        enter(phase);
    }
    plan_next_phase();
}

// A node that an administrator has removed may have been the only bridge.
void World::begin_lasting_cuts() {
    if (connects(graph_with(options_.nodes, options_.lasting_cuts), core_)) {
        for (const OneWayCut& cut : options_.lasting_cuts) {
            faults_.begin(now_, {.kind = fault::Cut{{cut.from, cut.to}}});
        }
    }
}

void World::enter(Phase phase) {
    switch (phase) {
        case Phase::kHeal:
            healed_ = true;
            heal(options_.core);
            begin_lasting_cuts();
            return;
        case Phase::kWhole:
            check_formed(false);
            heal(all_nodes(options_.nodes));
            return;
        case Phase::kProbe:
            probe_files();
            return;
        case Phase::kQuiet:
            settling_.disturb(now_);
            return;
        case Phase::kCut:
            check_formed(false);
            cut_power_of_all();
            heal(all_nodes(options_.nodes) & ~dead_);
            return;
        case Phase::kEnd:
            if (messages_move()) {
                phases_.emplace_back(now_.time_since_epoch() - postponed_ + sending_bound(options_),
                                     Phase::kEnd);
                return;
            }
            check_formed(true);
            ended_ = true;
            return;
    }
}

// E3b, of what may take long: a ring that was offered more than its network carries has thousands
// of frames waiting when nothing new is sent any more. Each node's have to become fewer from look
// to look, so this ends. False when none is left, or a node with some left got nothing through.
bool World::messages_move() {
    std::vector<std::uint64_t> open;
    bool moves = false;
    for (const auto& node : nodes_) {
        open.push_back(node->open_sends());
        moves = moves || open.back() != 0;
    }
    for (std::size_t i = 0; i < open_sends_.size(); ++i) {
        moves = moves && (open[i] == 0 || open[i] < open_sends_[i]);
    }
    open_sends_ = std::move(open);
    return moves;
}

void World::note_heal(NodeMask core, Instant at) {
    dead_ |= all_nodes(options_.nodes) & ~faults_.listed();
    core_ = core & ~dead_;
    healed_at_ = at;
    settling_.disturb(now_);
    stragglers_.clear();
    installs_.clear();
    for (const auto& node : nodes_) {
        installs_.push_back(node->installs());
    }
}

void World::heal(NodeMask core) {
    recorder_.log(now_, "All faults end; connected are " + members_text(core));
    faults_.heal(now_, core);
    repaired_at_ = now_;
    note_heal(core, now_);
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        if ((dead_ & mask_of(node)) == 0) {
            nodes_[node]->heal(now_);
            nodes_[node]->boot(now_);
        }
    }
}

// L6: a heal costs few rings. Each ring that is left over from before costs one merge, and timers
// that are apart briefly exclude a member once or twice.
void World::check_churn() {
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        const std::uint64_t rings = nodes_[node]->installs() - installs_[node];
        rings_after_heal_ = std::max(rings_after_heal_, rings);
        if (recorder_.findings().applies("L6") && rings > kRingsAfterHeal) {
            recorder_.report({"liveness",
                              "L6",
                              totem::text("{} rings installed after one heal", rings),
                              {now_, node, nodes_[node]->life()}});
        }
    }
}

// L1: the last of the set installed its ring in time. L1 assumes that nobody outside the set is
// heard and no frame is late, which holds once the queues from before the heal have run empty.
void World::check_speed(std::uint32_t node, NodeMask members) {
    Instant formed = healed_at_;
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        if (const auto& ring = nodes_[member]->configuration();
            ring && (members & mask_of(member)) != 0) {
            formed = std::max(formed, ring->where.at);
        }
    }
    Instant stable = healed_at_;
    for (const Where& arrival : stragglers_) {
        if (arrival.at <= formed && (members & mask_of(arrival.node)) != 0) {
            stable = arrival.at;
        }
    }
    const Duration took = formed - stable;
    const Duration bound = formation_bound(options_);
    const auto tenths = static_cast<std::size_t>(10 * took / bound);
    ++formed_.at(std::min(tenths, formed_.size() - 1));
    if (recorder_.findings().applies("L1") && took > bound) {
        using std::chrono::milliseconds;
        recorder_.report(
            {"liveness",
             "L1",
             totem::text("the ring of {} formed only {} ms after the last fault reached it",
                         members_text(members), took / milliseconds{1}),
             {now_, node, nodes_[node]->life()}});
    }
}

void World::check_formed(bool quiet) {
    check_churn();
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        if ((dead_ & mask_of(node)) != 0) {
            continue;
        }
        const NodeMask members = (core_ & mask_of(node)) != 0 ? core_ : mask_of(node);
        check_member(node, members);
        if (options_.layer == Layer::kStack) {
            check_services(node, quiet);
            check_files(node, members, quiet);
        }
    }
    // Only of rings that have formed.
    NodeMask seen = dead_;
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        const NodeMask members = (core_ & mask_of(node)) != 0 ? core_ : mask_of(node);
        if ((seen & members) == 0) {
            seen |= members;
            check_speed(node, members);
            recorder_.publish(Settled{{now_, node, nodes_[node]->life()}, members, quiet});
        }
    }
}

// Every synchronisation has ended (L8), and, at the end, every message has found its fate (E3b).
void World::check_services(std::uint32_t node, bool quiet) {
    SimNode& found = *nodes_[node];
    const Where where{now_, node, found.life()};
    if (found.stack() == nullptr) {
        return;
    }
    const auto& stack = found.stack()->stack();
    for (std::uint32_t client = 0; quiet && client < found.clients(); ++client) {
        if (const auto open = found.client(client).open_sends(); open != 0) {
            recorder_.report(
                {"liveness", "E3b",
                 totem::text("{} messages of client {} without a fate, long after the heal", open,
                             client),
                 where});
        }
    }
    if (quiet) {
        // Everybody has everything, so nobody has to keep it; a few frames are of the last step.
        recorder_.publish(
            Gauge{where, "frames kept in a quiet ring", found.frames(), options_.ring.window_size});
    }
    if (stack.synchronising() || !stack.ready()) {
        recorder_.report({"liveness", "L8", "still synchronising long after the heal", where});
    }
}

void World::check_member(std::uint32_t node, NodeMask expected) {
    const SimNode& found = *nodes_[node];
    const Where where{now_, node, found.life()};
    if (!found.alive() || found.state() != totem::State::kOperational || !found.configuration()) {
        recorder_.report(
            {"liveness", "L1",
             "not operational long after the heal; expected a ring of " + members_text(expected),
             where});
    } else if (found.configuration()->members != expected) {
        recorder_.report({"liveness", "L1",
                          "in ring " + text(found.configuration()->ring) + " of " +
                              members_text(found.configuration()->members) +
                              " long after the heal; expected " + members_text(expected),
                          where});
    }
}

}  // namespace sim
