// The checkers of quarantine, of quick exclusion and of the rate of heartbeats: each passes a
// history that keeps its promises, and catches one that breaks them.
#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/checkers/components.h"
#include "sim/checkers/premises.h"
#include "sim/checkers/quarantine.h"
#include "sim/trace/recorder.h"

namespace sim::quarantine_checker {
namespace {

using namespace std::chrono_literals;

constexpr NodeMask kNear = 0b011;
constexpr NodeMask kFar = 0b100;
constexpr NodeMask kAll = 0b111;

// Three nodes in one ring, with a detection time of 1 s. Node 3 has a round trip of 80 ms.
class Lines {
  public:
    static Options options() {
        Options options;
        options.nodes = 3;
        options.heal_at = 1h;
        options.files.on = true;
        options.ring.token = options.networks.detection = 1s;
        options.ring.consensus = 1200ms;
        options.latency = {200us, {}, Tail::kNone};
        return options;
    }

    template <typename Kind>
    void check(const Options& cluster = options()) {
        recorder_.add_checker<Kind>(cluster);
        begin(fault::Latency{{kFar, kNear}, 40ms});
        start();
    }
    // Each checker with its premise.
    void check_all(Options cluster = options()) {
        cluster.networks.link_layer = kAll;
        cluster.files.on = false;
        add_conditional_checkers(recorder_, cluster);
        start();
    }
    void start() {
        for (std::uint32_t node = 0; node < 3; ++node) {
            tell(Started{at(node)});
        }
        install(kAll);
        wait(10s);
    }

    [[nodiscard]] Where at(std::uint32_t node) const { return {now_, node, 1}; }
    template <typename Event>
    void tell(const Event& event) {
        recorder_.tell_checkers(event);
    }
    void begin(const FaultKind& kind) {
        const Fault fault{.kind = kind};
        tell(FaultChanged{at(0), &fault, true});
    }
    void end(const FaultKind& kind) {
        const Fault fault{.kind = kind};
        tell(FaultChanged{at(0), &fault, false});
    }
    void write(std::uint32_t node, cfs::Refusal refusal = cfs::Refusal::kNone) {
        tell(FileAnswered{at(node), 0, refusal, {}});
    }
    void write_with(std::uint32_t node, cfs::Errno error) {
        tell(FileAnswered{at(node), 0, cfs::Refusal::kNone, {.error = error}});
    }
    void all_in_step() {
        cfs::Status status;
        status.obstacle = cfs::Obstacle::kNone;
        status.synced = {id_of(0), id_of(1), id_of(2)};
        for (std::uint32_t node = 0; node < 3; ++node) {
            tell(FileStatus{at(node), &status});
        }
    }
    // These nodes write, now and then every 10 s.
    void write_for(NodeMask writers, std::chrono::seconds time) {
        for (; time > 0s; time -= 10s) {
            for (std::uint32_t node = 0; node < 3; ++node) {
                write(node, (writers & mask_of(node)) != 0 ? cfs::Refusal::kNone
                                                           : cfs::Refusal::kNotWritable);
            }
            wait(10s);
        }
    }
    void wait(Duration time) {
        for (const Instant end = now_ + time; now_ < end;) {
            now_ += 10ms;
            tell(Woke{at(0)});
            tell(Woke{at(1)});
        }
    }
    void cut(NodeMask nodes) {
        tell(ReachChanged{at(0), graph_with(3, {{nodes, kAll}, {kAll, nodes}})});
    }
    void install(NodeMask members) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            tell(StateChanged{at(node), totem::State::kRecovery, totem::State::kOperational});
            tell(Configured{at(node), true, {}, members});
        }
    }
    void expect(std::uint32_t votes) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            tell(QuorumView{at(node), true, false, {}, {}, kAll, votes, votes});
        }
    }
    void load(NodeMask nodes, const ClusterConfig& file) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((nodes & mask_of(node)) != 0) {
                tell(ConfigLoaded{at(node), file, true});
            }
        }
    }
    void leave_ring(std::uint32_t node) {
        tell(StateChanged{at(node), totem::State::kOperational, totem::State::kGather,
                          totem::GatherReason::kExcluded});
    }
    // By node 1.
    void quarantine(std::uint32_t node, bool begins = true) {
        tell(ContactChanged{at(0), totem::TraceKind::kWithdrawn, id_of(node), begins ? 3U : 0U});
    }

    [[nodiscard]] std::string verdict() {
        const auto& first = recorder_.findings().first();
        return first ? first->property : "";
    }
    [[nodiscard]] std::string missed() {
        return recorder_.findings().first_miss().value_or(Violation{}).property;
    }

  private:
    Recorder recorder_{Seq{0}, 3};
    Instant now_{};
};

// The line of node 3 has just failed.
class SickNode : public ::testing::Test, public Lines {
  protected:
    static constexpr fault::Cut kLine{{kNear, kFar}};

    void SetUp() override {
        check<Quarantine>();
        begin(kLine);
        write(0);
        write(1);
    }
};

TEST_F(SickNode, OnlyItMayBeQuarantined) {
    quarantine(2);
    EXPECT_EQ(verdict(), "");
    quarantine(1);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(SickNode, EachOtherNodeWritesAlsoWithASlowDisk) {
    begin(fault::SlowDisk{kAll, 1s});
    wait(44s);
    write(0);
    write(1, cfs::Refusal::kNotWritable);
    EXPECT_EQ(verdict(), "");
    wait(1100ms);
    EXPECT_EQ(verdict(), "L22");
}

TEST_F(SickNode, AWriteThatTheTreeHasNoRoomForIsComplete) {
    wait(44s);
    write(0);
    write_with(1, cfs::Errno::kNoSpace);
    wait(44s);
    EXPECT_EQ(verdict(), "");
    write(0);
    write(1, cfs::Refusal::kDiskFull);
    write_with(1, cfs::Errno::kExists);
    wait(1100ms);
    EXPECT_EQ(verdict(), "L22");
}

TEST_F(SickNode, SoundNodesThatAreFarApartGetTheTimeOfARing) {
    begin(fault::Latency{{0b001, 0b010}, 500ms});
    wait(54s);
    EXPECT_EQ(verdict(), "");
    wait(2s);
    EXPECT_EQ(verdict(), "L22");
}

TEST_F(SickNode, ASoundMinorityIsPromisedNothing) {
    begin(fault::HostPause{0b010});
    wait(100s);
    EXPECT_EQ(verdict(), "");
}

TEST_F(SickNode, ItsQuarantineMayEndLate) {
    quarantine(2);
    end(kLine);
    wait(29s);
    quarantine(2, false);
    wait(10s);
    EXPECT_EQ(verdict(), "");
}

TEST_F(SickNode, ItsQuarantineMustEndAfterTheRepair) {
    quarantine(2);
    wait(10s);
    end(kLine);
    wait(29s);
    EXPECT_EQ(verdict(), "");
    wait(2s);
    EXPECT_EQ(verdict(), "L23");
}

TEST_F(SickNode, ItIsSoundAgainOnceAllHaveWritten) {
    end(kLine);
    wait(1s);
    all_in_step();
    write_for(kNear, 20s);
    quarantine(2);
    quarantine(2, false);
    EXPECT_EQ(verdict(), "");
    write_for(kAll, 10s);
    begin(fault::HostPause{0b010});
    write_for(kFar, 30s);
    EXPECT_EQ(verdict(), "");
    wait(10s);
    EXPECT_EQ(verdict(), "L22");
}

std::string after_a_minute(const Options& cluster, const std::vector<fault::Paths>& cuts,
                           NodeMask writers) {
    Lines lines;
    lines.check<Quarantine>(cluster);
    lines.write_for(kAll, 10s);
    for (const fault::Paths& line : cuts) {
        lines.begin(fault::Cut{line, true});
    }
    lines.write_for(writers, 60s);
    return lines.verdict();
}

TEST(Quarantine, OneOfTheMajoritiesThatStayInContactMustWrite) {
    for (const fault::Paths& line : {fault::Paths{0b001, kFar}, fault::Paths{0b001, 0b101}}) {
        EXPECT_EQ(after_a_minute(Lines::options(), {line}, 0b011), "");
        EXPECT_EQ(after_a_minute(Lines::options(), {line}, 0b110), "");
        EXPECT_EQ(after_a_minute(Lines::options(), {line}, 0b101), "L22");
        EXPECT_EQ(after_a_minute(Lines::options(), {line}, 0b000), "L22");
    }
    EXPECT_EQ(after_a_minute(Lines::options(), {{kAll, kAll}}, 0b000), "");
}

TEST(Quarantine, NodesStayInContactUntilEachNetworkHasFailed) {
    Options cluster = Lines::options();
    cluster.networks.count = 2;
    EXPECT_EQ(after_a_minute(cluster, {{kAll, kAll, 0}}, 0b101), "L22");
    EXPECT_EQ(after_a_minute(cluster, {{kAll, kAll, 0}, {kAll, kAll, 1}}, 0b000), "");
}

// Node 1 leaves its ring for no reason, some time after a fault that L7 does not cover.
std::string leaves_after(const FaultKind& fault, bool ended, Duration later) {
    Lines lines;
    lines.check_all();
    lines.begin(fault);
    lines.wait(1s);
    if (ended) {
        lines.end(fault);
    }
    lines.wait(later);
    lines.leave_ring(0);
    return lines.verdict();
}

TEST(Premises, ACheckerJudgesAgainOnceTheClusterHasSettled) {
    const fault::Loss loss{{kFar, kNear}, 300};
    EXPECT_EQ(leaves_after(loss, false, 10s), "");
    EXPECT_EQ(leaves_after(loss, true, 1s), "");
    EXPECT_EQ(leaves_after(loss, true, 10s), "L7");
    const fault::Replay replay{{kFar, kNear}, 50, 15s};
    EXPECT_EQ(leaves_after(replay, true, 10s), "");
    EXPECT_EQ(leaves_after(replay, true, 25s), "L7");
}

// Node 3 gets a majority of its own, and is then cut off. Node 1 excludes it quickly.
TEST(Premises, ACheckerGoesByAnEditOnceAllNodesRunIt) {
    ClusterConfig edited{2, kAll, {}};
    edited.votes.give(2, 3);
    for (const NodeMask loaded : {kNear, kAll}) {
        Lines lines;
        lines.check_all();
        lines.begin(fault::SetVotes{kFar, 3});
        lines.load(loaded, edited);
        lines.end(fault::SetVotes{kFar, 3});
        lines.wait(20s);
        lines.cut(kFar);
        lines.wait(1100ms);
        lines.leave_ring(0);
        EXPECT_EQ(lines.verdict(), loaded == kAll ? "L25" : "");
    }
}

TEST(Premises, ARemovedNodeIsNotWaitedFor) {
    Lines lines;
    lines.check_all();
    lines.load(kNear, {2, kNear, {}});
    lines.tell(Failed{lines.at(2)});
    lines.install(kNear);
    lines.wait(20s);
    EXPECT_EQ(lines.verdict(), "");
    lines.quarantine(1);
    EXPECT_EQ(lines.verdict(), "L21");
}

TEST(Premises, LastManStandingExcusesOnlyWhileItHasLoweredTheVotes) {
    Options cluster = Lines::options();
    cluster.quorum.last_man_standing = 1s;
    for (const std::uint32_t expected : {2U, 3U}) {
        Lines lines;
        lines.check_all(cluster);
        lines.expect(2);
        lines.wait(1s);
        lines.expect(expected);
        lines.wait(20s);
        lines.leave_ring(0);
        EXPECT_EQ(lines.verdict(), expected == 3 ? "L7" : "");
    }
}

TEST(Quarantine, HeavyLossKeepsANodeOut) {
    for (const NodeMask members : {kNear, kAll}) {
        Lines lines;
        lines.check<Quarantine>();
        lines.begin(fault::Loss{{kFar, kNear}, 900});
        lines.wait(24s);
        lines.install(members);
        lines.wait(10s);
        EXPECT_EQ(lines.missed(), members == kNear ? "" : "L24");
    }
}

std::string quick_exclusion(std::uint32_t by, bool flaps) {
    Lines lines;
    lines.check<Components>();
    lines.tell(
        ContactChanged{lines.at(by), totem::TraceKind::kFlapping, id_of(2), flaps ? 1U : 0U});
    lines.cut(kFar);
    lines.wait(1100ms);
    lines.leave_ring(by);
    return lines.verdict();
}

TEST(Components, AQuickExclusionNeedsQuorumAndAPeerThatDoesNotFlap) {
    EXPECT_EQ(quick_exclusion(0, false), "");
    EXPECT_EQ(quick_exclusion(0, true), "L25");
    EXPECT_EQ(quick_exclusion(2, false), "L25");
}

// Node 3 relays between the others, and is then cut off, which leaves each node alone.
TEST(Components, OnlyANodeThatNeededARelayMayExcludeWithoutQuorum) {
    for (const std::uint32_t node : {1U, 2U}) {
        Lines lines;
        lines.check<Components>();
        lines.tell(ReachChanged{lines.at(0), graph_with(3, {{0b010, 0b001}})});
        lines.wait(10s);
        lines.tell(ReachChanged{lines.at(0), graph_with(3, {{0b010, 0b001}, {kFar, kNear}})});
        lines.wait(910ms);
        lines.leave_ring(node);
        EXPECT_EQ(lines.verdict(), node == 1 ? "" : "L25");
    }
}

}  // namespace
}  // namespace sim::quarantine_checker
