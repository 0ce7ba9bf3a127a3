#include "cfs/core/replica/replica_turns.h"

#include <algorithm>
#include <utility>

#include "totem/core/check.h"
#include "totem/core/hash.h"
#include "totem/core/invariant_table.h"
#include "totem/core/votes.h"

namespace cfs {

namespace {

// A member further behind than so many turns says nothing that can be compared; it is lagging
// anyhow.
constexpr std::size_t kChainsKept = 65536;
// Marks of one wait, 100 ms: beyond these, turns share the earlier one's time.
constexpr std::size_t kMarksMax = 4096;

std::uint64_t chained(std::uint64_t chain, const OperationId& id) noexcept {
    totem::Hasher hasher;
    hasher.add(chain);
    hasher.add(id.node);
    hasher.add(raw(id.life));
    hasher.add(id.number);
    return hasher.value();
}

}  // namespace

void Turns::add_synced(NodeId node) { members_.try_emplace(node); }

std::vector<NodeId> Turns::synced() const {
    std::vector<NodeId> nodes;
    nodes.reserve(members_.size());
    for (const auto& [node, standing] : members_) {
        nodes.push_back(node);
    }
    return nodes;
}

std::vector<NodeId> Turns::reporting() const {
    std::vector<NodeId> nodes = synced();
    std::erase_if(nodes, [this](NodeId node) { return !members_.at(node).reported; });
    return nodes;
}

bool Turns::sufficient_without(NodeId node, std::uint64_t received) const {
    std::vector<NodeId> others;
    others.reserve(members_.size());
    for (const auto& [other, standing] : members_) {
        if (other != node && !standing.lagging && standing.received >= received) {
            others.push_back(other);
        }
    }
    return voting_.sufficient(others);
}

bool Turns::sufficient_with(NodeId node, std::uint64_t durable) const {
    std::vector<NodeId> nodes = synced();
    std::erase_if(
        nodes, [&](NodeId other) { return other != node && members_.at(other).durable < durable; });
    return voting_.sufficient(nodes);
}

void Turns::receive(const OperationId& id, Bytes operation) {
    ++received_;
    chain_ = chained(chain_, id);
    chains_.push_back(chain_);
    if (chains_.size() > kChainsKept) {
        chains_.pop_front();
    }
    held_.push_back({received_, id, {operation.begin(), operation.end()}});
    held_bytes_ += operation.size();
}

const Turns::Turn* Turns::find(std::uint64_t number) const {
    if (number <= forgotten() || number > received_) {
        return nullptr;
    }
    return &held_[static_cast<std::size_t>(number - forgotten() - 1)];
}

void Turns::forget(std::uint64_t number) {
    while (!held_.empty() && held_.front().number <= number) {
        held_bytes_ -= held_.front().operation.size();
        held_.pop_front();
    }
}

std::optional<std::uint64_t> Turns::chain_at(std::uint64_t number) const {
    if (number > received_ || received_ - number > chains_.size()) {
        return std::nullopt;
    }
    if (received_ - number == chains_.size()) {
        return number == 0 ? std::optional<std::uint64_t>{0} : std::nullopt;
    }
    return chains_[chains_.size() - 1 - static_cast<std::size_t>(received_ - number)];
}

void Turns::on_progress(NodeId node, const Progress& progress) {
    const auto found = members_.find(node);
    if (found == members_.end() || chain_at(progress.received) != progress.chain) {
        return;
    }
    Standing& standing = found->second;
    standing.reported = true;
    // Only a member that has come further can complete a sufficient set.
    const bool received_more = progress.received > std::max(standing.received, ordered_);
    const bool stored_more = progress.durable > std::max(standing.durable, durable_);
    const bool synced_more = progress.on_disk() > std::max(standing.on_disk, on_disks_);
    standing.received = std::max(standing.received, progress.received);
    standing.durable = std::max(standing.durable, progress.durable);
    standing.on_disk = std::max(standing.on_disk, progress.on_disk());
    standing.shown = std::max(standing.shown, progress.shown);
    const auto sufficient_beyond = [this](std::uint64_t Standing::*what, std::uint64_t number) {
        std::vector<NodeId> nodes;
        nodes.reserve(members_.size());
        for (const auto& [member, reached] : members_) {
            if (reached.*what > number) {
                nodes.push_back(member);
            }
        }
        return voting_.sufficient(nodes);
    };
    if (received_more && sufficient_beyond(&Standing::received, ordered_)) {
        ordered_ = std::max(ordered_, sufficient_at(&Standing::received));
    }
    if (stored_more && sufficient_beyond(&Standing::durable, durable_)) {
        durable_ = std::max(durable_, sufficient_at(&Standing::durable));
    }
    if (synced_more) {
        const bool no_backlog = std::ranges::all_of(
            members_, [](const auto& each) { return each.second.on_disk == each.second.durable; });
        on_disks_ = no_backlog ? durable_ : sufficient_at(&Standing::on_disk);
    }
    update_on_half();
}

// It counts votes, and not members: two members of three have no half.
void Turns::update_on_half() {
    on_half_ = std::max(on_half_, on_disks_);
    for (const auto& [member, standing] : members_) {
        const std::uint64_t reached = std::min(standing.on_disk, durable_);
        if (reached <= on_half_) {
            continue;
        }
        std::vector<NodeId> nodes = synced();
        std::erase_if(nodes, [&](NodeId node) { return members_.at(node).on_disk < reached; });
        on_half_ = voting_.is_half(nodes) ? reached : on_half_;
    }
}

std::vector<NodeId> Turns::showing_unsynced(std::uint64_t number) const {
    std::vector<NodeId> nodes;
    for (const auto& [node, standing] : members_) {
        if (standing.shown >= number && standing.on_disk < number) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

void Turns::count_as_sent(NodeId node, std::uint64_t before) {
    Standing& standing = members_.at(node);
    if (std::max(standing.received, ordered_) >= before) {
        standing.received = received_;
        ordered_ = std::max(ordered_, sufficient_at(&Standing::received));
    }
}

// The highest number that a sufficient set has reached.
std::uint64_t Turns::sufficient_at(std::uint64_t Standing::*what) const {
    std::vector<std::pair<std::uint64_t, NodeId>> reached;
    reached.reserve(members_.size());
    for (const auto& [node, standing] : members_) {
        reached.emplace_back(standing.*what, node);
    }
    std::sort(reached.begin(), reached.end(), std::greater<>());
    std::vector<NodeId> nodes;
    nodes.reserve(reached.size());
    for (const auto& [number, node] : reached) {
        nodes.push_back(node);
    }
    // Sets grow along the list, so the first sufficient one is found by halving.
    std::size_t low = 1;
    std::size_t high = nodes.size();
    if (!voting_.sufficient(nodes)) {
        return 0;
    }
    while (low < high) {
        const std::size_t middle = (low + high) / 2;
        if (voting_.sufficient(std::span(nodes).first(middle))) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return reached.empty() ? 0 : reached[high - 1].first;
}

// ---- who is waited for --------------------------------------------------------------------------

void Turns::look(totem::Instant now, totem::Duration wait, std::vector<LagChange>& changes) {
    if (durable_ > marked_) {
        marked_ = durable_;
        if (marks_.size() < kMarksMax) {
            marks_.push_back({durable_, now});
        } else {
            marks_.back().number = durable_;
        }
    }
    std::uint64_t overdue = 0;
    while (!marks_.empty() && marks_.front().since + wait <= now) {
        overdue = marks_.front().number;
        marks_.pop_front();
    }
    for (auto& [node, standing] : members_) {
        if (!standing.lagging && standing.durable < overdue) {
            standing.lagging = true;
            changes.push_back({node, true});
        } else if (standing.lagging && standing.durable >= durable_) {
            standing.lagging = false;
            changes.push_back({node, false});
        }
    }
    drop_settled_marks();
}

void Turns::drop_settled_marks() {
    std::uint64_t everybody = durable_;
    for (const auto& [node, standing] : members_) {
        if (!standing.lagging) {
            everybody = std::min(everybody, standing.durable);
        }
    }
    while (!marks_.empty() && marks_.front().number <= everybody) {
        marks_.pop_front();
    }
}

std::optional<totem::Instant> Turns::next_look(totem::Duration wait) const {
    if (marks_.empty()) {
        return std::nullopt;
    }
    return marks_.front().since + wait;
}

bool Turns::lagging(NodeId node) const {
    const auto found = members_.find(node);
    return found != members_.end() && found->second.lagging;
}

std::vector<NodeId> Turns::lagging() const {
    std::vector<NodeId> nodes;
    for (const auto& [node, standing] : members_) {
        if (standing.lagging) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

bool Turns::settled(std::uint64_t number) const {
    return number <= durable_ && std::ranges::all_of(members_, [&](const auto& each) {
               return each.second.lagging || each.second.shown >= number;
           });
}

// ---- invariants ---------------------------------------------------------------------------------

bool Turns::quorum_has(std::uint64_t Standing::*what, std::uint64_t number) const {
    totem::Votes votes{0, voting_.expected};
    bool breaks_tie = false;
    for (const Voter& voter : voting_.voters) {
        const auto member = members_.find(voter.node);
        if (member != members_.end() && member->second.*what >= number) {
            votes.held += voter.votes;
            breaks_tie = breaks_tie || voter.node == voting_.tie_break;
        }
    }
    return votes.is_majority(totem::tie_wins_if(breaks_tie));
}

std::optional<std::string_view> Turns::broken_invariant() const {
    return totem::first_broken({
        {ordered_ <= received_, "ordered more than was received"},
        {durable_ <= ordered_, "an operation is durable that is not ordered"},
        {on_disks_ <= durable_, "an operation is on the disks that is not durable"},
        {held_.empty() ? held_bytes_ == 0 : held_.back().number == received_,
         "the buffer does not end with the last operation"},
    });
}

}  // namespace cfs
