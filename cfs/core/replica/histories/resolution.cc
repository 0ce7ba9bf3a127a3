#include "cfs/core/replica/histories/resolution.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cfs/core/replica/histories/sides.h"
#include "totem/core/check.h"
#include "totem/core/mutant.h"
#include "totem/core/votes.h"

namespace cfs::replication {

namespace {

using Nodes = std::vector<NodeId>;

template <typename Wanted>
Nodes members_where(const Reports& reports, const Wanted& wanted) {
    Nodes nodes;
    for (const auto& [node, report] : reports) {
        if (wanted(report)) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

// The highest rank, and the lowest id on a tie. A member that ran in local mode comes last.
NodeId best_of(const Reports& reports, const Nodes& nodes) {
    const auto best = std::ranges::min_element(nodes, [&](NodeId x, NodeId y) {
        const HistoryReport& a = reports.at(x);
        const HistoryReport& b = reports.at(y);
        return a.branch.has_value() == b.branch.has_value() ? ranks_above(a, b) : !a.branch;
    });
    return best == nodes.end() ? totem::kNoNode : *best;
}

// Compares the histories of one set of members.
class Comparison {
  public:
    // Whether a later regular epoch is taken to contain the overrides before an earlier one.
    enum class Epochs : std::uint8_t { kTrusted, kChecked };

    Comparison(const Reports& reports, const ResolutionRules& rules,
               Epochs epochs = Epochs::kTrusted)
        : reports_(&reports), rules_(&rules), epochs_(epochs) {
        const bool choice_applies = std::ranges::any_of(reports, [&](const auto& each) {
            return has_operations(each.second) && !lost_earlier_choice(each.second) &&
                   each.second.lineage.reaches(rules.earlier_choice.kept);
        });
        contenders_ = members_where(reports, [&](const HistoryReport& report) {
            return !choice_applies || !lost_earlier_choice(report);
        });
        find_writers();
    }

    // The members that have all writes of the side that wins; absent in a conflict.
    [[nodiscard]] std::optional<Nodes> winners() const {
        if (writers_.empty()) {
            return contenders_;
        }
        const auto winner =
            std::ranges::find_if(writers_, [&](NodeId node) { return outranks_all(node); });
        return winner == writers_.end() ? std::nullopt : std::optional(with_writes_of(*winner));
    }

    [[nodiscard]] Nodes with_writes_of(NodeId writer) const {
        Nodes nodes = contenders_;
        std::erase_if(nodes, [&](NodeId node) { return !has_writes_of(node, writer); });
        return nodes;
    }

    // A member belongs to the one writer that has its writes. The rest form a side without writes,
    // but for those that were behind before the fork: keeping them would drop what a majority did.
    [[nodiscard]] std::vector<Side> sides() const {
        std::map<NodeId, Nodes> by_writer;
        for (const NodeId owner : members_where(*reports_, has_operations)) {
            Nodes covering = writers_;
            std::erase_if(covering, [&](NodeId writer) { return !has_writes_of(writer, owner); });
            const bool writer = std::ranges::count(writers_, owner) != 0;
            const NodeId only = covering.size() == 1 ? covering.front() : totem::kNoNode;
            if (writer || only != totem::kNoNode || !is_behind_all_writers(owner)) {
                by_writer[writer ? owner : only].push_back(owner);
            }
        }
        std::vector<Side> sides;
        sides.reserve(by_writer.size());
        for (const auto& [writer, nodes] : by_writer) {
            const bool wrote = writer != totem::kNoNode;
            sides.push_back(describe(wrote ? writer : best_of(*reports_, nodes), nodes, wrote));
        }
        return sides;
    }

    // The holder of the side that the claims keep. None unless several sides of one cluster wrote.
    [[nodiscard]] NodeId kept_by_claims(bool must_decide) const {
        const auto other_cluster = [&](NodeId node) {
            const NodeId first = writers_.front();
            return !related(of(node), of(first)) && !is_unfounded(node) && !is_unfounded(first) &&
                   !share_a_tree(node, first, *rules_);
        };
        if (writers_.size() < 2 || rules_->claims.empty() ||
            std::ranges::any_of(writers_, other_cluster)) {
            return totem::kNoNode;
        }
        std::vector<Contender> all;
        for (const Side& side : sides()) {
            if (side.wrote) {
                all.push_back(contender_of(side));
            }
        }
        return kept_side(all, *reports_, *rules_, must_decide);
    }

  private:
    [[nodiscard]] const HistoryReport& of(NodeId node) const { return reports_->at(node); }

    // An import that went on under an automatic override has its own origin, yet is no cluster.
    [[nodiscard]] bool is_unfounded(NodeId node) const {
        return rules_->follows_quorum() && rules_->claims.at(node).has_config &&
               of(node).lineage.successions.empty();
    }

    [[nodiscard]] bool has_writes_of(NodeId node, NodeId owner) const {
        return covers(of(node), of(owner)) && !hides_fork(of(node), of(owner));
    }

    [[nodiscard]] bool hides_fork(const HistoryReport& history, const HistoryReport& owner) const {
        return epochs_ == Epochs::kChecked &&
               (forked_earlier(owner.lineage, history.lineage) ||
                (rules_->contradiction && forked_earlier(history.lineage, owner.lineage)));
    }

    [[nodiscard]] bool outranks_all(NodeId node) const {
        return std::ranges::all_of(
            writers_, [&](NodeId other) { return other == node || had_majority(node, other); });
    }

    [[nodiscard]] Contender contender_of(const Side& side) const {
        const HistoryReport& own = of(side.holder);
        const bool changed = std::ranges::any_of(writers_, [&](NodeId other) {
            return other != side.holder &&
                   (was_rolled_back(own, of(other)) || was_rolled_back(of(other), own) ||
                    changed_since_fork(own, of(other)).value_or(true));
        });
        // If an epoch's number was used twice, only the overrides show which side left the other.
        const auto has_left = [&](NodeId other) {
            return other == side.holder || (rules_->format != Format::k7 &&
                                            forked_earlier(of(other).lineage, own.lineage) &&
                                            !forked_earlier(own.lineage, of(other).lineage));
        };
        return {side.holder, side.nodes, changed,
                rules_->contradiction ? std::ranges::all_of(writers_, has_left)
                                      : outranks_all(side.holder)};
    }

    [[nodiscard]] bool is_behind_all_writers(NodeId node) const {
        return std::ranges::all_of(writers_, [&](NodeId writer) {
            const auto [theirs, own] = shared_succession(of(writer).lineage, of(node).lineage);
            return related(of(writer), of(node)) && theirs.last > own.last;
        });
    }

    [[nodiscard]] bool lost_earlier_choice(const HistoryReport& report) const {
        const HistoryChoice& choice = rules_->earlier_choice;
        return report.lineage.regular_epoch() <= choice.epoch &&
               std::ranges::count(choice.dropped, report.lineage.last_write()) != 0;
    }

    // Whether the nodes that may have the write are a quorum of its epoch.
    [[nodiscard]] bool maybe_acknowledged(const HistoryReport& owner,
                                          const WriteMark& write) const {
        const Voting& quorum =
            write.regular() ? owner.lineage.regular_quorum : owner.lineage.override_quorum;
        Nodes holders;
        for (const Voter& voter : quorum.voters) {
            const auto member = reports_->find(voter.node);
            if (member == reports_->end() || member->second.newcomer ||
                !related(member->second, owner) || member->second.lineage.reaches(write)) {
                holders.push_back(voter.node);
            }
        }
        return quorum.voters.empty() || quorum.sufficient(holders);
    }

    // Whether `other` shows that the last write of `owner` was never acknowledged. Then another
    // member has every acknowledged write of `owner`.
    [[nodiscard]] bool refutes(const HistoryReport& other, const HistoryReport& owner) const {
        const WriteMark write = owner.lineage.last_write();
        const Lineage::Succession* const theirs = other.lineage.find(write.succession);
        if (theirs != nullptr && theirs->last > owner.lineage.find(write.succession)->last &&
            theirs->last_write < write.position) {
            return true;  // a later regular epoch went on without it
        }
        const std::uint64_t epoch = owner.last.position.epoch;
        const bool went_on = other.last.position.epoch > epoch || !covers(owner, other);
        return went_on && write.position.epoch == epoch && !maybe_acknowledged(owner, write);
    }

    // Whether `other` has gone on from the last epoch of `owner` as a half with the quorum device.
    // Only a cfsd that has not restarted since can do that, so it has lost nothing.
    [[nodiscard]] bool went_on_with_device(const Lineage& other, const Lineage& owner) const {
        const Voting& votes = other.override_quorum;
        return rules_->trusts_device_half && rules_->voting.has_device() && !rules_->two_node &&
               votes.expected == rules_->voting.total() &&
               totem::Votes{votes.total(), votes.expected}.is_half() &&
               other.regular_epoch() == owner.regular_epoch();
    }

    // A disk that was rolled back lacks writes that it has acknowledged. With files_follow_quorum
    // its node goes on unattended, so only a tree version as high is taken as evidence.
    [[nodiscard]] bool may_have_forgotten(NodeId other, NodeId owner) const {
        return is_too_old(of(other), of(owner)) ||
               (rules_->follows_quorum() && of(other).lineage.ends_in_override() &&
                !went_on_with_device(of(other).lineage, of(owner).lineage) &&
                of(other).lineage.regular_epoch() <= of(owner).lineage.regular_epoch() &&
                rules_->claims.at(other).age.version < rules_->claims.at(owner).age.version);
    }

    [[nodiscard]] bool claims_writes(NodeId node) const {
        const HistoryReport& report = of(node);
        return report.lineage.last_write().exists() &&
               std::ranges::none_of(contenders_, [&](NodeId other) {
                   return related(of(other), report) && !hides_fork(of(other), report) &&
                          refutes(of(other), report) && !may_have_forgotten(other, node);
               });
    }

    // One member for each side that has writes which no other side has.
    void find_writers() {
        Nodes claimants = contenders_;
        std::erase_if(claimants, [&](NodeId node) { return !claims_writes(node); });
        while (!claimants.empty()) {
            const NodeId next = best_of(*reports_, claimants);
            std::erase(claimants, next);
            const auto covering = [&](NodeId writer) { return has_writes_of(writer, next); };
            const auto covered = [&](NodeId writer) { return has_writes_of(next, writer); };
            if (std::ranges::none_of(writers_, covering)) {
                std::erase_if(writers_, covered);
                writers_.push_back(next);
            }
        }
    }

    // Whether `node` had a majority by the votes at its fork from `other`, and later than `other`.
    [[nodiscard]] bool had_majority(NodeId node, NodeId other) const {
        if (rules_->two_node || !related(of(node), of(other)) ||
            was_rolled_back(of(node), of(other))) {
            return false;
        }
        const auto [own, theirs] = shared_succession(of(node).lineage, of(other).lineage);
        return own.last.epoch > theirs.last.epoch ||
               (own.last_write > theirs.last &&
                maybe_acknowledged(of(node), {own.name, {}, own.last_write}));
    }

    [[nodiscard]] Side describe(NodeId node, const Nodes& nodes, bool wrote) const {
        Side side{nodes, of(node).last.position, of(node).last.position, wrote, false, node};
        for (const NodeId other : writers_) {
            if (other != node) {
                const Position fork = related(of(node), of(other))
                                          ? fork_of(of(node).lineage, of(other).lineage)
                                          : Position{};
                side.fork = fork.index < side.fork.index ? fork : side.fork;
                side.majority = side.majority || had_majority(node, other);
            }
        }
        return side;
    }

    const Reports* reports_;
    const ResolutionRules* rules_;
    Epochs epochs_;
    Nodes contenders_;  // all members but those that an administrator has ruled out
    Nodes writers_;
};

// The conflict, and its end if an administrator has chosen one of the sides.
Resolution conflict_of(std::vector<Side> sides, NodeId kept) {
    std::ranges::sort(sides, {}, [](const Side& side) { return side.nodes.front(); });
    const auto chosen = std::ranges::find_if(
        sides, [&](const Side& side) { return std::ranges::count(side.nodes, kept) != 0; });
    const NodeId winner = chosen == sides.end() ? totem::kNoNode : chosen->holder;
    return {winner, std::move(sides)};
}

// After a disk was copied or rolled back, lineages prove nothing. Each state is a side.
Resolution conflict_of_states(const Reports& reports, NodeId kept) {
    std::vector<Side> sides;
    for (const NodeId node : members_where(reports, has_operations)) {
        const Point& last = reports.at(node).last;
        const auto same = std::ranges::find_if(
            sides, [&](const Side& side) { return reports.at(side.nodes.front()).last == last; });
        if (same == sides.end()) {
            sides.push_back({{node}, last.position, {}, true, false, node});
        } else {
            same->nodes.push_back(node);
        }
    }
    return conflict_of(std::move(sides), kept);
}

// Drops the members of other clusters, if one cluster's members have a strict majority of all
// votes. Two clusters cannot both have that.
void keep_majority_origin(Reports& reports, const ResolutionRules& rules) {
    Voting voting = rules.voting;
    voting.expected = voting.total();
    voting.tie_break = totem::kNoNode;
    const auto majority = std::ranges::find_if(reports, [&](const auto& each) {
        const EpochName origin = each.second.origin;
        return origin != EpochName{} &&
               voting.sufficient(members_where(reports, [&](const HistoryReport& report) {
                   return has_operations(report) && report.origin == origin;
               }));
    });
    if (majority != reports.end()) {
        const auto ours = *majority;
        std::erase_if(reports, [&](const auto& each) {
            return !related(each.second, ours.second) &&
                   !share_a_tree(each.first, ours.first, rules);
        });
    }
}

// The histories as they were before local mode.
Reports without_branches(Reports reports) {
    for (auto& [node, report] : reports) {
        if (!report.branch) {
            continue;
        }
        const Position base = *report.branch;
        report.last.position = base;
        std::erase_if(report.lineage.overrides, [&](const Lineage::Override& each) {
            return each.last_write.index > base.index;
        });
    }
    return reports;
}

// Of imported databases only the newest competes, that of the lowest id on a tie.
void keep_newest_import(Reports& reports) {
    const HistoryReport newest = std::ranges::max_element(reports, {}, [](const auto& each) {
                                     return each.second.imported;
                                 })->second;
    std::erase_if(reports, [&](const auto& each) {
        return each.second.imported && !covers(each.second, newest);
    });
}

// By an administrator, or else the node of two_node that kept quorum.
NodeId chosen_node(const ResolutionRules& rules) {
    return rules.kept != totem::kNoNode ? rules.kept : rules.unbroken;
}

// The member with the highest tree version, then the latest change, then the lowest id.
NodeId newest_of(const Nodes& nodes, const ResolutionRules& rules) {
    TOTEM_CHECK(!nodes.empty() && !rules.claims.empty());
    return *std::ranges::max_element(nodes, {},
                                     [&](NodeId node) { return rules.claims.at(node).age; });
}

// Absent if no two sides have written, or the rule leaves a conflict.
std::optional<Resolution> choice_by_rule(const Reports& bases, const ResolutionRules& rules) {
    const Comparison comparison(bases, rules, Comparison::Epochs::kChecked);
    const NodeId kept = comparison.kept_by_claims(rules.two_node || rules.follows_quorum());
    if (kept == totem::kNoNode) {
        return std::nullopt;
    }
    // A member of that side may be further, by operations that were never acknowledged.
    Resolution choice = conflict_of(comparison.sides(), kept);
    choice.winner = rules.contradiction ? kept : best_of(bases, comparison.with_writes_of(kept));
    return choice;
}

Resolution resolve_contradiction(const Reports& reports, const ResolutionRules& rules) {
    if (rules.kept != totem::kNoNode) {
        return conflict_of_states(reports, rules.kept);
    }
    const Nodes holders = members_where(reports, has_operations);
    const bool decides = rules.follows_quorum() && !holders.empty();
    return choice_by_rule(without_branches(reports), rules)
        .value_or(
            conflict_of_states(reports, decides ? newest_of(holders, rules) : totem::kNoNode));
}

// An imported database of this cluster replaces the cluster's files if it is newer than all.
std::optional<Resolution> choice_of_import(const Reports& members, const ResolutionRules& rules) {
    const Nodes holders = members_where(members, [](const HistoryReport& report) {
        return has_operations(report) && !report.branch;
    });
    Nodes imports = members_where(members, [](const auto& report) { return report.imported; });
    if (rules.claims.empty() || holders.empty()) {
        return std::nullopt;
    }
    const TreeAge ours = rules.claims.at(newest_of(holders, rules)).age;
    std::erase_if(imports, [&](NodeId node) {
        return !rules.claims.at(node).has_config || rules.claims.at(node).age <= ours;
    });
    return imports.empty() ? std::nullopt
                           : std::optional(conflict_of_states(members, newest_of(imports, rules)));
}

// No member has the cluster's files, so what was imported or written in local mode is taken.
Resolution resolve_branches(Reports branches, const ResolutionRules& rules) {
    keep_newest_import(branches);
    const Comparison local(branches, rules);
    if (const auto chosen = local.winners()) {
        return {best_of(branches, *chosen), {}};
    }
    // Machines that were never in a cluster may have nothing to do with each other.
    const bool one_cluster =
        !rules.claims.empty() && std::ranges::all_of(branches, [&](const auto& each) {
            return each.second.origin != EpochName{} || rules.claims.at(each.first).has_config;
        });
    const bool decides = one_cluster && rules.kept == totem::kNoNode;
    return conflict_of(local.sides(), decides ? local.kept_by_claims(true) : chosen_node(rules));
}

// For the planted bugs that let positions decide where writes should.
std::optional<NodeId> planted_winner(const Reports& reports) {
    const auto latest = std::ranges::max_element(reports, {}, [](const auto& each) {
        const Position& last = each.second.last.position;
        return TOTEM_MUTANT(longest_index_wins) ? Position{0, last.index} : last;
    });
    const HistoryReport& report = latest->second;
    const bool regular = report.lineage.regular_epoch() == report.last.position.epoch;
    if (TOTEM_MUTANT(longest_index_wins) || TOTEM_MUTANT(origins_ignored) ||
        (regular ? TOTEM_MUTANT(idle_majority_wins) : TOTEM_MUTANT(override_epoch_wins))) {
        return latest->first;
    }
    return std::nullopt;
}

}  // namespace

Resolution resolve(const Reports& reports, const ResolutionRules& rules) {
    if (reports.empty()) {
        return {};
    }
    if (rules.contradiction) {
        return resolve_contradiction(reports, rules);
    }
    if (const auto winner = planted_winner(reports)) {
        return {*winner, {}};
    }
    Reports members = reports;
    keep_majority_origin(members, rules);
    if (auto choice = choice_of_import(members, rules)) {
        return std::move(*choice);
    }
    const Reports bases = without_branches(members);
    const Comparison comparison(bases, rules);
    const auto winners = comparison.winners();
    const bool chosen = !winners && rules.kept != totem::kNoNode;
    if (auto choice = chosen ? std::nullopt : choice_by_rule(bases, rules)) {
        return std::move(*choice);
    }
    if (!winners) {
        return conflict_of(comparison.sides(), chosen_node(rules));
    }
    Nodes holders;
    Reports branches;
    for (const NodeId node : *winners) {
        const HistoryReport& report = members.at(node);
        if (report.branch) {
            branches.emplace(node, report);
        } else if (!report.newcomer || has_operations(report)) {
            holders.push_back(node);
        }
    }
    if (!holders.empty() || branches.empty()) {
        return {best_of(members, holders.empty() ? *winners : holders), {}};
    }
    return resolve_branches(std::move(branches), rules);
}

}  // namespace cfs::replication
