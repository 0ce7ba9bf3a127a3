// The checkers of quarantine, of quick exclusion and of the rate of heartbeats: each passes a
// history that keeps its promises, and catches one that breaks them.
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/components.h"
#include "sim/checkers/heartbeat_rate.h"
#include "sim/checkers/quarantine.h"
#include "sim/trace/recorder.h"

namespace sim::quarantine_checker {
namespace {

using namespace std::chrono_literals;

constexpr NodeMask kNear = 0b011;
constexpr NodeMask kFar = 0b100;
constexpr NodeMask kAll = 0b111;

// Three nodes in one ring, with a detection time of 1 s. Node 3 has a round trip of 80 ms, so a
// full bucket takes 2 s to empty.
class Lines {
  public:
    static Options options() {
        Options options;
        options.nodes = 3;
        options.heal_at = 1h;
        options.ring.token = options.networks.detection = 1s;
        options.ring.consensus = 1200ms;
        options.latency = {200us, {}, Tail::kNone};
        return options;
    }

    template <typename Kind>
    void check() {
        recorder_.add_checker<Kind>(options());
        begin(fault::Latency{{kFar, kNear}, 40ms});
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
    void leave_ring(std::uint32_t node) {
        tell(StateChanged{at(node), totem::State::kOperational, totem::State::kGather,
                          totem::GatherReason::kExcluded});
    }
    void quarantine(NodeMask nodes, bool begins = true) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((nodes & mask_of(node)) != 0) {
                tell(ContactChanged{at(node), totem::TraceKind::kWithdrawn, id_of(2),
                                    begins ? 3U : 0U});
            }
        }
    }
    // The second outage of node 3 has just filled the bucket.
    void fail_twice(NodeMask nodes = kFar) {
        cut(nodes);
        wait(1500ms);
        cut(0);
        wait(400ms);
        cut(nodes);
        wait(600ms);
    }
    void keep_failing() {
        for (int i = 0; i < 3; ++i) {
            wait(900ms);
            cut(0);
            wait(400ms);
            cut(kFar);
        }
    }

    [[nodiscard]] std::string verdict() {
        const auto& first = recorder_.findings().first();
        return first ? first->property : "";
    }

  private:
    Recorder recorder_{Seq{0}, 3};
    Instant now_{};
};

class Quarantined : public ::testing::Test, public Lines {
  protected:
    void SetUp() override {
        check<Quarantine>();
        fail_twice();
        quarantine(kNear);
        install(kNear);
        keep_failing();
        wait(1200ms);
        ASSERT_EQ(verdict(), "");
    }
};

TEST(Quarantine, OneOutageIsNoReason) {
    Lines lines;
    lines.check<Quarantine>();
    lines.cut(kFar);
    lines.wait(3s);
    lines.quarantine(kNear);
    EXPECT_EQ(lines.verdict(), "L21");
}

TEST(Quarantine, StallsOfTheWholeNetworkAreNoReason) {
    Lines lines;
    lines.check<Quarantine>();
    lines.fail_twice(kAll);
    lines.quarantine(kNear);
    EXPECT_EQ(lines.verdict(), "L21");
}

TEST(Quarantine, RepeatedOutagesBeginIt) {
    Lines lines;
    lines.check<Quarantine>();
    lines.fail_twice();
    lines.keep_failing();
    EXPECT_EQ(lines.verdict(), "L22");
}

TEST(Quarantine, TheOthersFollow) {
    Lines lines;
    lines.check<Quarantine>();
    lines.fail_twice();
    lines.quarantine(0b001);
    lines.cut(0);
    lines.wait(400ms);
    EXPECT_EQ(lines.verdict(), "");
    lines.wait(200ms);
    EXPECT_EQ(lines.verdict(), "L22");
}

TEST_F(Quarantined, ItEndsWhenTheBucketIsEmpty) {
    cut(0);
    wait(2200ms);
    quarantine(kNear, false);
    install(kAll);
    wait(20s);
    EXPECT_EQ(verdict(), "");
}

TEST_F(Quarantined, ItEndsNoSooner) {
    cut(0);
    wait(1s);
    quarantine(kNear, false);
    wait(100ms);
    EXPECT_EQ(verdict(), "L22");
}

TEST_F(Quarantined, ItEndsNoLater) {
    cut(0);
    wait(4s);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(Quarantined, ARestartEndsIt) {
    tell(Failed{at(2)});
    wait(50ms);
    cut(0);
    tell(Started{at(2)});
    wait(1s);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(Quarantined, ALongSilenceEndsIt) {
    wait(8s);
    EXPECT_EQ(verdict(), "");
    wait(2s);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(Quarantined, ItNeedsQuorumWithoutThePeer) {
    cut(kAll);
    wait(1s);
    EXPECT_EQ(verdict(), "");
    wait(1s);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(Quarantined, ThePeerThenReturns) {
    cut(0);
    wait(2200ms);
    quarantine(kNear, false);
    wait(20s);
    EXPECT_EQ(verdict(), "L21");
}

TEST_F(Quarantined, TheRingStays) {
    leave_ring(0);
    install(kNear);
    wait(200ms);
    EXPECT_EQ(verdict(), "L23");
}

TEST_F(Quarantined, TheRingMayChangeJustBeforeTheEndIsReported) {
    cut(0);
    wait(2200ms);
    leave_ring(0);
    wait(50ms);
    quarantine(kNear, false);
    wait(200ms);
    EXPECT_EQ(verdict(), "");
}

TEST(Quarantine, HeavyLossKeepsANodeOut) {
    for (const NodeMask members : {kNear, kAll}) {
        Lines lines;
        lines.check<Quarantine>();
        lines.begin(fault::Loss{{kFar, kNear}, 900});
        lines.wait(24s);
        lines.install(members);
        lines.wait(10s);
        EXPECT_EQ(lines.verdict(), members == kNear ? "" : "L24");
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

// Every `every` rounds of the regular ones, one comes early.
std::string early_rounds(std::uint64_t every) {
    Lines lines;
    lines.check<HeartbeatRate>();
    std::uint64_t round = 0;
    for (std::uint64_t regular = 0; regular < 1000; ++regular) {
        lines.wait(50ms);
        lines.tell(DatagramSent{.where = lines.at(0), .kind = kLinkFrame, .round = ++round});
        if (regular < 16 || regular % every == 0) {
            lines.wait(20ms);
            lines.tell(DatagramSent{.where = lines.at(0), .kind = kLinkFrame, .round = ++round});
        }
    }
    return lines.verdict();
}

TEST(HeartbeatRate, EarlyRoundsShareABucket) {
    EXPECT_EQ(early_rounds(20), "");
    EXPECT_EQ(early_rounds(10), "N17");
}

}  // namespace
}  // namespace sim::quarantine_checker
