#include <algorithm>

#include "cfs/core/replica/promise_record.h"
#include "sim/oracle/files.h"
#include "tests/cfs/cluster.h"

namespace cfs::testing {

namespace {

// By which the node promised the epoch that it is in: not those that it has heard of since.
Voting votes_of_epoch(const Cluster::Node& node) {
    const auto record = decode_promise_record(node.durable_promise.record);
    if (record && record->override_epoch) {
        return record->terms.quorum;
    }
    if (!record || record->earlier.entries().empty()) {
        return node.voting;
    }
    return std::ranges::max(record->earlier.entries(), {}, &EarlierVotes::Entry::epoch).voting;
}

sim::oracle::Reply reply_of(const std::optional<Answer>& answer) {
    using sim::oracle::Reply;
    if (!answer || answer->refusal == Refusal::kUncertain) {
        return Reply::kUncertain;
    }
    if (answer->refusal != Refusal::kNone) {
        return Reply::kRefused;
    }
    return answer->outcome.error == Errno::kOk ? Reply::kAcknowledged : Reply::kUncertain;
}

}  // namespace

// ---- callers ------------------------------------------------------------------------------------

std::uint64_t Cluster::make(std::uint32_t node, const std::string& name) {
    return submit(node, Create{kRootInode, name, true}, "/" + name);
}

std::uint64_t Cluster::submit(std::uint32_t id, Change change, std::string subject,
                              std::uint32_t process) {
    const std::uint64_t ticket = ++tickets_;
    asked_[ticket] = {NodeId{id}, std::move(subject), std::nullopt};
    step(node(id), Submit{ticket, 1000 + ticket, std::move(change), true, ticket, process});
    return ticket;
}

std::uint64_t Cluster::keep(std::uint32_t id, NodeId kept) {
    const std::uint64_t ticket = ++tickets_;
    asked_[ticket] = {NodeId{id}, {}, std::nullopt};
    step(node(id), Keep{ticket, kept});
    return ticket;
}

void Cluster::on_answer(const Answer& answer) {
    Asked& asked = asked_.at(answer.ticket);
    if (asked.answer) {
        fail("answered twice");
    }
    asked.answer = answer;
    answered += 1;
    if (answer.refusal != Refusal::kNone || asked.subject.empty() || replica_options.local) {
        return;
    }
    if (answer.outcome.error != Errno::kOk) {
        fail("S6: " + asked.subject + " was made twice");
    }
    std::vector<NodeId> holders;
    for (const auto& [id, node] : nodes_) {
        if (std::ranges::any_of(node.durable, [&](const auto& each) {
                return each.second.subject == asked.subject;
            })) {
            holders.push_back(id);
        }
    }
    if (!votes_of_epoch(nodes_.at(asked.node)).sufficient(holders)) {
        fail("S18: " + asked.subject + " is on too few disks");
    }
}

void Cluster::check_history(Node& node) {
    const auto& records = node.replica->state().history().records();
    for (auto record = records.rbegin();
         record != records.rend() && record->position.index > node.checked; ++record) {
        const auto [at, fresh] = state_at_.emplace(record->position, record->state);
        if (!fresh && !options.overrides && at->second != record->state) {
            fail("S1: two states at one position");
        }
    }
    node.checked = records.empty() ? 0 : records.back().position.index;
}

bool Cluster::told(std::uint32_t id, Notice::Kind kind) {
    return std::ranges::any_of(node(id).notices,
                               [&](const Notice& notice) { return notice.kind == kind; });
}

bool Cluster::all_writable() {
    return std::ranges::all_of(nodes_, [](const auto& each) {
        return each.second.replica && each.second.replica->writable();
    });
}

bool Cluster::can_go_on(const std::vector<std::uint32_t>& nodes) {
    std::vector<EarlierVotes> promised;
    EarlierVotes last;
    std::uint32_t newcomers = 0;  // as bits; they count for no majority
    for (const std::uint32_t id : nodes) {
        const auto record = decode_promise_record(node(id).durable_promise.record);
        promised.push_back(record->earlier);
        newcomers |= node(id).durable_promise.epoch == 0 || record->newcomer
                         ? 1U << (promised.size() - 1)
                         : 0;
        last.merge(promised.back().last_opened());
    }
    for (std::uint32_t some = 1; some < 1U << nodes.size(); ++some) {
        std::vector<NodeId> chosen;
        EarlierVotes votes = last;
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            if (((some & ~newcomers) >> i & 1U) != 0) {
                chosen.push_back(NodeId{nodes[i]});
                votes.merge(promised[i]);
            }
        }
        if (options.voting.sufficient(chosen) && votes.sufficient(chosen)) {
            return last.opened().epoch != 0;
        }
    }
    return false;
}

void Cluster::check_final() {
    const auto note = [this](const sim::oracle::Verdict& breach) {
        if (breach) {
            fail(breach->property + (": " + breach->evidence));
        }
    };
    std::vector<sim::oracle::Ending> endings;
    for (const auto& [id, node] : nodes_) {
        endings.push_back({.digest = node.replica->state().digest().words[0]});
    }
    note(sim::oracle::judge_ending(endings));
    const State& first = nodes_.begin()->second.replica->state();
    std::map<std::string, std::size_t> made;  // as far as the history remembers
    for (const Record& record : first.history().records()) {
        made[record.subject] += record.outcome.error == Errno::kOk ? 1 : 0;
    }
    for (const auto& [ticket, asked] : asked_) {
        if (!asked.subject.empty()) {
            const bool there = first.tree().resolve(asked.subject) != nullptr;
            const std::size_t effects = there ? std::max<std::size_t>(made[asked.subject], 1) : 0;
            note(sim::oracle::judge({asked.subject, reply_of(asked.answer), effects}, {}));
        }
    }
}

}  // namespace cfs::testing
