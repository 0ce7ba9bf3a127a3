// The events that the recorder makes of what the ring reports.
#include "health/recorder.h"

#include <gtest/gtest.h>

namespace health {
namespace {

using namespace std::chrono_literals;

struct RecorderTest : testing::Test {
    static constexpr NodeId kOne{1};
    static constexpr NodeId kTwo{2};
    static constexpr NodeId kThree{3};

    RecorderTest() {
        pass(0s);
        recorder.on_start(Started{});
    }
    void pass(Duration time) {
        now += time;
        journal.set_clock(now, to_millis(now.time_since_epoch()));
    }
    // The events since the last call, without their ids.
    std::string news() {
        std::vector<Event> events = decode_records(journal.text()).value().events;
        std::string text;
        for (; seen < events.size(); ++seen) {
            events[seen].stamp().id = 0;
            text += encode(events[seen]);
        }
        return text;
    }
    void form(const Nodes& joined, const Nodes& left, const Observation& observation = {}) {
        totem::group::Notice notice;
        notice.kind = totem::group::Notice::Kind::kMembershipFormed;
        notice.ring = {kOne, 0x2a};
        notice.nodes = joined;
        notice.others = left;
        recorder.on_notice(notice, observation);
    }

    Instant now{};
    Journal journal{kOne};
    Recorder recorder{journal};
    std::size_t seen = 1;
};

TEST_F(RecorderTest, NotesWhoWasLastHeardWhere) {
    form({kOne, kTwo, kThree}, {});
    news();
    pass(10s);
    Observation observation{.paths = std::vector<totem::link::PathStatus>(2)};
    observation.paths[0].peer = observation.paths[1].peer = kThree;
    observation.paths[0].heard_at = now - 9s;
    observation.paths[1].heard_at = now - 3s;
    observation.paths[1].link = totem::LinkId{1};
    totem::link::ContactStatus& contact = observation.contacts.peers.emplace_back();
    contact.peer = kThree;
    contact.capable = true;
    contact.echoed_at = now - 4s;
    recorder.on_trace({.kind = totem::TraceKind::kLeft, .peer = kTwo, .ring = {}});
    form({}, {kTwo, kThree}, observation);
    EXPECT_EQ(
        news(),
        "lost 1 0 10000 peer=2 what=left duration=0 fresh=1500\n"
        "lost 1 0 10000 peer=3 what=silent network=1 duration=0 heard=3000 echoed=4000 fresh=1500\n"
        "membership 1 0 10000 what=other text=1.2a duration=3750 members=1 left=2,3\n");
}

TEST_F(RecorderTest, TakesAnAnnouncedShutdownForACleanStopWithoutTheLeaveMessage) {
    form({kOne, kTwo, kThree}, {});
    news();
    totem::group::Notice shutdown;
    shutdown.kind = totem::group::Notice::Kind::kNodeShutDown;
    shutdown.node = kTwo;
    recorder.on_notice(shutdown, {});
    form({}, {kTwo});
    EXPECT_EQ(news(),
              "lost 1 0 0 peer=2 what=left duration=0 fresh=1500\n"
              "membership 1 0 0 what=other text=1.2a duration=3750 members=1,3 left=2\n");
}

TEST_F(RecorderTest, TakesALateTickForAPause) {
    for (const Duration gap : {500ms, 1500ms, 1500ms, 4500ms}) {
        pass(gap);
        recorder.on_tick({});
    }
    EXPECT_EQ(
        news(),
        "paused 1 0 2000 what=short duration=1000\npaused 1 0 8000 what=long duration=4000\n");
}

TEST_F(RecorderTest, RecordsOnlySlowWritesAndALastingConditionOnce) {
    recorder.on_write(StateFile::kRingId, now);
    recorder.on_write(StateFile::kRingId, std::nullopt);
    for (int second = 0; second < 3; ++second) {
        recorder.on_write(StateFile::kRingId, Instant{});
        recorder.on_condition(StaleConfig{.peer = kTwo});
        pass(1s);
    }
    recorder.on_write(StateFile::kRingId, std::nullopt);
    EXPECT_EQ(news(),
              "stale_config 1 0 0 peer=2\n"
              "disk 1 0 1000 what=ring_id text=waiting duration=1000\n"
              "disk 1 0 3000 what=ring_id text=done duration=3000\n");
    EXPECT_TRUE(recorder.present({}).back().is<StaleConfig>());
    pass(5s);
    EXPECT_EQ(recorder.present({}).size(), 1U);
}

TEST_F(RecorderTest, TwoMachinesWithOneIdOutlastTheirJoins) {
    recorder.on_condition(DuplicateId{.peer = kTwo});
    recorder.on_condition(DuplicateId{.peer = kThree, .address = "10.0.0.4"});
    form({kOne, kTwo, kThree}, {});
    EXPECT_EQ(std::ranges::count_if(recorder.present({}), &Event::is<DuplicateId>), 1);
    EXPECT_EQ(recorder.present({}).back().peer(), kTwo);
}

}  // namespace
}  // namespace health
