#include "sim/world/settling.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/model/random.h"

namespace sim {

namespace {

std::uint64_t hash_of_rings_and_votes(const SimNode& node) {
    std::uint64_t hash = node.installs();
    if (const StackMachine* const daemon = node.stack()) {
        hash = combine(combine(hash, daemon->highest_expected()), daemon->config().version);
        hash = combine(hash, daemon->votes().ballot().quorate() ? 1 : 0);
    }
    if (node.files() != nullptr && node.files()->replica() != nullptr) {
        hash = combine(hash, node.files()->replica()->status().epoch);
    }
    return hash;
}

}  // namespace

// Clocks may be slow, and an administrator takes up to a second to reload a file.
Duration Settling::longest_timer() const {
    const QuorumOptions& quorum = options_->quorum;
    const auto device = quorum.arbiter_timeout() * (quorum.device_votes != 0 ? 2 : 0);
    return (options_->ring.token + quorum.last_man_standing + device) * 5 / 4 +
           std::chrono::seconds{1};
}

bool Settling::has_reached(std::uint32_t index, const Goal& goal) const {
    const SimNode& node = *(*nodes_)[index];
    const NodeMask self = mask_of(index);
    const NodeMask members = (goal.connected & self) != 0 ? goal.connected : self;
    if (!node.alive() || node.state() != totem::State::kOperational || !node.configuration() ||
        node.configuration()->members != members) {
        return false;
    }
    if (node.stack() == nullptr) {
        return true;
    }
    const auto faulty = [&](const totem::link::PathStatus& path) {
        const NodeMask peer = mask_of_ids({&path.peer, 1});
        return (peer & members & options_->networks.link_layer) != 0 &&
               (path.state != totem::link::PathState::kUp || path.in.loss_percent != 0 ||
                path.out.loss_percent != 0);
    };
    const auto& stack = node.stack()->stack();
    if (stack.synchronising() || !stack.ready() ||
        (goal.healthy_paths && std::ranges::any_of(stack.paths(), faulty))) {
        return false;
    }
    if (node.files() == nullptr) {
        return true;
    }
    const cfs::Replica* const replica = node.files()->replica();
    return replica != nullptr &&
           ((goal.writers & self) == 0 ||
            (replica->writable() && replica->status().synced.size() == count_of(members)));
}

bool Settling::poll(Instant now, const Goal& goal) {
    std::uint64_t state = count_of(goal.writers);
    bool reached = true;
    bool busy = false;
    for (std::uint32_t index = 0; index < nodes_->size(); ++index) {
        const SimNode& node = *(*nodes_)[index];
        if ((goal.running & mask_of(index)) != 0) {
            state = combine(state, hash_of_rings_and_votes(node));
            reached = reached && has_reached(index, goal);
            busy = busy || node.open_sends() != 0 ||
                   ((goal.writers & mask_of(index)) != 0 && !node.files()->callers().probes_done());
        }
    }
    if (std::exchange(state_, state) != state || !reached) {
        disturb(now);
    }
    return !busy && now - since_ >= longest_timer();
}

}  // namespace sim
