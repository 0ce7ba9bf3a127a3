// The records, their exchange between members, and the causes that follow from them.
#include <gtest/gtest.h>

#include "health/changes.h"
#include "health/exchange.h"
#include "health/problems.h"
#include "health/recorder.h"
#include "tests/totem/api/fake_outbox.h"

namespace health {
namespace {

using namespace std::chrono_literals;

constexpr NodeId kOne{1};
constexpr NodeId kTwo{2};
constexpr NodeId kThree{3};

// "cause nodes>others; ..."
std::string summary(const std::vector<Finding>& findings) {
    std::string text;
    for (const Finding& finding : findings) {
        text.append(text.empty() ? "" : "; ").append(to_string(finding.cause)).append(" ");
        for (const NodeId node : finding.nodes) {
            text += std::to_string(raw(node));
        }
        text += finding.others.empty() ? "" : ">";
        for (const NodeId node : finding.others) {
            text += std::to_string(raw(node));
        }
    }
    return text;
}

// Those of node 1, which has been in a ring with nodes 2 and 3 since the time 2000.
Records records_with(const std::string& lines) {
    return decode_records(
               "quorate-records 1 1\n"
               "started 1 1 1000 what=unknown text=boot\n"
               "membership 1 2 1000 text=1.1 members=1\n"
               "membership 1 3 2000 text=1.2 members=1,2,3 joined=2,3\n" +
               lines)
        .value();
}

constexpr const char* kThreeLeaves =
    "membership 1 11 100000 text=1.3 duration=4000 members=1,2 left=3\n";
constexpr const char* kThreeReturns = "membership 1 20 200000 text=1.4 members=1,2,3 joined=3\n";
constexpr const char* kSilence = "what=silent heard=3300 echoed=3400 fresh=1500";
constexpr const char* kCutReport =
    "lost 3 5 100100 peer=1 what=silent heard=3300 echoed=3400 fresh=1500\n";

// Why node 3 left at 100000, given how node 1 lost it and further events.
std::string why_three_left(const std::string& lost, const std::string& more = "") {
    const Records records = records_with("lost 1 10 100000 peer=3 " + lost + '\n' + kThreeLeaves +
                                         kThreeReturns + more);
    return summary(explain_changes(records, 2).front().findings);
}

TEST(Event, SurvivesItsEncoding) {
    const Event event(
        Lost{{.peer = NodeId{0xFFFFFFFF}, .network = 0, .heard = kNumberMax}, LossReason::kSilent},
        {kOne, 7, 9});
    EXPECT_EQ(decode(encode(event)), std::vector{event});
    EXPECT_EQ(encode(Event(Started{.boot_id = "a b\n\x1b", .uptime = -5}, {kOne})),
              "started 1 0 0 text=a_b__ duration=0\n");
}

TEST(Event, BadLinesAreSkippedAndNewFieldsIgnored) {
    for (const char* line :
         {"\n", "later 1 1 1\n", "key 0 1 1\n", "key 1 1\n", "key 1 -1 1\n", "key 4294967296 1 1\n",
          "lost 1 1 1 heard=\n", "lost 1 1 1 heard=9007199254740993\n", "key 1 1 1 text=\x1b[2J\n",
          "membership 1 1 1 members=1,,2\n"}) {
        EXPECT_EQ(decode(std::string(line) + "key 2 1 1 later=x\nkey 3 1 1").size(), 1U) << line;
    }
    for (const char* text :
         {"", "quorate-records 1 1", "quorate-records 2 1\n", "quorate-records 1 \n"}) {
        EXPECT_FALSE(decode_records(text)) << text;
    }
}

TEST(Journal, IsBoundedAndOthersCannotDisplaceOwnEvents) {
    Journal journal(kOne);
    journal.set_clock(Instant{}, 5000);
    journal.record(Started{});
    journal.set_clock(Instant{}, 4000);  // the clock is set back
    journal.record(Stopped{});
    for (std::int64_t id = 0; id < 20000; ++id) {
        journal.add({Paused{}, {kTwo, id}});
    }
    const std::uint64_t revision = journal.revision();
    journal.add({Paused{}, {kTwo, 19999}});
    EXPECT_EQ(journal.revision(), revision);
    EXPECT_LT(journal.text().size(), Journal::kBytesMax + 100);
    EXPECT_EQ(how_it_ended(decode_records(journal.text()).value(), "boot"), RunEnd::kStop);
}

TEST(Journal, KeepsTheStartOfALongRun) {
    Journal journal(kOne);
    journal.record(Started{.boot_id = "boot"});
    for (int i = 0; i < 20000; ++i) {
        journal.record(Paused{});
    }
    EXPECT_EQ(how_it_ended(decode_records(journal.text()).value(), "boot"), RunEnd::kCrash);
}

TEST(Downtime, TheBootIdTellsACrashFromAPowerFailure) {
    EXPECT_EQ(summary(explain_downtime(records_with(""), "boot")), "crash 1");
    EXPECT_EQ(summary(explain_downtime(records_with("stopped 2 9 9\n"), "other")), "power_off 1");
    EXPECT_EQ(summary(explain_downtime(records_with("stopped 1 9 9 what=signal\n"), "other")),
              "clean_stop 1");
    EXPECT_EQ(summary(explain_downtime(records_with(""), "")), "");
}

TEST(Departure, IsASymptomUntilTheNodeReports) {
    EXPECT_EQ(why_three_left(kSilence), "silent 3");
    EXPECT_EQ(why_three_left(kSilence, "started 3 5 199000 what=crash\n"), "crash 3");
    EXPECT_EQ(why_three_left(kSilence, "started 3 5 199000 what=reset\n"), "power_off 3");
    EXPECT_EQ(why_three_left(kSilence, "stopped 3 5 97000 what=signal\n"), "clean_stop 3");
    EXPECT_EQ(why_three_left(kSilence, "paused 3 5 199000 what=long duration=102000\n"), "pause 3");
    EXPECT_EQ(why_three_left(kSilence, "interface 3 5 97000 what=down\n"), "interface_down 3");
    EXPECT_EQ(why_three_left(kSilence, kCutReport), "network_cut 3>1");
}

TEST(Departure, UnrelatedEventsAreNotBlamed) {
    for (const char* event : {"started 3 5 1500 what=crash\n", "started 3 5 300000 what=crash\n",
                              "paused 3 5 50000 what=long duration=9000\n",
                              "paused 3 5 99000 what=short duration=900\n",
                              "paused 2 5 99000 what=long duration=9000\n",
                              "disk 3 5 99000 what=records text=waiting\n",
                              "disk 3 5 50000 what=ring_id text=done duration=9000\n",
                              "path 1 5 50000 peer=3 network=0 in=lossy\n"}) {
        EXPECT_EQ(why_three_left(kSilence, event), "silent 3") << event;
    }
    // It was reset while it was cut off, as a watchdog does.
    EXPECT_EQ(why_three_left(kSilence, std::string(kCutReport) + "started 3 6 199000 what=reset\n"),
              "network_cut 3>1");
}

TEST(Departure, IsCleanIfAnotherMemberGotTheLeaveMessage) {
    const std::string overtaken = "what=silent heard=10 echoed=100 fresh=1500";
    EXPECT_EQ(why_three_left(overtaken, "lost 2 5 99999 peer=3 what=left\n"), "clean_stop 3");
    // Node 3 has just come back from a pause, and has reported the loss of this node for that.
    EXPECT_EQ(why_three_left(overtaken, "lost 3 5 99100 peer=1\nlost 2 5 99999 peer=3 what=left\n"),
              "clean_stop 3");
    // Node 4 is not in the new ring, so it saw another departure.
    EXPECT_EQ(why_three_left(kSilence, "lost 4 5 100500 peer=3 what=left\n"), "silent 3");
    // That member saw two departures in quick succession, and the stop was the other one.
    EXPECT_EQ(why_three_left(kSilence,
                             "lost 2 5 100000 peer=3 what=silent\n"
                             "lost 2 6 100900 peer=3 what=left\n"),
              "silent 3");
    EXPECT_EQ(why_three_left(kSilence,
                             "lost 2 5 97000 peer=3 what=left\n"
                             "lost 2 6 100000 peer=3 what=silent\n"),
              "silent 3");
}

// A paused node records the loss of the others only as it returns.
TEST(Departure, IsNotExplainedByTheReportAboutThePreviousOne) {
    const Records records = records_with(
        "membership 1 4 95000 duration=4000 members=1,2 left=3\n"
        "membership 1 5 97000 members=1,2,3 joined=3\n"
        "lost 3 1 97000 peer=1 what=silent\n"
        "started 3 2 199000 what=crash\n" +
        std::string(kThreeLeaves) + kThreeReturns);
    EXPECT_EQ(summary(explain_changes(records, 2).front().findings), "crash 3");
}

TEST(Departure, OfANodeThatIsStillHeard) {
    const std::string fine = "what=silent heard=100 echoed=200 fresh=1500";
    EXPECT_EQ(why_three_left("what=silent heard=100 echoed=3400 fresh=1500"), "one_way 1>3");
    EXPECT_EQ(why_three_left(kSilence, "lost 3 5 100000 peer=1 heard=100 echoed=3400 fresh=1500\n"),
              "one_way 3>1");
    EXPECT_EQ(why_three_left(fine), "unresponsive 3");
    EXPECT_EQ(why_three_left(fine, "disk 3 5 50000 what=ring_id text=waiting duration=1000\n"),
              "unresponsive 3");
    EXPECT_EQ(why_three_left(fine, "path 1 5 50000 peer=3 network=0 in=small_mtu\n"), "mtu 3>1");
    EXPECT_EQ(why_three_left("what=withdrawn"), "loss 3");
    EXPECT_EQ(why_three_left("what=no_consensus heard=50 duration=3600 fresh=1500"),
              "not_receiving 3");
    EXPECT_EQ(why_three_left("what=left"), "clean_stop 3");
    EXPECT_EQ(why_three_left("what=left", "stale_config 1 9 100000 peer=3\n"), "stale_config 3");
}

TEST(Departure, OfAllOthersPointsToThisNode) {
    const std::string alone = "membership 1 11 100000 duration=4000 members=1 left=2,3\n";
    EXPECT_EQ(summary(explain_changes(records_with(alone), 1).front().findings), "isolated 1>23");
    const Records paused = records_with("paused 1 9 99000 what=long duration=9000\n" + alone);
    EXPECT_EQ(summary(explain_changes(paused, 1).front().findings), "pause 1");
}

TEST(Changes, StartsArrivalsAndRenewals) {
    const auto changes = explain_changes(
        records_with(std::string(kThreeLeaves) + kThreeReturns +
                     "quorum 1 21 200001 what=yes text=1.4\n"
                     "membership 1 22 300000 what=requested text=1.5 members=1,2,3\n"
                     "membership 1 23 400000 duration=4000 text=1.6 members=1,2,3\n"
                     "paused 2 5 399000 what=long duration=4000\n"
                     "membership 1 24 500000 text=1.7 members=1,2,3 failed=4\n"
                     "quorum 1 25 600000 what=no\n"),
        100);
    std::vector<std::string> causes(changes.size());
    std::ranges::transform(changes, causes.begin(),
                           [](const Change& change) { return summary(change.findings); });
    EXPECT_EQ(causes, (std::vector<std::string>{"started 1", "started 1", "silent 3",
                                                "reconnected 3", "requested ", "pause 2",
                                                "not_receiving 4", "votes_changed "}));
    EXPECT_EQ(changes[2].quorate, std::nullopt);
    EXPECT_EQ(changes[3].quorate, true);
}

TEST(Changes, AStartExplainsOnlyTheFirstArrivalAfterIt) {
    const Records records = records_with(
        "started 3 1 1900 what=crash\n"
        "membership 1 4 3500 duration=4000 members=1,2 left=3\n"
        "membership 1 5 4000 members=1,2,3 joined=3\n");
    const auto changes = explain_changes(records, 2);
    EXPECT_EQ(summary(changes[0].findings), "silent 3");
    EXPECT_EQ(summary(changes[1].findings), "reconnected 3");
}

// Why node 4 arrives for the first time at 400000.
std::string why_four_joined(const std::string& more) {
    const Records records =
        records_with(more + "membership 1 30 400000 duration=4000 members=1,2,3,4 joined=4\n");
    return summary(explain_changes(records, 1).front().findings);
}

TEST(Changes, OnlyARecentStartExplainsAnArrival) {
    EXPECT_EQ(why_four_joined("started 4 1 390000\n"), "started 4");
    EXPECT_EQ(why_four_joined("started 4 1 400500\n"), "started 4");  // its clock is ahead
    EXPECT_EQ(why_four_joined("started 4 1 220000\n"), "reconnected 4");
    EXPECT_EQ(why_four_joined(""), "reconnected 4");
    EXPECT_EQ(why_four_joined("started 1 20 220000\nmembership 1 21 220000 members=1\n"),
              "reconnected 4");
    EXPECT_EQ(why_four_joined("started 1 20 398000\nmembership 1 21 398000 members=1\n"),
              "started 1");
}

TEST(Changes, AQuarantinedNodeNamesItsQuarantine) {
    const auto why = [](const std::string& lines) {
        return summary(explain_changes(records_with(lines), 1).front().findings);
    };
    const std::string held = "withdrawn 1 8 90000 peer=1 what=held\n";
    const std::string alone = "membership 1 11 100000 duration=4000 members=1 left=2,3\n";
    const std::string retry = "membership 1 12 110000 duration=4000 members=1 failed=2\n";
    EXPECT_EQ(why(held + alone), "flapping 1");
    EXPECT_EQ(why(held + alone + retry), "flapping 1");
    EXPECT_EQ(why(held + "withdrawn 1 9 99000 peer=1 what=none\n" + alone), "flapping 1");
    EXPECT_EQ(why(held + "withdrawn 1 9 91000 peer=1 what=none\n" + alone), "isolated 1>23");
}

TEST(Problems, OfAQuarantinedNodeAreItsQuarantineWhileThatLasts) {
    Journal journal(kOne);
    Recorder recorder(journal);
    const auto problems_after = [&](totem::link::Withdrawal reason) {
        recorder.on_trace(
            {totem::TraceKind::kWithdrawn, kOne, {}, static_cast<std::uint64_t>(reason)});
        const Situation situation{{kOne}, {kTwo, kThree}, {kOne, recorder.present({})}};
        return summary(explain_problems(records_with(""), situation));
    };
    EXPECT_EQ(problems_after(totem::link::Withdrawal::kQuarantined), "flapping 1");
    EXPECT_EQ(problems_after(totem::link::Withdrawal::kNone), "silent 23");
}

std::string problems(const Nodes& missing, const std::string& present,
                     const std::string& past = "") {
    Situation situation{{kOne, kTwo, kThree},
                        missing,
                        {kOne, decode("withdrawn 1 0 900000 peer=1 what=none\n" + present)}};
    std::erase_if(situation.members, [&](NodeId node) { return contains(missing, node); });
    return summary(explain_problems(records_with(past), situation));
}

TEST(Problems, OfMissingNodes) {
    EXPECT_EQ(problems({kThree}, ""), "silent 3");
    EXPECT_EQ(problems({kThree}, "key 1 0 1 peer=3 what=other_key\n"), "wrong_key 3>1");
    EXPECT_EQ(problems({kThree}, "stale_config 1 0 1 peer=3 via=1\n"), "stale_config 3");
    EXPECT_EQ(problems({kTwo, kThree}, "stale_config 1 0 1 peer=1 via=2\n"), "stale_config 1");
    EXPECT_EQ(problems({kTwo, kThree}, "disk 1 0 1 what=ring_id\n"), "slow_disk 1; silent 23");
    EXPECT_EQ(problems({kThree}, "peer 1 0 1 peer=3 what=none heard=9 echoed=9000 fresh=1500\n"),
              "one_way 1>3");
    EXPECT_EQ(
        problems({kThree}, "", std::string("lost 1 10 100000 peer=3 what=left\n") + kThreeLeaves),
        "clean_stop 3");
    EXPECT_EQ(problems({kTwo, kThree},
                       "interface 1 0 1 network=0 what=down\ninterface 1 0 1 network=1 what=up\n"),
              "interface_down 1; silent 23");
}

TEST(Problems, AStopIsOverWhenTheNodeIsHeardAgain) {
    const std::string stop = std::string("lost 1 10 100000 peer=3 what=left\n") + kThreeLeaves;
    const std::string heard = " peer=3 what=none heard=500 echoed=500 fresh=1500\n";
    EXPECT_EQ(problems({kThree}, "peer 1 0 100400" + heard, stop), "clean_stop 3");
    EXPECT_EQ(problems({kThree}, "peer 1 0 900000" + heard, stop), "unresponsive 3");
    EXPECT_EQ(problems({kThree}, "disk 1 0 1 what=ring_id\npeer 1 0 900000" + heard, stop),
              "slow_disk 1; unresponsive 3");
}

TEST(Problems, HeavyLossIsListedOnceAndIsNoOneWayFault) {
    const std::string starved = "in=lossy heard=9 echoed=9000 fresh=1500";
    const std::string peer = "peer 1 0 1 peer=3 what=none " + starved;
    const std::string path = "\npath 1 0 1 peer=3 in=lossy\n";
    EXPECT_EQ(problems({kThree}, peer + path), "loss 3>1");
    EXPECT_EQ(problems({}, peer + " via=2" + path), "loss 1>3");
    EXPECT_EQ(why_three_left(starved), "loss 3");
}

TEST(Departure, ACutNamesAllThatLostTheNode) {
    EXPECT_EQ(why_three_left(kSilence, std::string(kCutReport) + "lost 2 5 100000 peer=3\n"),
              "network_cut 3>12");
}

TEST(Problems, ThatChangeNoMembership) {
    EXPECT_EQ(problems({}, "path 1 0 1 peer=3 what=up in=none out=none loss_in=5 loss_out=0\n"),
              "");
    EXPECT_EQ(problems({}, "path 1 0 1 peer=2 loss_in=9\npath 1 0 1 peer=3 loss_out=9\n"),
              "loss 23>1");
    EXPECT_EQ(problems({}, "path 1 0 1 peer=3 in=none out=dead\n"), "one_way 1>3");
    EXPECT_EQ(problems({}, "duplicate_id 1 0 1 peer=3\n"), "duplicate_id 3");
    EXPECT_EQ(problems({}, "", "paused 2 1 299000\npaused 3 1 301000\n"), "pause 3");
    const std::string relays =
        "relay 2 5 5000 peer=3 via=1 what=cut\nrelay 3 5 5000 peer=2 via=1 what=cut\n";
    EXPECT_EQ(problems({}, "", relays), "network_cut 2>3");
    EXPECT_EQ(problems({}, "", relays + "relay 3 6 6000 peer=2 via=1 what=one_way\n"),
              "one_way 3>2");
    EXPECT_EQ(problems({}, "", relays + "relay 3 6 6000 peer=2\nstarted 2 6 6000\n"), "");
}

struct ExchangeTest : testing::Test {
    void form(const Nodes& joined) {
        totem::Configuration change;
        change.members = {kOne, kTwo};
        change.joined = joined;
        sender.on_configuration(change, out);
        sender.on_sync_complete(out);
        sender.on_wake(out);
    }
    void deliver() {
        while (!out.sent.empty()) {
            const totem::FrameRef message = pool.copy(out.sent.back().bytes);
            out.sent.pop_back();
            receiver.on_message(kOne, 0, message, out);
            sender.on_message(kOne, 0, message, out);
        }
    }
    [[nodiscard]] std::vector<Event> received() const {
        return decode_records(theirs.text()).value().events;
    }

    totem::FramePool pool;
    doors_test::FakeOutbox out{pool};
    Journal ours{kOne};
    Journal theirs{kTwo};
    Exchange sender{ours};
    Exchange receiver{theirs};
};

TEST_F(ExchangeTest, ANodeThatJoinsGetsTheLatestEventsOnItsOwnClock) {
    ours.set_clock(Instant{}, 5000);
    theirs.set_clock(Instant{}, 65000);
    ours.record(Lost{{.peer = kTwo}});
    ours.record(Lost{{.peer = kThree}});
    for (int i = 0; i < 100; ++i) {
        ours.record(Paused{});
        ours.record(Path{});
    }
    form({kTwo});
    deliver();
    ASSERT_EQ(received().size(), Exchange::kRepeatedOnJoin + 1);
    EXPECT_EQ(received().front().peer(), kTwo);
    EXPECT_EQ(received().back().stamp().time, 65000);
    sender.on_wake(out);
    EXPECT_TRUE(out.sent.empty());
}

TEST_F(ExchangeTest, SendsOneMessageAtATimeAndAgainAfterItsRingEnded) {
    form({kTwo});
    for (int i = 0; i < 200; ++i) {
        ours.record(Paused{});
    }
    sender.on_wake(out);
    sender.on_wake(out);
    ASSERT_EQ(out.sent.size(), 1U);
    out.sent.clear();
    form({});
    deliver();
    EXPECT_EQ(received().size(), 200U);
}

TEST_F(ExchangeTest, IgnoresShortMessagesAndEventsInAnotherNodesName) {
    for (const std::string& body :
         {std::string(20, '\xff'), std::string(24, '\xff') + "paused 2 1 1\nmembership 1 1 1\n"}) {
        receiver.on_message(kOne, 0, pool.copy(totem::group::as_byte_span(body)), out);
    }
    EXPECT_TRUE(received().empty());
}

}  // namespace
}  // namespace health
