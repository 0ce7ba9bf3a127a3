// S23: tells the oracle what the sides have done, when the replicas ask for a choice.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/checkers/lost_majority.h"
#include "sim/oracle/files.h"
#include "sim/trace/checker.h"

namespace sim {

class FileConflicts : public Checker {
  public:
    FileConflicts(Findings& findings, const FileLedger& ledger, std::uint32_t nodes,
                  bool follows_quorum)
        : Checker("file-sides", findings),
          ledger_(&ledger),
          nodes_(nodes),
          follows_quorum_(follows_quorum) {}

    using Checker::on;
    void on(const FileVotes& event) override {
        overridden_ |=
            ledger_->replica(event.where.node).quorum.lowered() ? mask_of(event.where.node) : 0;
    }
    void on(const FileAdopted& event) override {
        const auto before = ledger_->find(event.before);
        if (before && !ledger_->follows(ledger_->replica(event.where.node).applied, *before)) {
            nodes_[event.where.node].left.emplace_back(*before, event.where.at);
        }
    }
    void on(const FileStatus& event) override {
        Node& node = nodes_[event.where.node];
        const cfs::Obstacle before = std::exchange(node.obstacle, event.status->obstacle);
        node.read_only_since =
            before == cfs::Obstacle::kNone ? event.where.at : node.read_only_since;
        const NodeMask group = mask_of_ids(event.status->members);
        node.met_at = std::exchange(node.group, group) != group ? event.where.at : node.met_at;
        if (node.obstacle == cfs::Obstacle::kConflict && before != node.obstacle &&
            applies("S23", ledger_->disks_trusted() ? nullptr : kLostMajority)) {
            check(event, node);
        }
        overridden_ &= has_met_all(event) ? ~mask_of(event.where.node) : overridden_;
    }

  private:
    using Ref = FileLedger::Ref;
    using Step = FileLedger::Step;
    struct Node {
        std::vector<std::pair<Ref, Instant>> left;  // states that it has given up
        cfs::Obstacle obstacle = cfs::Obstacle::kStarting;
        Instant read_only_since{};
        NodeMask group = 0;
        Instant met_at{};  // when `group` formed
    };

    // In a regular epoch, with every node that has files.
    [[nodiscard]] bool has_met_all(const FileStatus& event) const {
        const NodeMask synced = mask_of_ids(event.status->synced);
        bool all =
            event.status->obstacle == cfs::Obstacle::kNone && !ledger_->overrides(event.where.node);
        for (std::uint32_t node = 0; all && node < nodes_.size(); ++node) {
            all = (synced & mask_of(node)) != 0 ||
                  ledger_->replica(node).durable == FileLedger::kRoot;
        }
        return all;
    }

    // A slow node may report a conflict that the others have ended since it became read-only.
    void check(const FileStatus& event, const Node& node) {
        std::vector<Ref> states;
        for (const NodeId member : event.status->members) {
            states.push_back(ledger_->replica(totem::raw(member) - 1).applied);
            for (const auto& [state, at] : nodes_.at(totem::raw(member) - 1).left) {
                states.insert(states.end(), at >= node.read_only_since ? 1 : 0, state);
            }
        }
        const bool two_node = ledger_->replica(event.where.node).quorum.two_node;
        oracle::Verdict breach = oracle::judge_conflict({});
        for (const Ref a : states) {
            for (const Ref b : states) {
                const bool open = breach && !ledger_->related(a, b);
                breach = open ? oracle::judge_conflict(conflict(a, b, node, two_node)) : breach;
            }
        }
        if (breach) {
            violate(event.where, breach->property, breach->evidence);
        } else if ((two_node || follows_quorum_) && versions_decide(event.status->sides)) {
            violate(event.where, "S23", "a conflict, although the versions decide it");
        }
    }

    [[nodiscard]] oracle::Conflict conflict(Ref a, Ref b, const Node& node, bool two_node) const {
        const NodeMask forgot = ledger_->former_holders(ledger_->side(a, b).back());
        const auto helps = [forgot](const Step& step) {
            return (step.quorum->group & forgot) != 0;
        };
        return {
            .two_clusters = ledger_->fork(a, b) == FileLedger::kRoot,
            .forgotten = ledger_->side_has(b, a, helps),
            .both_wrote =
                ledger_->side_has(a, b, &Step::write) && ledger_->side_has(b, a, &Step::write),
            .one_is_majority = !two_node && (is_majority(a, b, node) || is_majority(b, a, node))};
    }

    // A member of the node's group had the write, and has given it up before that group formed.
    [[nodiscard]] bool lost_earlier(Ref write, const Node& node) const {
        const auto had_it = [&](const auto& left) {
            return left.second <= node.met_at && ledger_->follows(left.first, write);
        };
        bool lost = false;
        for (std::uint32_t member = 0; member < nodes_.size(); ++member) {
            lost |= (node.group & mask_of(member)) != 0 &&
                    !ledger_->follows(ledger_->replica(member).applied, write) &&
                    std::ranges::any_of(nodes_[member].left, had_it);
        }
        return lost;
    }

    // New votes after an override prove no majority against a side that forked earlier. Nor does a
    // write that has already lost make one of the override that continues it.
    [[nodiscard]] bool is_majority(Ref own, Ref other, const Node& node) const {
        const bool overrode = ledger_->side_has(own, other, &Step::overridden);
        const bool wrote_overridden = ledger_->side_has(
            own, other, [](const Step& step) { return step.write && step.overridden; });
        const auto has_new_votes = [&](const Step& step) {
            Ref before = step.parent;
            while (!step.overridden && ledger_->step(before).overridden) {
                before = ledger_->step(before).parent;
            }
            return (overrode || (step.quorum->group & overridden_) != 0) &&
                   (!step.quorum->same_votes(*ledger_->step(step.parent).quorum) ||
                    !step.quorum->same_votes(*ledger_->step(before).quorum));
        };
        const auto binds = [&](Ref ref) {
            const Step& step = ledger_->step(ref);
            return step.write && step.committed && *step.committed <= node.read_only_since &&
                   !(wrote_overridden && lost_earlier(ref, node));
        };
        return std::ranges::any_of(ledger_->side(own, other), binds) &&
               !ledger_->side_has(own, other, has_new_votes);
    }

    // They do between two sides of one cluster that are both present.
    [[nodiscard]] bool versions_decide(std::vector<cfs::Side> sides) const {
        std::erase_if(sides, [](const cfs::Side& side) { return !side.wrote; });
        return sides.size() == 2 && std::ranges::all_of(sides, [this](const cfs::Side& side) {
                   const FileLedger::Replica& holder =
                       ledger_->replica(totem::raw(side.holder) - 1);
                   return side.fork.index != 0 && holder.quorum.group != 0 && holder.alive &&
                          ledger_->step(holder.applied).place.position == side.position;
               });
    }

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
    bool follows_quorum_;
    NodeMask overridden_ = 0;  // since each last met all
};

}  // namespace sim
