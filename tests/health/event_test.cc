// The lines of events. Released versions store and send them, so they must not change.
#include <set>

#include <gtest/gtest.h>

#include "health/finding.h"
#include "health/journal.h"

namespace health::event_test {
namespace {

constexpr NodeId kPeer{2};
constexpr NodeId kThird{3};

std::vector<std::pair<Event, std::string>> pinned_lines() {
    const Contact contact{kPeer, kThird, Fault::kLossy, 0, 4, 5, 6};
    return {
        {Started{RunEnd::kReset, "b-1", 4}, "started 1 7 9 what=reset text=b-1 duration=4"},
        {Stopped{kPeer, StopReason::kKilled}, "stopped 1 7 9 peer=2 what=killed"},
        {Membership{Trigger::kOther, "1.2a", 4, {NodeId{1}, kPeer}, {kPeer}, {kThird}, {NodeId{5}}},
         "membership 1 7 9 what=other text=1.2a duration=4 members=1,2 joined=2 left=3 failed=5"},
        {Quorum{Quorate::kYes, "1.2a"}, "quorum 1 7 9 what=yes text=1.2a"},
        {Lost{contact, LossReason::kLeft, 8},
         "lost 1 7 9 peer=2 via=3 what=left in=lossy network=0 duration=8 heard=4 echoed=5 "
         "fresh=6"},
        {Paused{Pause::kLong, 4}, "paused 1 7 9 what=long duration=4"},
        {Disk{StateFile::kRingId, Progress::kDone, 4},
         "disk 1 7 9 what=ring_id text=done duration=4"},
        {Interface{InterfaceState::kDown, "fd00::1", 0},
         "interface 1 7 9 what=down text=fd00::1 network=0"},
        {Path{kPeer, PathState::kDegraded, Fault::kSmallMtu, Fault::kNone, 0, 4, 5, 1400, 1300, 6},
         "path 1 7 9 peer=2 what=degraded in=small_mtu out=none network=0 loss_in=4 loss_out=5 "
         "mtu_in=1400 mtu_out=1300 latency_us=6"},
        {Relay{kPeer, kThird, RelayReason::kOneWay}, "relay 1 7 9 peer=2 via=3 what=one_way"},
        {Withdrawn{kPeer, Withdrawal::kQuarantined}, "withdrawn 1 7 9 peer=2 what=held"},
        {ContactLost{4}, "contact_lost 1 7 9 count=4"},
        {Key{kPeer, KeyFault::kNotSealed, Encryption::kOff},
         "key 1 7 9 peer=2 what=not_sealed text=no_key"},
        {DuplicateId{kPeer, TwinSign::kListedElsewhere, "10.0.0.2"},
         "duplicate_id 1 7 9 peer=2 what=listed_elsewhere text=10.0.0.2"},
        {StaleConfig{kPeer, kThird, Mismatch::kTwoClusters, ConfigHint::kReplace, 4, 5},
         "stale_config 1 7 9 peer=2 via=3 what=two_clusters text=replace version=4 newer=5"},
        {Firewall{}, "firewall 1 7 9"},
        {Killed{kPeer, kThird}, "killed 1 7 9 peer=2 via=3"},
        {Margin{kPeer, Gauge::kRoundTrip, 4, 5, 6, 8},
         "margin 1 7 9 peer=2 what=round_trip duration=4 heard=5 fresh=6 count=8"},
        {Offload{}, "offload 1 7 9"},
        {Invariant{}, "invariant 1 7 9"},
        {Peer{contact, Withdrawal::kQuarantined},
         "peer 1 7 9 peer=2 via=3 what=held in=lossy network=0 heard=4 echoed=5 fresh=6"},
    };
}

TEST(Event, EachKindKeepsItsLine) {
    std::set<Kind> kinds;
    for (auto& [event, line] : pinned_lines()) {
        event.stamp() = {NodeId{1}, 7, 9};
        EXPECT_EQ(encode(event), line + '\n');
        EXPECT_EQ(encode(decode(line + '\n')), line + '\n');
        kinds.insert(event.kind());
    }
    EXPECT_EQ(kinds.size(), EventKinds::kCount);
}

TEST(Event, AWordOfANewerReleaseIsKeptAndTakenForNoKnownOne) {
    const std::string line = "duplicate_id 2 7 9 peer=3 what=later\n";
    const Event event = decode(line).at(0);
    EXPECT_FALSE(event.as<DuplicateId>()->sign == TwinSign::kFrames);
    EXPECT_FALSE(event.as<DuplicateId>()->sign == TwinSign::kListedElsewhere);
    EXPECT_EQ(shown_by(event).value().cause, Cause::kDuplicateId);
    Journal journal(NodeId{1});
    journal.add(event);
    EXPECT_EQ(journal.text(), "quorate-records 1 1\n" + line);
}

}  // namespace
}  // namespace health::event_test
