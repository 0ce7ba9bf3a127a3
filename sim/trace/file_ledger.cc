#include "sim/trace/file_ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "sim/trace/checker.h"

namespace sim {

namespace {

std::uint64_t key_of(const FilePlace& place) {
    return place.position.index ^ place.digest.words[0];
}

}  // namespace

FileLedger::FileLedger(std::uint32_t nodes, const Votes& votes)
    : nodes_(nodes), votes_(votes), quorums_(1), steps_(1), branches_(1), replicas_(nodes) {
    steps_.front().quorum = &quorums_.front();
    for (Replica& replica : replicas_) {
        replica.quorum = {votes, all_nodes(nodes), votes.of_all(all_nodes(nodes))};
        replica.promised_by = replica.regular = replica.quorum;
    }
}

std::optional<FileLedger::Ref> FileLedger::find(const FilePlace& place) const {
    if (place.position == cfs::Position{}) {
        return kRoot;
    }
    for (auto [found, end] = found_.equal_range(key_of(place)); found != end; ++found) {
        if (step(found->second).place == place) {
            return found->second;
        }
    }
    return std::nullopt;
}

bool FileLedger::follows(Ref later, Ref earlier) const {
    const std::uint64_t index = step(earlier).place.position.index;
    const std::uint32_t branch = step(earlier).branch;
    while (later != kRoot && step(later).branch != branch) {
        later = branches_[step(later).branch].from;
    }
    return step(later).branch == branch && step(later).place.position.index >= index;
}

FileLedger::Ref FileLedger::fork(Ref a, Ref b) const {
    while (a != b) {
        Ref& later = a > b ? a : b;
        later = step(later).parent;
    }
    return a;
}

std::vector<FileLedger::Ref> FileLedger::side(Ref own, Ref other) const {
    std::vector<Ref> steps;
    for (const Ref end = fork(own, other); own != end; own = step(own).parent) {
        steps.push_back(own);
    }
    return steps;
}

bool FileLedger::parted_by_override(Ref a, Ref b) const {
    const auto overridden = [](const Step& each) {
        return each.overridden || each.founded_by_override;
    };
    return side_has(a, b, overridden) || side_has(b, a, overridden);
}

// The step from a place to the next one, when it is not there yet.
FileLedger::Ref FileLedger::put(const FilePlace& before, const FilePlace& after) {
    if (const auto there = find(after)) {
        return *there;
    }
    const Ref parent = find(before).value_or(kRoot);
    const Ref made{static_cast<std::uint32_t>(steps_.size())};
    Step next{.place = after,
              .parent = parent,
              .first = parent == kRoot ? made : step(parent).first,
              .branch = step(parent).branch,
              .quorum = &quorums_.front()};
    if (branches_[next.branch].tip != parent) {
        next.branch = static_cast<std::uint32_t>(branches_.size());
        branches_.push_back({parent, parent});
    }
    branches_[next.branch].tip = made;
    steps_.push_back(next);
    found_.emplace(key_of(after), made);
    fresh_ = true;
    return made;
}

// Of a state that nobody was seen to reach, the place hangs from the root.
FileLedger::Ref FileLedger::known(const FilePlace& place) { return put({}, place); }

void FileLedger::on(const FilesStarted& event) {
    Replica& replica = replicas_.at(event.where.node);
    replica.alive = true;
    replica.applied = known(event.place);
}

void FileLedger::on(const FilesFailed& event) {
    backlogs_.on(*this, event);
    Replica& replica = replicas_.at(event.where.node);
    replica.alive = false;
    replica.writable = false;
    replica.from_image = replica.from_image || event.fate == DiskFate::kCloned;
    // Of a stranger's disk an earlier state may come back.
    const bool goes_back = event.fate == DiskFate::kRestored || event.fate == DiskFate::kRolledBack;
    const bool may_return = replica.strange || (replica.was_strange && goes_back);
    const bool arrives = event.fate == DiskFate::kStranger || (may_return && !find(event.durable));
    replica.strange =
        arrives || ((may_return || event.fate == DiskFate::kCloned) && strange(event.durable));
    replica.was_strange = replica.was_strange || replica.strange;
    if (arrives) {
        strange_.push_back(event.durable);
    }
    const Ref held = std::exchange(replica.durable, known(event.durable));
    replica.promise = arrives ? 0 : event.promise;  // to nobody here
    cut_since_ |= event.fate == DiskFate::kKept ? 0 : mask_of(event.where.node);
    if (forgets_numbers(event.fate) || event.fate == DiskFate::kRestored) {
        replica.forgotten.push_back(held);
        replica.commits = 0;
        if (!event.lost_backlog) {
            weigh_loss(replica.quorum, replica.durable == kRoot && replica.promise == 0);
        }
    }
}

// What is acknowledged, and the promise that opened the last epoch, must be known to a node of any
// set that may decide. An emptied replica knows that it has forgotten, so one such node is enough.
// A replica with an older or another node's disk cannot know, and votes.
void FileLedger::weigh_loss(const FileQuorum& quorum, bool emptied) {
    NodeMask promised = 0;
    std::uint64_t opened = 0;
    for (const auto& [number, disks] : epochs_) {
        opened = quorum.majority(disks) ? number : opened;
    }
    for (std::uint32_t other = 0; other < nodes_; ++other) {
        promised |= replicas_[other].promise >= opened ? mask_of(other) : 0;
    }
    const auto remembered = [&](NodeMask by) {
        return emptied ? (by & quorum.listed) != 0 : !quorum.majority(~by);
    };
    trusted_ = trusted_ && remembered(holders(acknowledged_)) && remembered(promised) &&
               !undecided(quorum.listed);
    ever_distrusted_ = ever_distrusted_ || !trusted_;
}

void FileLedger::on(const FileAsked& event) {
    Wish& wish = wish_at(event.ticket);
    wish.asked = true;
    wish.described = event.what != nullptr;
    wish.lock = wish.described && event.what->lock;
}

const FileLedger::Wish* FileLedger::wish(std::uint64_t ticket) const {
    const auto page = wishes_.find(ticket / kPage);
    const Wish* const found = page == wishes_.end() ? nullptr : &page->second.at(ticket % kPage);
    return found != nullptr && found->asked ? found : nullptr;
}

void FileLedger::on(const FileAnswered& event) {
    if (wish(event.ticket) == nullptr) {
        return;
    }
    wish_at(event.ticket).refusal = event.refusal;
    if (event.refusal != cfs::Refusal::kNone) {
        return;
    }
    ++acknowledgements_;
    last_acknowledger_ = event.where.node;
    const auto ref = turn(event.ticket, event.where.node);
    if (!ref) {
        return;
    }
    Step& done = steps_[static_cast<std::size_t>(*ref)];
    done.acknowledged = true;
    // With two_node, the node that lacks it may go on alone.
    const FileQuorum& quorum = replicas_.at(event.where.node).quorum;
    const bool on_one_of_two = quorum.two_node && quorum.half(holders(*ref));
    if (done.overridden || overrides(event.where.node) || on_one_of_two) {
        overridden_writes_ += done.write ? 1 : 0;
    } else {
        done.committed = event.where.at;
        commit(*ref, event);
    }
}

void FileLedger::commit(Ref ref, const FileAnswered& event) {
    const bool other_side = event.epoch > acknowledged_epoch_ && !related(ref, acknowledged_) &&
                            parted_by_override(ref, acknowledged_);
    acknowledged_epoch_ = std::max(acknowledged_epoch_, event.epoch);
    if (follows(ref, acknowledged_) || other_side) {
        acknowledged_ = ref;
        acknowledged_in_[event.epoch] = ref;
        cut_since_ = 0;
    }
}

NodeMask FileLedger::voters(const FileQuorum& quorum) const {
    NodeMask alike = 0;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        alike |= replicas_[node].quorum.same_votes(quorum) ? mask_of(node) : 0;
    }
    return quorum.group & alike;
}

void FileLedger::on(const FileSideChosen& event) {
    ++choices_;
    if (event.over_removed) {
        trusted_ = false;
        ever_distrusted_ = true;
        return;
    }
    // The administrator has replaced this cluster's files with those of another.
    trusted_ = trusted_ && !replicas_.at(event.kept).strange;
}

FileLedger::Ref FileLedger::acknowledged_by(std::uint64_t epoch) const {
    const auto later = acknowledged_in_.upper_bound(epoch);
    return later == acknowledged_in_.begin() ? kRoot : std::prev(later)->second;
}

std::optional<FileLedger::Ref> FileLedger::turn(const Wish& wish, std::uint32_t node) const {
    std::optional<Ref> first;
    for (Ref ref = wish.last_turn; ref != kRoot; ref = step(ref).earlier_turn) {
        first = follows(replicas_[node].applied, ref) ? ref : first;
    }
    return first;
}

std::vector<FileLedger::Ref> FileLedger::turns(const Wish& wish) const {
    std::vector<Ref> all;
    for (Ref ref = wish.last_turn; ref != kRoot; ref = step(ref).earlier_turn) {
        all.push_back(ref);
    }
    return all;
}

const FileQuorum* FileLedger::shared(const FileQuorum& quorum) {
    const auto found = std::find(quorums_.rbegin(), quorums_.rend(), quorum);
    return found != quorums_.rend() ? &*found : &quorums_.emplace_back(quorum);
}

void FileLedger::on(const FileApplied& event) {
    fresh_ = false;
    const cfs::Record& record = *event.record;
    const Ref ref = put(event.before, {record.position, record.state});
    replicas_.at(event.where.node).applied = ref;
    if (!fresh_) {
        return;
    }
    Step& made = steps_[static_cast<std::size_t>(ref)];
    const FileQuorum& quorum = replicas_.at(event.where.node).quorum;
    made.kind = record.kind;
    made.version = record.outcome.version;
    FileQuorum among_voters = quorum;
    among_voters.group = voters(quorum);
    made.quorum = shared(among_voters);
    made.overridden = overrides(event.where.node);
    made.founded_by_override =
        made.parent == kRoot ? empty_override_ : crosses_sides(event.where.node, made.parent);
    made.majority = !made.overridden || quorum.majority(quorum.group);
    const std::uint64_t ticket = ticket_of(record.kind, record.time);
    if (wish(ticket) != nullptr) {
        Wish& asked = wish_at(ticket);
        made.write = !asked.described || (!asked.lock && record.outcome.error == cfs::Errno::kOk);
        made.earlier_turn = std::exchange(asked.last_turn, ref);
    }
}

void FileLedger::on(const FileAdopted& event) {
    fresh_ = false;
    replicas_.at(event.where.node).applied = known(event.after);
}

void FileLedger::on(const FileStored& event) {
    Replica& replica = replicas_.at(event.where.node);
    replica.durable = known(event.durable);
    replica.strange = replica.strange && strange(event.durable);
    const bool stays_newcomer = replica.durable == kRoot && replica.promised_by.lowered();
    replica.commits += replica.writable && !stays_newcomer ? 1 : 0;
    backlogs_.on(*this, event);
    if (replica.promise != event.promise) {
        trusted_ = trusted_ && !decides_by_old_image(event.where.node);
        ever_distrusted_ = ever_distrusted_ || !trusted_;
        const std::vector<FileQuorum>& earlier = replica.earlier_quorums;
        replica.promised_by = event.vote_changes == 0
                                  ? replica.quorum
                                  : earlier.at(earlier.size() - event.vote_changes);
        replica.promise = event.promise;
        empty_override_ |= replica.durable == kRoot && replica.promised_by.overrides();
        epochs_[event.promise] |= mask_of(event.where.node);
        note_meeting(replica.quorum.group);
    }
}

void FileLedger::note_meeting(NodeMask group) {
    std::vector<Ref> states;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        if ((group & mask_of(node)) != 0) {
            states.push_back(replicas_[node].applied);
        }
    }
    for (const Ref own : states) {
        Step& last = steps_[static_cast<std::size_t>(own)];
        const auto is_other_side = [&](Ref other) {
            return !related(own, other) && parted_by_override(own, other);
        };
        last.met_other_side |=
            !last.quorum->majority(group) && std::ranges::any_of(states, is_other_side);
    }
}

void FileLedger::on(const FileStatus& event) {
    Replica& replica = replicas_.at(event.where.node);
    const NodeMask group = mask_of_ids(event.status->members);
    replica.quorum.group = group;
    backlogs_.on(*this, event);
    const bool writable = event.status->obstacle == cfs::Obstacle::kNone;
    replica.writable = writable && !event.status->automatic_override;  // which keeps newcomers
    if (writable && !overrides(event.where.node)) {
        replica.regular = replica.quorum;
    }
}

void FileLedger::on(const FileVotes& event) {
    if (event.asked) {
        return;
    }
    FileQuorum& quorum = replicas_.at(event.where.node).quorum;
    replicas_.at(event.where.node).earlier_quorums.push_back(quorum);
    quorum.expected = event.expected;
    quorum.tie_break = event.tie_break;
    quorum.two_node = event.two_node;
    if (event.config == nullptr) {
        return;
    }
    const NodeMask removed = quorum.listed & ~event.config->listed;
    // Nodes with a majority were removed under an override, in one edit or in several, and may go
    // on as a cluster of their own.
    // So may a running half with the tie-breaker, if only one node is left. After an override, it
    // is enough that the half breaks the replicas' tie, since it acknowledges writes alone until
    // then.
    const bool last = count_of(event.config->listed) == 1 && (removed & quorum.group) != 0;
    const auto loses_majority = [&event, last](const FileQuorum& before) {
        const NodeMask gone = ~event.config->listed;
        return before.majority(gone) &&
               (!before.half(gone) || before.auto_tie_breaker || (last && event.config->rival));
    };
    if ((event.config->rival || last) &&
        (loses_majority(quorum) || loses_majority(replicas_.at(event.where.node).regular))) {
        trusted_ = false;
        ever_distrusted_ = true;
    }
    quorum.votes = event.config->votes;
    quorum.listed = event.config->listed;
    quorum.device = event.config->device_votes != 0;
    quorum.auto_tie_breaker = event.auto_tie_breaker;
    // A removed node takes its disk along, which may have been the last one with a write.
    if (removed != 0 && former_holders(kRoot) != 0) {
        weigh_loss(quorum, true);
    }
}

// Nodes say where they are one after the other at one instant, perhaps in the middle of something.
void FileLedger::on(const FilesSettled& event) {
    const auto place = find(event.place);
    if (settled_at_ != event.where.at) {
        settled_at_ = event.where.at;
        settled_ = 0;
        settled_on_ = place;
    }
    if (!place || !settled_on_ || !related(*place, *settled_on_)) {
        settled_on_.reset();
        return;
    }
    settled_on_ = follows(*place, *settled_on_) ? *settled_on_ : *place;
    settled_ |= overrides(event.where.node) ? 0 : mask_of(event.where.node);
    if (!trusted() && (replicas_.at(event.where.node).quorum.listed & ~settled_) == 0) {
        trust_again(*settled_on_);
    }
}

// The last operations may not be on the disks yet.
void FileLedger::trust_again(Ref settled) {
    while ((settled_ & ~holders(settled)) != 0) {
        settled = step(settled).parent;
    }
    trusted_ = true;
    backlogs_ = {};
    acknowledged_ = settled;
    acknowledged_in_ = {{acknowledged_epoch_, settled}};
}

NodeMask FileLedger::holders(Ref ref) const {
    NodeMask mask = 0;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        mask |= follows(replicas_[node].durable, ref) ? mask_of(node) : 0;
    }
    return mask;
}

NodeMask FileLedger::former_holders(Ref ref) const {
    const auto had = [&](Ref held) { return follows(held, ref); };
    NodeMask mask = 0;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        mask |= std::ranges::any_of(replicas_[node].forgotten, had) ? mask_of(node) : 0;
    }
    return mask;
}

// An epoch keeps the votes that it was promised by, even when the node's votes have changed since.
bool FileLedger::overrides(std::uint32_t node) const {
    return replicas_.at(node).quorum.overrides() || replicas_.at(node).promised_by.overrides();
}

// A node's votes may change between its accepting a proposal and storing the promise. The epoch's
// votes are then those by which another of the nodes has promised it.
bool FileLedger::may_suffice(std::uint32_t node, NodeMask nodes) const {
    const Replica& replica = replicas_.at(node);
    for (std::uint32_t other = 0; other < nodes_; ++other) {
        const Replica& peer = replicas_[other];
        if ((nodes & mask_of(other)) != 0 && peer.promise == replica.promise &&
            !peer.promised_by.overrides() && peer.promised_by.majority(nodes)) {
            return true;
        }
    }
    return replica.quorum.may_suffice(nodes) || replica.promised_by.may_suffice(nodes);
}

// The first commit that ends on a writable node may have begun before its epoch opened.
bool FileLedger::must_suffice(std::uint32_t node, NodeMask nodes) const {
    const FileQuorum& quorum = replicas_.at(node).quorum;
    NodeMask counted = 0;
    for (std::uint32_t other = 0; other < nodes_; ++other) {
        counted |= replicas_[other].commits > 1 ? mask_of(other) : 0;
    }
    return (quorum.listed & ~nodes) == 0 || quorum.must_suffice(nodes & counted) ||
           (quorum.tied(nodes) && (nodes & ~counted) == 0);
}

bool FileLedger::undecided(NodeMask nodes) const {
    NodeMask strangers = 0;
    for (std::uint32_t node = 0; node < nodes_; ++node) {
        strangers |= replicas_[node].strange ? mask_of(node) & nodes : 0;
    }
    const std::uint32_t rest = votes_.of_all(nodes & ~strangers);
    return strangers != 0 && 2 * rest <= votes_.of_all(all_nodes(nodes_));
}

}  // namespace sim
