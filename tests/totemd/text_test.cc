// The lines that administrators and their scripts search the log for, letter by letter.
#include <gtest/gtest.h>

#include "totem/core/codec.h"
#include "totemd/report/forming_report.h"
#include "totemd/report/notice_text.h"

namespace {

using totem::NodeId;
using totem::daemon::LogLine;
using totem::daemon::to_lines;
using totem::group::Notice;
using totem::process::format_line;
using totem::process::Severity;

std::vector<NodeId> nodes(std::initializer_list<std::uint32_t> ids) {
    std::vector<NodeId> result;
    for (const std::uint32_t id : ids) {
        result.push_back(NodeId{id});
    }
    return result;
}

std::vector<std::string> lines_of(const Notice& notice) {
    std::vector<std::string> lines;
    for (const LogLine& line : to_lines(notice)) {
        lines.push_back(format_line({}, line.severity, line.subsystem, line.text));
    }
    return lines;
}

using Lines = std::vector<std::string>;

TEST(LogLine, is_padded_as_corosync_pads_it) {
    EXPECT_EQ(format_line("Nov 22 08:11:47.003", Severity::kNotice, "TOTEM", "x"),
              "Nov 22 08:11:47.003 notice  [TOTEM ] x");
    EXPECT_EQ(format_line({}, Severity::kWarning, "QB", "x"), "warning [QB    ] x");
    EXPECT_EQ(format_line({}, Severity::kError, "QUORUM", "x"), "error   [QUORUM] x");
    // The reason for which a client kills a node is the client's to choose.
    EXPECT_EQ(format_line({}, Severity::kNotice, "CFG", "\x1B[1mbye\nDec 24 \xC3\xB6"),
              "notice  [CFG   ] ?[1mbye?Dec 24 \xC3\xB6");
}

TEST(NoticeText, membership) {
    Notice notice;
    notice.kind = Notice::Kind::kMembershipFormed;
    notice.ring = {NodeId{1}, 0x5b};
    notice.nodes = nodes({3});
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [TOTEM ] A new membership (1.5b) was formed. Members joined: 3"});
    notice.nodes.clear();
    notice.others = nodes({2, 4});
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [TOTEM ] A new membership (1.5b) was formed. Members left: 2 4"});
}

TEST(NoticeText, synchronisation) {
    Notice notice;
    notice.kind = Notice::Kind::kSyncStarted;
    notice.nodes = nodes({1, 3});
    notice.more = nodes({2});
    EXPECT_EQ(lines_of(notice),
              (Lines{"notice  [QUORUM] Sync members[2]: 1 3", "notice  [QUORUM] Sync left[1]: 2"}));
    notice.kind = Notice::Kind::kSyncCompleted;
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [MAIN  ] Completed service synchronization, ready to "
                    "provide service."});
}

TEST(NoticeText, quorum) {
    Notice notice;
    notice.kind = Notice::Kind::kQuorumGained;
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [QUORUM] This node is within the primary component and "
                    "will provide service."});
    notice.kind = Notice::Kind::kQuorumLost;
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [QUORUM] This node is within the non-primary component and will NOT "
                    "provide any services."});
    notice.kind = Notice::Kind::kQuorumMembers;
    notice.nodes = nodes({1, 2, 3});
    EXPECT_EQ(lines_of(notice), Lines{"notice  [QUORUM] Members[3]: 1 2 3"});
    notice.kind = Notice::Kind::kExpectedFollowed;
    notice.text = "last_man_standing";
    notice.a = 3;
    notice.b = 5;
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [VOTEQ ] last_man_standing: 3 votes are expected from now on, not 5"});
}

TEST(NoticeText, more_votes_than_configured) {
    Notice notice;
    notice.kind = Notice::Kind::kMoreExpected;
    notice.a = 5;
    notice.b = 3;
    notice.nodes = nodes({3});
    EXPECT_EQ(lines_of(notice),
              Lines{"warning [VOTEQ ] 5 votes are expected, not 3 as in corosync.conf (reported by "
                    "nodes 3). To return to the configured votes: corosync-cfgtool -R"});
}

// samples/log-2node-node1.txt: why a node that has just been started is not quorate.
TEST(NoticeText, wait_for_all) {
    Notice notice;
    notice.kind = Notice::Kind::kWaitingForAll;
    notice.a = 1;
    notice.b = 2;
    EXPECT_EQ(lines_of(notice), Lines{"notice  [VOTEQ ] Waiting for all cluster members. Current "
                                      "votes: 1 expected_votes: 2"});
    notice.kind = Notice::Kind::kWaitForAllCancelled;
    notice.node = NodeId{2};
    EXPECT_EQ(lines_of(notice),
              Lines{"info    [VOTEQ ] wait_for_all_status reset by user on node 2."});
}

TEST(NoticeText, ends_of_nodes) {
    Notice notice;
    notice.kind = Notice::Kind::kKilledByNode;
    notice.node = NodeId{1};
    notice.text = "Killed by corosync-cfgtool";
    EXPECT_EQ(lines_of(notice),
              Lines{"notice  [CFG   ] Killed by node 1 : Killed by corosync-cfgtool"});
    notice.kind = Notice::Kind::kNodeShutDown;
    EXPECT_EQ(lines_of(notice), Lines{"notice  [CFG   ] Node 1 was shut down by sysadmin"});
}

// Each malformed message would be a line: whoever sends them could fill the disk.
TEST(NoticeLimit, malformed_messages_and_requests) {
    using std::chrono::seconds;
    totem::daemon::NoticeLimit limit;
    totem::ipc::LineLimit::Time now{seconds(3600)};
    Notice notice;
    notice.kind = Notice::Kind::kMalformedMessage;
    notice.node = NodeId{2};
    notice.text = "too short";
    EXPECT_EQ(limit.lines(now, notice).size(), 1U);
    EXPECT_EQ(limit.lines(now, notice).size(), 0U);
    notice.kind = Notice::Kind::kMalformedRequest;
    EXPECT_EQ(limit.lines(now, notice).size(), 1U);
    EXPECT_EQ(limit.lines(now, notice).size(), 0U);
    notice.kind = Notice::Kind::kQuorumLost;
    EXPECT_EQ(limit.lines(now, notice).size(), 1U);
    EXPECT_EQ(limit.lines(now, notice).size(), 1U);
    notice.kind = Notice::Kind::kMalformedMessage;
    now += seconds(60);
    const auto lines = limit.lines(now, notice);
    ASSERT_EQ(lines.size(), 1U);
    EXPECT_EQ(lines[0].text,
              "Malformed message of node 2 dropped (service 0, function 0): too short "
              "(1 more of the kind were not logged)");
}

// It comes back at once, and is excluded again, for as long as the network is as it is.
TEST(NoticeLimit, nodes_that_cannot_receive) {
    totem::daemon::NoticeLimit limit;
    const totem::ipc::LineLimit::Time now{std::chrono::seconds(3600)};
    const totem::RingConfig config{.self = NodeId{2}};
    totem::Trace trace{.kind = totem::TraceKind::kFailed, .peer = NodeId{2}, .ring = {}};
    trace.a = static_cast<std::uint64_t>(totem::FailCause::kCannotReceive);
    const auto line = limit.line(now, trace, config);
    ASSERT_TRUE(line);
    EXPECT_EQ(line->severity, Severity::kError);
    EXPECT_TRUE(line->text.starts_with("FAILED TO RECEIVE"));
    EXPECT_FALSE(limit.line(now, trace, config));
    trace.peer = NodeId{3};
    EXPECT_TRUE(limit.line(now, trace, config)
                    ->text.starts_with("Going on without node 3, which does not receive"));
}

// A node with a damaged ring id file joins twenty times a second.
TEST(NoticeLimit, ring_numbers_that_cannot_be) {
    totem::daemon::NoticeLimit limit;
    const totem::ipc::LineLimit::Time now{std::chrono::seconds(3600)};
    const totem::Trace trace{.kind = totem::TraceKind::kNumberRefused,
                             .peer = NodeId{2},
                             .ring = {},
                             .a = std::uint64_t{1} << 50U};
    const auto line = limit.line(now, trace, {});
    ASSERT_TRUE(line);
    EXPECT_EQ(line->text,
              "Frames of node 2 name ring number 4000000000000, which is above the limit: "
              "dropped. Is its ring id file damaged?");
    EXPECT_FALSE(limit.line(now, trace, {}));
    EXPECT_FALSE(limit.line(now, {.kind = totem::TraceKind::kTokenSent, .ring = {}}, {}));
}

// The wait is short, and any ring may have one, so it is no warning.
TEST(NoticeLimit, waits_for_the_disk) {
    totem::daemon::NoticeLimit limit;
    const totem::ipc::LineLimit::Time now{std::chrono::seconds(3600)};
    const totem::Trace trace{.kind = totem::TraceKind::kPersistWaited, .ring = {}, .a = 0x5b};
    const auto line = limit.line(now, trace, {});
    ASSERT_TRUE(line);
    EXPECT_EQ(line->text, "waiting for stable storage before ring 5b can form");
    EXPECT_EQ(line->severity, totem::process::Severity::kDebug);
}

TEST(NoticeText, contact) {
    using totem::TraceKind;
    totem::RingConfig config;
    config.self = NodeId{1};
    totem::daemon::NoticeLimit limit;
    const auto text = [&](TraceKind kind, std::uint32_t peer, std::uint64_t a,
                          std::uint64_t b = 0) {
        const totem::Trace trace{.kind = kind, .peer = NodeId{peer}, .ring = {}, .a = a, .b = b};
        return limit.line({}, trace, config).value_or(LogLine{}).text;
    };
    const auto silent = static_cast<std::uint64_t>(totem::FailCause::kSilent);
    for (int i = 0; i < 2; ++i) {  // monitoring counts this line
        EXPECT_EQ(text(TraceKind::kFailed, 3, silent),
                  "A processor failed, forming new configuration: no member has contact with node "
                  "3. See 'totemctl explain'");
    }
    EXPECT_EQ(text(TraceKind::kRelayed, 3, 2),
              "No direct contact with node 3: relaying frames through node 2");
    EXPECT_EQ(text(TraceKind::kRelayed, 3, 0), "Frames to node 3 are no longer relayed");
    EXPECT_EQ(text(TraceKind::kRelayed, 3, 2), "");
    EXPECT_TRUE(text(TraceKind::kWithdrawn, 3, 3).starts_with("Node 3 is in quarantine"));
    EXPECT_TRUE(text(TraceKind::kFlapping, 3, 1).starts_with("Contact with node 3 keeps"));
    EXPECT_EQ(text(TraceKind::kWithdrawn, 3, 0), "Node 3 may join the ring again");
    EXPECT_TRUE(text(TraceKind::kContactLost, 0, 1).starts_with("Lost contact with a quorum"));
}

// A member that sends rubbish is named with what was wrong, once a minute (properties.md C9).
TEST(NoticeLimit, malformed_frames) {
    using totem::DecodeError;
    using totem::FrameRefusal;
    using totem::FrameType;
    ASSERT_NE(totem::daemon::traces_for_log() & totem::trace_bit(totem::TraceKind::kFrameRejected),
              0U);
    totem::daemon::NoticeLimit limit;
    const totem::ipc::LineLimit::Time now{std::chrono::seconds(3600)};
    const auto line = [&](std::uint32_t node, auto type, auto reason) {
        const totem::Trace trace{.kind = totem::TraceKind::kFrameRejected,
                                 .peer = NodeId{node},
                                 .ring = {},
                                 .a = static_cast<std::uint64_t>(type),
                                 .b = static_cast<std::uint64_t>(reason)};
        const auto said = limit.line(now, trace, {});
        return said ? format_line({}, said->severity, said->subsystem, said->text) : "";
    };
    EXPECT_EQ(line(2, FrameType::kJoin, DecodeError::kTooMany),
              "warning [TOTEM ] Malformed frame of node 2 dropped (join): a count above the limit");
    EXPECT_EQ(line(2, FrameType::kData, FrameRefusal::kImpersonates), "");
    EXPECT_EQ(line(3, 255, DecodeError::kWrongMagic),
              "warning [TOTEM ] Malformed frame of node 3 dropped (unknown type): not a corosync 3 "
              "frame, or one that is sealed (secauth) (1 more of the kind were not logged)");
    EXPECT_EQ(line(0, FrameType::kOrfToken, FrameRefusal::kImplausible),
              "warning [TOTEM ] Malformed frame of an unknown node dropped (token): token fields "
              "are inconsistent with the ring");
    // Correct members send late frames, and ring numbers that cannot be have a line of their own.
    EXPECT_EQ(line(4, FrameType::kCommitToken, FrameRefusal::kLate), "");
    EXPECT_EQ(line(4, FrameType::kJoin, FrameRefusal::kImplausible), "");
    EXPECT_NE(line(4, FrameType::kData, FrameRefusal::kBeyondWindow), "") << "nobody was counted";
}

// What a node that hears nobody, or is down, costs the others is named once a minute.
TEST(NoticeText, who_does_not_agree) {
    totem::daemon::NoticeLimit limit;
    totem::RingConfig config;
    config.consensus = std::chrono::milliseconds(1200);
    totem::Trace trace;
    trace.kind = totem::TraceKind::kFailed;
    trace.peer = NodeId{3};
    const totem::ipc::LineLimit::Time start{std::chrono::hours(1)};
    const auto line = limit.line(start, trace, config);
    ASSERT_TRUE(line);
    EXPECT_EQ(line->severity, Severity::kNotice);
    EXPECT_EQ(line->text,
              "Going on without node 3: for 1200ms it has not agreed on a membership. It is down, "
              "or does not receive from all other nodes");
    EXPECT_FALSE(limit.line(start + std::chrono::seconds(2), trace, config));
    EXPECT_TRUE(limit.line(start + std::chrono::seconds(61), trace, config));
    trace.a = static_cast<std::uint64_t>(totem::FailCause::kLeaves);
    EXPECT_EQ(limit.line(start, trace, config)->severity, Severity::kDebug);
}

class FormingReportTest : public ::testing::Test {
  protected:
    // The line after one more gather that led to no ring.
    std::string gather(std::chrono::seconds at,
                       totem::GatherReason reason = totem::GatherReason::kConsensusTimeout) {
        ++stats_.continuous_gather;
        return report_.on_gather(totem::Instant(at), reason, stats_);
    }
    static bool has(const std::string& line, std::string_view words) {
        return line.find(words) != std::string::npos;
    }
    totem::NodeStats stats_;
    totem::daemon::FormingReport report_;
};

TEST_F(FormingReportTest, tells_from_the_fourth_gather_on_once_a_minute) {
    for (int i = 0; i < 3; ++i) {
        EXPECT_EQ(gather(std::chrono::seconds(i)), "");
    }
    const std::string line = gather(std::chrono::seconds(3));
    EXPECT_TRUE(has(line, "Totem is unable to form a cluster")) << line;
    EXPECT_TRUE(has(line, "do not agree")) << line;
    EXPECT_EQ(gather(std::chrono::seconds(62)), "");
    EXPECT_NE(gather(std::chrono::seconds(63)), "");
}

// The first join of each begins another gather.
TEST_F(FormingReportTest, is_silent_when_many_start_together) {
    for (int i = 0; i < 64; ++i) {
        EXPECT_EQ(gather(std::chrono::seconds(0), totem::GatherReason::kJoinChangedLists), "");
    }
}

TEST_F(FormingReportTest, names_the_token_that_is_lost) {
    EXPECT_EQ(gather(std::chrono::seconds(0), totem::GatherReason::kInterfaceChange), "");
    EXPECT_EQ(gather(std::chrono::seconds(0)), "");
    stats_.commit_token_lost = 3;
    static_cast<void>(gather(std::chrono::seconds(1)));
    static_cast<void>(gather(std::chrono::seconds(2)));
    EXPECT_TRUE(has(gather(std::chrono::seconds(3)), "unicast UDP between the nodes"));
}

}  // namespace
