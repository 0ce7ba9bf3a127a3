// The invariants of verdicts, lineages and proposals name a wrong result. That they accept the
// right ones is checked by every test of a cluster.
#include <gtest/gtest.h>

#include "cfs/core/replica/election.h"
#include "cfs/core/replica/histories/verdict_invariants.h"

namespace cfs::replication::election_invariants_test {

constexpr NodeId kLonger{1};
constexpr NodeId kLater{2};
constexpr NodeId kAbsent{3};

HistoryReport written_until(Position last) {
    HistoryReport report{.last = {last, {}}, .origin = EpochName{7}, .version = last.index};
    report.lineage.add({EpochName{last.epoch}, kFirstSuccession}, last, true);
    return report;
}

struct ElectionInvariants : ::testing::Test {
    [[nodiscard]] std::string_view wrong_with(const Resolution& verdict) const {
        return broken_by_verdict(verdict, reports, given).value_or("");
    }

    Reports reports{{kLonger, written_until({1, 9})}, {kLater, written_until({2, 5})}};
    Circumstances given{.voting = {{{kLonger}, {kLater}, {kAbsent}}, kLonger, 3}};
    Side longer{{kLonger}, {}, {}, true, kLonger};
    Side later{{kLater}, {}, {}, true, kLater};
};

TEST_F(ElectionInvariants, TheHighestPositionMustWinUnlessADiskWasRolledBack) {
    EXPECT_EQ(wrong_with(resolve(reports, given)), "");
    EXPECT_EQ(wrong_with({kLonger}),
              "the highest position has not won, although all epochs were regular");
    EXPECT_EQ(wrong_with({kAbsent}), "the winner has reported no history");
    reports.at(kLonger).lineage.confirmed = 9;
    EXPECT_EQ(wrong_with({kLonger, {longer, later}}), "");
}

TEST_F(ElectionInvariants, AnAdministratorMustBeAbleToEndAConflict) {
    given.contradiction = true;
    const Resolution conflict{totem::kNoNode, {longer, later}};
    EXPECT_EQ(wrong_with(conflict), "");
    EXPECT_EQ(wrong_with({kLater}),
              "one of two states at the same position has won without a choice");
    EXPECT_EQ(wrong_with({totem::kNoNode, {later, later}}), "a member is on two sides");
    given.kept = kLonger;
    EXPECT_EQ(wrong_with(conflict), "the administrator's choice has not ended the conflict");
    longer.holder = kLater;
    EXPECT_EQ(wrong_with({kLater, {longer, later}}),
              "a side's files are not those of a member of it");
}

TEST_F(ElectionInvariants, ALineageStaysReadableAndReachesItsOwnWrites) {
    Lineage lineage = reports.at(kLater).lineage;
    for (std::uint64_t epoch = 3; epoch < 2 * kOverridesMax; ++epoch) {
        lineage.add({EpochName{epoch}}, {epoch, epoch + 5}, true);
    }
    EXPECT_FALSE(lineage.broken_invariant());
    lineage.successions.back().last = {2, 4};
    EXPECT_EQ(lineage.broken_invariant(), "the lineage ends before its last regular write");
    lineage.overrides.emplace_back();
    EXPECT_EQ(lineage.broken_invariant(), "the lineage is too long to be read again");
}

TEST_F(ElectionInvariants, ARegularProposalNeedsANewNumberAndEveryQuorum) {
    RoundFacts facts;
    for (const auto& [node, report] : reports) {
        facts.heard[node].promised = 4;
        facts.heard[node].voting = name_of(given.voting);
        facts.heard[node].history = report;
    }
    const Election election(facts, given.voting, {});
    EXPECT_FALSE(election.broken_invariant());
    Propose proposal = election.proposal(reports.at(kLater), {}, 5);
    const auto wrong = [&] { return election.broken_by(proposal).value_or(""); };
    EXPECT_EQ(wrong(), "");
    proposal.earlier.add(4, {{{kAbsent}}, kAbsent, 1});
    EXPECT_EQ(wrong(),
              "a regular epoch is proposed without a quorum by the present and the earlier votes");
    proposal.voting = given.voting.overridden();
    EXPECT_EQ(wrong(), "an override is proposed as a regular epoch");
    proposal.epoch = 4;
    EXPECT_EQ(wrong(), "the proposed epoch does not exceed its parent and the voters' promises");
}

}  // namespace cfs::replication::election_invariants_test
