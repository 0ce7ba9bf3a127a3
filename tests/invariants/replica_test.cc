// Each invariant of a replica fires. Those of verdicts, lineages and regular proposals are in
// tests/cfs/election_invariants_test.cc.
#include <gtest/gtest.h>

#include "tests/invariants/replica_parts.h"
#include "tests/invariants/table.h"

namespace cfs::replication::parts_test {

using namespace std::chrono_literals;
using invariants_test::expect_each_fires;
using PromiseState = Epoch::PromiseState;

TEST(Replica, TheEpochAndItsOperations) {
    expect_each_fires<Parts>({
        {"ordered more than was received", [](Parts& p) { ++p.at(kOpen).turns().ordered_; }},
        {"an operation is durable that is not ordered",
         [](Parts& p) { ++p.at(kReceived).turns().durable_; }},
        {"an operation is on the disks that is not durable",
         [](Parts& p) { ++p.at(kOrdered).turns().on_disks_; }},
        {"the buffer does not end with the last operation",
         [](Parts& p) { ++p.at(kReceived).turns().received_; }},
        {"an operation was received before the epoch opened",
         [](Parts& p) { p.at(kProposed).turns().receive({}, {}); }},
        {"a learner follows an epoch that is not open",
         [](Parts& p) { p.at(kProposed).epoch->learner_ = true; }},
        {"applied without a promise",
         [](Parts& p) { p.at(kApplied).epoch->promise_ = PromiseState::kNone; }},
        {"an operation went to the store before the promise",
         [](Parts& p) { p.at(kApplied).epoch->promise_ = PromiseState::kWanted; }},
        {"stored more than was applied", [](Parts& p) { p.at(kOrdered).epoch->batch_stored(1); }},
        {"applied more than was received",
         [](Parts& p) { p.at(kOpen).epoch->operation_applied(true); }},
        {"applied an operation that is not ordered",
         [](Parts& p) { p.at(kReceived).epoch->operation_applied(true); }},
        {"the next operation is not buffered", [](Parts& p) { p.at(kReceived).turns().forget(1); }},
        {"renewed by an operation that was not applied",
         [](Parts& p) { p.at(kOrdered).epoch->renewed_ = 1; }},
        {"an operation behind a gap was received, although senders count",
         [](Parts& p) {
             p.at(kOpen).invariants.delivered(false);
             p.at(kReceived).invariants.handled();
         }},
        {"an epoch without one order applied what was not ordered",
         [](Parts& p) {
             p.exchange.formats_.members_.at(kThird).announced = Format::kOnCorosync;
             p.at(kReceived).epoch->operation_applied(true);
             p.invariants.end_epoch();
         }},
    });
}

TEST(Replica, WhatItTellsOthers) {
    expect_each_fires<Parts>({
        {"the promise was sent before it was stored",
         [](Parts& p) { p.at(kProposed).acceptor.promised_.at = Instant{}; }},
        {"a learner has sent its promise",
         [](Parts& p) {
             p.at(kOpen).acceptor.step(*p.epoch);
             p.epoch->learner_ = true;
         }},
        {"it has reported progress in an epoch that it has not promised",
         [](Parts& p) { p.at(kProposed).ordering.report_.sent.epoch = EpochName{9}; }},
        {"it has reported more than it has received",
         [](Parts& p) { p.at(kOpen).ordering.report_.sent.received = 1; }},
        {"it has reported more than it shows",
         [](Parts& p) { p.at(kOrdered).ordering.report_.sent.shown = 1; }},
        {"it has reported more than it has stored",
         [](Parts& p) { p.at(kApplied).ordering.report_.sent.durable = 1; }},
        {"an operation of local mode was acknowledged before it was stored",
         [](Parts& p) { p.callers.acknowledged_ = 2; }},
        {"an operation was acknowledged that no replica quorum has stored",
         [](Parts& p) { p.at(kStored).callers.acknowledged_ = 1; }},
        {"an operation was acknowledged that was not applied",
         [](Parts& p) {
             p.at(kOrdered).others_report(1);
             p.callers.acknowledged_ = 1;
         }},
        {"an earlier epoch's operation was acknowledged before one of this epoch was durable",
         [](Parts& p) { p.at(kStored).callers.acknowledged_earlier_ = true; }},
        {"it is writable without a working store", [](Parts& p) { p.at(kOpen).storing = false; }},
        {"it is writable without quorum, or without the state of an open epoch",
         [](Parts& p) { p.at(kOpen).group.on(QuorumIs{}); }},
        {"readers see another tree than the replica has",
         [](Parts& p) {
             p.at(kOrdered).advance();
             p.publisher.unpublished_ = false;
         }},
        {"the durable version is above the tree's",
         [](Parts& p) { ++p.at(kDurable).durable.value_; }},
    });
}

TEST(Replica, WhatOnlyGrows) {
    expect_each_fires<Parts>({
        {"an open epoch has closed", [](Parts& p) { p.fall_back_from(kOpen); }},
        {"the promise of the epoch was taken back",
         [](Parts& p) { p.at(kOpen).epoch->promise_ = PromiseState::kRecorded; }},
        {"a member's promise was forgotten",
         [](Parts& p) { p.at(kOpen).turns().members_.erase(kThird); }},
        {"the received log index went back", [](Parts& p) { p.fall_back_from(kReceived); }},
        {"the ordered log index went back", [](Parts& p) { p.fall_back_from(kOrdered); }},
        {"the applied log index went back", [](Parts& p) { p.fall_back_from(kApplied); }},
        {"the stored log index went back", [](Parts& p) { p.fall_back_from(kStored); }},
        {"the durable log index went back", [](Parts& p) { p.fall_back_from(kDurable); }},
        {"the durable version went back", [](Parts& p) { p.at(kDurable).durable.end_epoch(); }},
        {"the promise went back",
         [](Parts& p) {
             p.storage.promised_ = 2;
             p.expect_sound();
             p.storage.promised_ = 1;
         }},
        {"the stored promise went back", [](Parts& p) { p.storage.stored_.epoch = 0; }},
        {"the position went back",
         [](Parts& p) {
             p.storage.state() = {};
             p.storage.record_ = {};
             p.storage.stored_index_ = 0;
         }},
        {"the tree's version went back", [](Parts& p) { p.storage.state().tree_ = State{}.tree_; }},
        {"the confirmed version went back",
         [](Parts& p) {
             p.at(kDurable).storage.confirm_writes();
             p.expect_sound();
             p.storage.record_.lineage.confirmed = 0;
         }},
    });
}

TEST(Replica, ProgressWithoutAReason) {
    expect_each_fires<Parts>({
        {"the epoch is open without a replica quorum",
         [](Parts& p) {
             p.at(kProposed).epoch->count_promise(kSecond, false, {});
             p.epoch->open_ = true;
         }},
        {"a newcomer is counted without a promise",
         [](Parts& p) {
             p.at(kProposed).epoch->count_promise(kSecond, false, {});
             p.epoch->newcomers_.push_back(kThird);
         }},
        {"an epoch was promised that does not exceed the last promise",
         [](Parts& p) {
             p.storage.promised_ = 2;
             p.at(kProposed).advance();
         }},
        {"an operation counts as ordered without a replica quorum",
         [](Parts& p) { ++p.at(kReceived).turns().ordered_; }},
        {"an operation counts as durable without a replica quorum",
         [](Parts& p) { ++p.at(kStored).turns().durable_; }},
        {"it applied or acknowledged without quorum",
         [](Parts& p) {
             p.at(kOrdered).group.on(QuorumIs{});
             p.advance();
         }},
    });
}

TEST(Replica, TheStateAndItsStore) {
    expect_each_fires<Parts>({
        {"it goes on, although a commit has failed",
         [](Parts& p) { p.at(kApplied).storage.failed(); }},
        {"the stored promise is above the last one given",
         [](Parts& p) { ++p.storage.stored_.epoch; }},
        {"the state is of an epoch above the promise",
         [](Parts& p) {
             p.storage.state().apply(2, {{kSecond, {}, 1}, 0, Unlink{}});
         }},
        {"the state counts as lost, and follows an epoch",
         [](Parts& p) { p.at(kApplied).storage.record_.lost = Position{}; }},
        {"stored more than the state has", [](Parts& p) { ++p.storage.stored_index_; }},
        {"the store is idle, and lacks operations of the state",
         [](Parts& p) { p.at(kApplied).storage.commit_.reset(); }},
        {"the confirmed version is above the tree's",
         [](Parts& p) { p.storage.record_.lineage.confirmed = 9; }},
        {"the lineage has a write that the state lacks",
         [](Parts& p) {
             Parts::add_write(p.storage.record_.lineage, {1, 2});
         }},
        {"the lineage ends before its last regular write",
         [](Parts& p) { p.storage.record_.lineage.successions.back().last = {}; }},
        {"the promise record is of another epoch",
         [](Parts& p) { p.at(kOpen).storage.record_.epoch = {}; }},
        {"the promise counts as stored, and is not",
         [](Parts& p) {
             p.at(kProposed).epoch->want_promise();
             p.storage.commit();
             p.epoch->batch_stored(0);
         }},
        {"an operation counts as stored, and is not",
         [](Parts& p) { p.at(kApplied).epoch->batch_stored(1); }},
        {"it follows the epoch from another state than the parent",
         [](Parts& p) { p.at(kProposed).epoch->proposal_.parent.state = {}; }},
        {"the epoch counts as renewed, and the state has no operation of it",
         [](Parts& p) { p.at(kOrdered).epoch->operation_applied(true); }},
    });
}

struct Voters : Parts {
    Voters() { static_cast<void>(exchange.election()); }
    Election& election() { return *exchange.election_; }
    std::optional<std::string_view> broken() {
        election().broken_ = election().broken_by_voters();
        return Parts::broken();
    }
};

TEST(Replica, TheVotersOfAnElection) {
    expect_each_fires<Voters>({
        {"a member votes that is not listed, or has other votes",
         [](Voters& v) { v.hello(kThird).voting = {}; }},
        {"the verdict has left out a voter's history",
         [](Voters& v) { v.election().reports_.erase(kThird); }},
        {"a voter without this cluster's history does not count as a newcomer",
         [](Voters& v) { v.hello(kThird).history.newcomer = true; }},
        {"votes by which a voter has promised are left out",
         [](Voters& v) {
             v.hello(kThird).earlier.add(4, {{{kThird}}, kThird, 1});
         }},
    });
}

TEST(Replica, TheWaitForAnAutomaticOverride) {
    expect_each_fires<Parts>({
        {"the wait for an override is longer than the time since a replica quorum worked",
         [](Parts& p) {
             p.at(kStored).pass(1s);
             p.automatic.waited_ = 1s;
             p.expect_sound();
             p.advance();
         }},
        {"a pause of this process counts towards an override",
         [](Parts& p) {
             p.pass(5s);
             p.automatic.waited_ = 5s;
         }},
        {"time without quorum counts towards an override",
         [](Parts& p) {
             p.group.on(QuorumIs{});
             p.expect_sound();
             p.pass(1s);
             p.automatic.waited_ = 1s;
         }},
        {"time alone is kept beside another node",
         [](Parts& p) {
             p.pass(1s);
             p.automatic.alone_ = 1s;
         }},
        {"time alone leaves the rings no time to merge",
         [](Parts& p) {
             p.group.ring_nodes_ = {kSelf};
             p.group.on(QuorumIs{});
             for (int second = 0; second < 9; ++second) {
                 p.expect_sound();
                 p.pass(1s);
                 p.automatic.alone_ += 1s;
             }
         }},
        {"an automatic override goes on, although a replica quorum is back",
         [](Parts& p) {
             p.voting = p.voting.overridden();
             p.at(kReceived).advance();
         }},
    });
}

// The members have not opened their epoch in the time that an override waits.
struct Overriding : Parts {
    Overriding() {
        pass(context.options().override_wait);
        automatic.waited_ = automatic.seen_.waited = context.options().override_wait;
        automatic.regular_failed_ = true;
        proposer.step();
        EXPECT_EQ(out.multicasts.size(), 1U);
        expect_sound();
        proposal.voting = voting.overridden();
    }
    std::optional<std::string_view> broken() {
        automatic.check(epoch);
        exchange.election_.reset();
        return automatic.broken_by(proposal);
    }

    Propose proposal;
};

TEST(Replica, TheProposalOfAnAutomaticOverride) {
    expect_each_fires<Overriding>({
        {"an override is proposed without quorum or the option, or beside a pmxcfs",
         [](Overriding& o) { o.group.foreign_ = {kThird}; }},
        {"an override is proposed before its time",
         [](Overriding& o) { *o.automatic.seen_.worked_at += 1ms; }},
        {"an override is proposed without the consent of a member",
         [](Overriding& o) { o.hello(kThird).claims.follows_quorum = false; }},
        {"an override is proposed beside a silent member that may have gone on",
         [](Overriding& o) { o.exchange.round_.facts.heard.erase(kThird); }},
        {"an override is proposed without files", [](Overriding& o) { o.storage.state() = {}; }},
        {"an override is proposed, although a member with other votes has newer files",
         [](Overriding& o) {
             o.hello(kThird).voting = {};
             o.hello(kThird).history.last = {{1, 2}, {}};
             Parts::add_write(o.hello(kThird).history.lineage, {1, 2});
         }},
        {"an override is proposed that the members would not take for an automatic one",
         [](Overriding& o) { o.proposal.voting.expected = 2; }},
    });
}

TEST(Replica, TheProposerChecksAnOverride) {
    Overriding early;
    *early.automatic.seen_.worked_at += 1ms;
    early.proposer.begin_round();
    early.proposer.step();
    EXPECT_EQ(early.proposer.broken_invariant(), "an override is proposed before its time");
}

}  // namespace cfs::replication::parts_test
