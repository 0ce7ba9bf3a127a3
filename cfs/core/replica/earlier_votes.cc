#include "cfs/core/replica/earlier_votes.h"

#include <algorithm>
#include <set>
#include <utility>

namespace cfs {

namespace {

bool contains(const std::vector<Voting>& votes, const Voting& voting) {
    return std::ranges::find(votes, voting) != votes.end();
}

void add_absent(const Voting& voting, std::span<const NodeId> present, std::set<NodeId>& nodes) {
    for (const Voter& voter : voting.voters) {
        if (voter.votes != 0 && std::ranges::find(present, voter.node) == present.end()) {
            nodes.insert(voter.node);
        }
    }
}

}  // namespace

EarlierVotes::EarlierVotes(Entry opened, std::vector<Entry> entries)
    : opened_(std::move(opened)), entries_(std::move(entries)) {
    for (Entry& each : entries_) {
        if (each.asked.empty()) {
            each.asked.push_back(each.voting);
        }
    }
}

void EarlierVotes::add(std::uint64_t epoch, const Voting& voting) {
    Entry entry{epoch, voting, {voting}};
    for (const Entry& each : entries_) {
        if (each.voting != voting) {
            entry.asked.push_back(each.voting);
        }
    }
    insert(entry);
}

void EarlierVotes::insert(const Entry& entry) {
    if (settled(entry)) {
        return;
    }
    const auto same = std::ranges::find(entries_, entry.voting, &Entry::voting);
    if (same == entries_.end()) {
        entries_.push_back(entry);
    } else if (same->epoch < entry.epoch) {
        *same = entry;
    } else if (same->epoch == entry.epoch) {  // two proposals: what is true of both
        std::erase_if(same->asked,
                      [&](const Voting& each) { return !contains(entry.asked, each); });
    }
}

void EarlierVotes::open(std::uint64_t epoch) {
    if (epoch <= opened_.epoch) {
        return;
    }
    const auto own = std::ranges::find(entries_, epoch, &Entry::epoch);
    opened_ = own == entries_.end() ? Entry{epoch} : *own;
    drop_settled();
}

// Two proposals may have one number, and nobody promises both. So if both needed a set that is
// sufficient by the same votes, only one of them can have opened. Overrides ask nobody: two of
// those may both have, and then each one's votes stay.
bool EarlierVotes::settled(const Entry& entry) const {
    if (entry.epoch != opened_.epoch || entry.voting == opened_.voting) {
        return entry.epoch < opened_.epoch;
    }
    return std::ranges::any_of(entry.asked,
                               [&](const Voting& each) { return contains(opened_.asked, each); });
}

void EarlierVotes::drop_settled() {
    std::erase_if(entries_, [&](const Entry& each) { return settled(each); });
}

EarlierVotes EarlierVotes::last_opened() const {
    EarlierVotes votes;
    votes.opened_ = opened_;
    if (!opened_.asked.empty()) {
        votes.entries_.push_back(opened_);
    }
    return votes;
}

void EarlierVotes::merge(const EarlierVotes& other) {
    if (other.opened_.epoch > opened_.epoch) {
        opened_ = other.opened_;
        drop_settled();
    }
    for (const Entry& each : other.entries_) {
        insert(each);
    }
}

bool EarlierVotes::covers(const EarlierVotes& other) const {
    return std::ranges::all_of(other.entries_, [&](const Entry& each) {
        return settled(each) ||
               std::ranges::find(entries_, each.voting, &Entry::voting) != entries_.end();
    });
}

bool EarlierVotes::sufficient(std::span<const NodeId> nodes) const {
    return std::ranges::all_of(entries_,
                               [&](const Entry& each) { return each.voting.sufficient(nodes); });
}

std::vector<NodeId> EarlierVotes::missing(std::span<const NodeId> present) const {
    std::set<NodeId> nodes;
    for (const Entry& each : entries_) {
        if (!each.voting.sufficient(present)) {
            add_absent(each.voting, present, nodes);
        }
    }
    return {nodes.begin(), nodes.end()};
}

}  // namespace cfs
