#include <algorithm>
#include <utility>

#include "cfs/core/replica/replica_machine.h"
#include "totem/core/mutant.h"

namespace cfs {

namespace {

// An epoch that does not open is given up after donor_wait, then twice that, and so on up to this
// often doubled.
constexpr std::uint32_t kPatienceMax = 4;

// Which of two states may hold what was acknowledged later.
bool newer_than(const Position& a, const Position& b) {
    if (TOTEM_MUTANT(longest_index_wins)) {
        return a.index > b.index;
    }
    return a > b;
}

}  // namespace

void Replica::Machine::begin_stage(std::uint32_t round) {
    end_epoch();
    stage_ = Stage{};
    stage_->round = round;
    stage_->name = name_of(view_name_, round);
    stage_->since = now_;
}

void Replica::Machine::end_epoch() {
    stop_catching_up();
    if (epoch_ && epoch_->open) {
        opened_at_ = now_;
    }
    epoch_.reset();
    wishes_.begin_epoch();
}

// ---- who has what -------------------------------------------------------------------------------

Point Replica::Machine::here() const { return {state_.position(), state_.digest()}; }

// A branch that the only node with votes has written is the cluster's history.
bool Replica::Machine::branched() const {
    const bool alone = voting_.voters.size() == 1 && listed(options_.node);
    return record_.branch.has_value() && !alone;
}

std::uint64_t Replica::Machine::promised_at_most() const {
    const std::uint64_t on_disk = std::max(promise_.epoch, state_.position().epoch);
    const bool under_way = commit_out_ && commit_out_->promise;
    return under_way ? std::max(on_disk, commit_out_->promise->epoch) : on_disk;
}

Hello Replica::Machine::own_hello() const {
    Hello hello;
    hello.view = view_name_;
    hello.round = stage_->round;
    hello.life = options_.life;
    hello.promised = promised_at_most();
    hello.branch = branched();
    hello.last = hello.branch ? *record_.branch : here();
    hello.voting = name_of(voting_);
    hello.override_epoch = record_.override_epoch ? record_.epoch : EpochName{};
    hello.earlier = earlier_known();
    hello.origin = record_.origin;
    return hello;
}

void Replica::Machine::say_hello() {
    if (stage_ && !newer_ && !newer_record_ && nodes_.contains(options_.node) &&
        due(stage_->hello)) {
        say(own_hello());
    }
}

void Replica::Machine::handle(NodeId sender, const Hello& hello) {
    if (hello.view != view_name_) {
        return;
    }
    if (hello.round == stage_->round + 1) {
        begin_stage(hello.round);
        if (listed(sender)) {
            stage_->promised = hello.promised;
            stage_->earlier = hello.earlier;
        }
        return;
    }
    if (hello.round != stage_->round) {
        return;
    }
    stage_->heard.insert_or_assign(sender, hello);
    if (sender == options_.node) {
        // It may be what asked for this round, which somebody else had begun already.
        stage_->hello.back = stage_->hello.at.has_value();
    } else {
        judge(sender, hello);
    }
}

// ---- proposals ----------------------------------------------------------------------------------

std::vector<NodeId> Replica::Machine::nodes_missing_from_heard() const {
    std::vector<NodeId> missing;
    for (const NodeId node : nodes_) {
        if (!stage_->heard.contains(node)) {
            missing.push_back(node);
        }
    }
    return missing;
}

// Who could promise an epoch by our votes.
std::vector<NodeId> Replica::Machine::voters_heard() const {
    std::vector<NodeId> nodes;
    const VotingName votes = name_of(voting_);
    const std::set<NodeId> strangers = from_other_clusters();
    for (const auto& [node, hello] : stage_->heard) {
        if (hello.voting == votes && listed(node) && !strangers.contains(node)) {
            nodes.push_back(node);
        }
    }
    const std::vector<NodeId> rest = without_overtaken(nodes);
    return voting_.sufficient(rest) ? rest : nodes;
}

// Without those who have promised by votes by which all these are too few: as if they were still
// away, the rest needs no word of theirs, and they join the epoch once it is open. Who is left out
// may have been needed by others, so these are looked at again.
std::vector<NodeId> Replica::Machine::without_overtaken(const std::vector<NodeId>& nodes) const {
    if (earlier_votes_waived()) {
        return nodes;
    }
    EarlierVotes last;
    for (const NodeId node : nodes) {
        last.merge(stage_->heard.at(node).earlier.last_opened());
    }
    std::vector<NodeId> rest = nodes;
    for (std::size_t before = 0; before != rest.size();) {
        const std::vector<NodeId> present = rest;
        before = present.size();
        std::erase_if(rest, [&](NodeId node) {
            const EarlierVotes& earlier = stage_->heard.at(node).earlier;
            // What was acknowledged by unknown votes may be nowhere else.
            const bool needed =
                earlier.opened().epoch == last.opened().epoch && earlier.opened().asked.empty();
            EarlierVotes votes = last;
            votes.merge(earlier);
            return !needed && !votes.sufficient(present);
        });
    }
    return rest;
}

// Who may propose, the newest state first; who is written in local mode has none to offer.
std::vector<NodeId> Replica::Machine::candidates() const {
    std::vector<NodeId> nodes = voters_heard();
    std::erase_if(nodes, [&](NodeId node) { return stage_->heard.at(node).branch; });
    std::stable_sort(nodes.begin(), nodes.end(), [&](NodeId a, NodeId b) {
        return newer_than(stage_->heard.at(a).last.position, stage_->heard.at(b).last.position);
    });
    return nodes;
}

// Branches from a point that no other member has reached: nobody could give it back to them.
std::set<NodeId> Replica::Machine::stray_branches() const {
    std::set<NodeId> stray;
    const std::vector<NodeId> offering = candidates();
    const std::set<NodeId> strangers = from_other_clusters();
    for (const auto& [node, hello] : stage_->heard) {
        const bool reached =
            !offering.empty() &&
            stage_->heard.at(offering.front()).last.position >= hello.last.position;
        if (hello.branch && !reached && !strangers.contains(node)) {
            stray.insert(node);
        }
    }
    return stray;
}

// By which votes epochs were promised, as far as it is known here. What the store was given counts.
EarlierVotes Replica::Machine::earlier_known() const {
    EarlierVotes votes = record_.earlier;
    if (commit_out_ && commit_out_->promise) {
        votes.merge(commit_out_->record.earlier);
    }
    return votes;
}

// By which an epoch that is proposed now must be sufficient besides the present ones.
EarlierVotes Replica::Machine::earlier_binding() const {
    if (earlier_votes_waived()) {
        return {};
    }
    EarlierVotes votes;
    const std::vector<NodeId> voters = voters_heard();
    const VotingName present = name_of(voting_);
    const std::set<NodeId> strangers = from_other_clusters();
    for (const auto& [node, hello] : stage_->heard) {
        if (listed(node) && !strangers.contains(node)) {
            votes.merge(hello.earlier.last_opened());
        }
    }
    for (const auto& [node, hello] : stage_->heard) {
        const bool overtaken =
            hello.voting == present && std::ranges::find(voters, node) == voters.end();
        if (listed(node) && !overtaken && !strangers.contains(node)) {
            votes.merge(hello.earlier);
        }
    }
    // Who asked for this round spares itself another one, but may have gone silent since.
    EarlierVotes all = votes;
    all.merge(stage_->earlier);
    return all.sufficient(voters) ? all : votes;
}

bool Replica::Machine::may_open(const std::vector<NodeId>& nodes) const {
    return (voting_.sufficient(nodes) && earlier_binding().sufficient(nodes)) ||
           TOTEM_MUTANT(adoption_without_majority);
}

// Listed members with a newer state than any who could promise by our votes. What they were
// answered by an administrator's lowered votes would be put aside, and mostly they only learn a
// moment after the ring has changed that these are in force no more.
std::vector<NodeId> Replica::Machine::newer_by_other_votes() const {
    std::vector<NodeId> nodes;
    const std::vector<NodeId> offering = candidates();
    const VotingName votes = name_of(voting_);
    const std::set<NodeId> strangers = from_other_clusters();
    for (const auto& [node, hello] : stage_->heard) {
        const bool newer =
            !offering.empty() &&
            newer_than(hello.last.position, stage_->heard.at(offering.front()).last.position);
        if (newer && !hello.branch && hello.voting != votes && listed(node) &&
            !strangers.contains(node)) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

// Whom the first epoch waits for. What a node wrote before there was a cluster is there alone, and
// a majority that begins without it would have it put aside.
std::vector<NodeId> Replica::Machine::missing_founders() const {
    std::vector<NodeId> missing;
    const bool founded = std::ranges::any_of(stage_->heard, [&](const auto& each) {
        return listed(each.first) && each.second.promised != 0;
    });
    if (founded || voting_.lowered()) {
        return missing;
    }
    for (const Voter& each : voting_.voters) {
        if (each.votes != 0 && !stage_->heard.contains(each.node)) {
            missing.push_back(each.node);
        }
    }
    return missing;
}

bool Replica::Machine::ready_to_propose() {
    if (!gate() || !stage_->conflict.empty() || !listed(options_.node)) {
        return false;
    }
    const std::vector<NodeId> missing = nodes_missing_from_heard();
    const Instant waited = stage_->since + options_.hello_wait;
    if (!missing.empty() && now_ < waited) {
        until_ = waited;
        want(waited);
        return false;
    }
    if (const auto other = another_without_majority()) {
        if (missing.empty() && state_.position().index != 0 && record_.origin != EpochName{}) {
            contradict(*other);
        }
        return false;
    }
    if (!may_open(voters_heard()) || !stray_branches().empty() || !missing_founders().empty()) {
        return false;
    }
    const std::vector<NodeId> newer = newer_by_other_votes();
    const Instant agreed = stage_->since + options_.votes_wait;
    if (!newer.empty() && now_ < agreed) {
        until_ = agreed;
        want(agreed);
        return false;
    }
    for (const NodeId node : missing) {
        name_silent(node, "it did not report its state in time");
    }
    for (const NodeId node : newer) {
        name_silent(node, "it has newer files, but different votes configured");
    }
    return true;
}

void Replica::Machine::name_silent(NodeId node, const std::string& what) {
    if (stage_->named.insert(node).second) {
        tell(Notice::Kind::kMemberSilent, node, 0, what);
    }
}

void Replica::Machine::propose() {
    if (!stage_ || epoch_) {
        return;
    }
    if (!ready_to_propose()) {
        stage_->ready_since.reset();
        return;
    }
    stage_->ready_since = stage_->ready_since.value_or(now_);
    const std::vector<NodeId> order = candidates();
    const auto self = std::ranges::find(order, options_.node);
    const auto rank = self - order.begin();
    const Instant turn = *stage_->ready_since + rank * options_.proposal_wait;
    until_ = turn;
    if (self == order.end()) {
        return;
    }
    if (now_ < turn) {
        want(turn);
        return;
    }
    std::vector<NodeId> rest = voters_heard();
    std::erase_if(rest, [&](NodeId node) { return std::find(order.begin(), self, node) != self; });
    if (!may_open(rest)) {
        // Only what a silent one has promised binds the others: they begin anew without it.
        stage_->restart_wanted = stage_->restart_wanted || voting_.sufficient(rest);
        return;
    }
    std::for_each(order.begin(), self,
                  [&](NodeId node) { name_silent(node, "it did not propose an epoch in time"); });
    if (!due(stage_->proposal)) {
        return;
    }
    std::uint64_t highest = std::max(promised_at_most(), stage_->promised);
    for (const auto& [node, hello] : stage_->heard) {
        highest = std::max(highest, hello.promised);
    }
    say(Propose{stage_->name, highest + 1, here(), voting_, earlier_binding(), origin_here()});
}

void Replica::Machine::handle(NodeId sender, const Propose& proposal) {
    if (proposal.stage != stage_->name || epoch_ || !stage_->conflict.empty() ||
        !proposal.voting.listed(sender) || !listed(sender)) {
        return;
    }
    epoch_ = Epoch{};
    epoch_->name = name_of(proposal, sender);
    epoch_->proposal = proposal;
    epoch_->proposer = sender;
    epoch_->turns = Turns(proposal.voting);
    epoch_->active = now_;
    epoch_->following = !branched() && here() == proposal.parent;
}

// ---- promises -----------------------------------------------------------------------------------

// Tells of a promise once it is durable, and catches up meanwhile.
void Replica::Machine::follow_up_promise(Epoch& epoch) {
    const bool durable = epoch.promise_stored || TOTEM_MUTANT(promise_before_stored);
    if (durable && due(epoch.promised)) {
        say(Promised{epoch.name});
    }
    if (!epoch.following) {
        catch_up();
    }
}

void Replica::Machine::promise() {
    if (!epoch_ || !gate() || stage_->conflict.contains(options_.node)) {
        return;
    }
    Epoch& epoch = *epoch_;
    if (epoch.promise_given) {
        follow_up_promise(epoch);
        return;
    }
    if (!same_votes() || !listed(options_.node)) {
        return;
    }
    const bool asks_all_voters =
        epoch.open || earlier_votes_waived() || votes_after(epoch.proposal).covers(earlier_known());
    if (epoch.proposal.epoch <= promised_at_most() || !asks_all_voters) {
        look_for_another_round();
        return;
    }
    // What was acknowledged is known to at least one of any sufficient set. So a set in which
    // nobody has more than the parent proves that the parent has it all, and only then may who has
    // more come and put that aside.
    const Position mine = branched() ? record_.branch->position : state_.position();
    const bool newer =
        newer_than(mine, epoch.proposal.parent.position) && !TOTEM_MUTANT(promise_above_parent);
    if (!epoch.open && (newer || unrelated(origin_of(epoch.proposal, epoch.proposer)))) {
        return;
    }
    if (epoch.following) {
        epoch.promise_wanted = true;
    } else {
        catch_up();
    }
}

// The epoch was proposed without our Hello; or the others need no word of ours, and we join later.
void Replica::Machine::look_for_another_round() {
    const std::vector<NodeId> voters = voters_heard();
    const bool overtaken = stage_->heard.contains(options_.node) &&
                           std::ranges::find(voters, options_.node) == voters.end();
    if (epoch_->proposal.epoch <= promised_at_most() || !overtaken) {
        stage_->restart_wanted = true;
    }
}

void Replica::Machine::handle(NodeId sender, const Promised& promised) {
    if (!epoch_ || promised.epoch != epoch_->name || !epoch_->proposal.voting.listed(sender)) {
        return;
    }
    if (sender == options_.node) {
        epoch_->promised.back = true;
    }
    if (!epoch_->turns.synced(sender)) {
        epoch_->turns.add_synced(sender);
        epoch_->active = now_;
    }
    open_if_sufficient();
}

void Replica::Machine::open_if_sufficient() {
    if (epoch_->open || !epoch_->turns.sufficient() ||
        !epoch_->proposal.earlier.sufficient(epoch_->turns.synced())) {
        return;
    }
    epoch_->open = true;
    opened_at_ = now_;
    tell(Notice::Kind::kEpochOpened, epoch_->proposer, epoch_->proposal.epoch,
         epoch_->proposal.voting.lowered() ? "override" : "");
}

// Asks for another exchange in this view, when this one cannot lead anywhere.
void Replica::Machine::begin_again() {
    if (!stage_ || !gate() || !stage_->hello.back || !listed(options_.node)) {
        return;
    }
    if (epoch_ && !epoch_->open && stage_->conflict.empty() && same_votes()) {
        const auto patience = options_.donor_wait * (1U << std::min(stage_->round, kPatienceMax));
        const Instant end = epoch_->active + patience;
        stage_->restart_wanted = stage_->restart_wanted || now_ >= end;
        if (now_ < end) {
            want(end);
            until_ = end;
        }
    }
    if (!stage_->restart_wanted) {
        return;
    }
    if (restarted_at_ && now_ < *restarted_at_ + options_.repeat) {
        want(*restarted_at_ + options_.repeat);
        return;
    }
    restarted_at_ = now_;
    Hello hello = own_hello();
    hello.round += 1;
    say(hello);
    want(now_ + options_.repeat);
}

}  // namespace cfs
