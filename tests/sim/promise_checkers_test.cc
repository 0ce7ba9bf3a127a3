// The checkers of what users were promised: each passes a history that keeps the promise, and
// catches one that breaks it.
#include <chrono>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/file_replies.h"
#include "sim/checkers/lasting_override.h"
#include "sim/checkers/lock_expiry.h"
#include "sim/checkers/path_use.h"
#include "sim/checkers/service.h"
#include "sim/checkers/slow_line.h"
#include "sim/trace/recorder.h"

namespace sim::promises {
namespace {

using cfs::Obstacle;
using cfs::Refusal;
using namespace std::chrono_literals;

// Three nodes with a detection time of 1 s, all writable in epoch 1. It begins at 10 s.
class Cluster {
  public:
    static Options options(std::uint32_t networks = 1) {
        Options options = draw_options(1, 3, 300s, "one-fault-files", Layer::kStack);
        options.ring.token = 1s;
        options.ring.consensus = 1200ms;
        options.latency = {500us, {}, Tail::kNone};
        options.files.disk_latency = 1ms;
        options.networks.count = networks;
        options.networks.link_layer = all_nodes(3);
        options.networks.detection = 1s;
        return options;
    }

    template <typename Kind, typename... Arguments>
    void check(const Arguments&... arguments) {
        recorder_.add_checker<Kind>(arguments...);
        for (std::uint32_t node = 0; node < 3; ++node) {
            status(node, Obstacle::kNone);
        }
    }
    template <typename Kind>
    void check_files(auto... more) {
        check<Kind>(recorder_.files(), 3U, more...);
    }

    [[nodiscard]] Where at(std::uint32_t node) const { return {now_, node, 1}; }
    void wait(Duration time) { now_ += time; }
    template <typename Event>
    void tell(const Event& event) {
        recorder_.tell_checkers(event);
    }
    void begin(const FaultKind& kind, Duration lasts = 60s) {
        fault_ = {now_.time_since_epoch(), lasts, kind};
        tell(FaultChanged{at(0), &fault_, true});
        wait(1us);
    }
    void end() { tell(FaultChanged{at(0), &fault_, false}); }

    void status(std::uint32_t node, Obstacle obstacle, const std::vector<NodeId>& lagging = {}) {
        const std::vector all{id_of(0), id_of(1), id_of(2)};
        cfs::Status status;
        status.obstacle = obstacle;
        status.epoch = 1;
        status.members = status.synced = all;
        status.lagging = lagging;
        tell(FileStatus{at(node), &status});
    }
    std::uint64_t ask(std::uint32_t node, const cfs::Change& change = cfs::SetLimits{}) {
        auto request = std::make_shared<FileWish>();
        request->change = change;
        recorder_.publish(FileAsked{at(node), ++ticket_, request});
        return ticket_;
    }
    // The last request becomes the next version of the tree on this node.
    FilePlace apply(std::uint32_t node, std::uint8_t kind = 1) {
        cfs::Record record;
        record.position = {1, place_.position.index + 1};
        record.kind = kind;
        record.time = record.state.words[0] = ticket_;
        record.outcome.version = record.position.index;
        recorder_.publish(FileApplied{at(node), place_, &record});
        return place_ = {record.position, record.state};
    }
    void answer(std::uint32_t node, Refusal refusal = Refusal::kNone) {
        tell(FileAnswered{at(node), ticket_, refusal, {}, 1});
    }
    void write(std::uint32_t node, Duration takes, Refusal refusal = Refusal::kNone) {
        ask(node);
        wait(takes);
        answer(node, refusal);
    }

    [[nodiscard]] std::string verdict() {
        const auto& first = recorder_.findings().first();
        if (const auto& miss = recorder_.findings().first_miss(); miss && !first) {
            return "misses " + miss->property;
        }
        return first ? first->property : "";
    }

  private:
    Recorder recorder_{Seq{0}, 3};
    Instant now_{10s};
    Fault fault_;
    std::uint64_t ticket_ = kTickets;
    FilePlace place_;
};

constexpr fault::Cut kThirdCutOff{{0b100, 0b011}, true};
constexpr fault::Cut kSecondNetworkDead{{0b111, 0b111, 1}, true};

std::string write_after(const FaultKind& fault, Duration takes, Refusal refusal = Refusal::kNone) {
    Cluster cluster;
    cluster.check<Service>(Cluster::options(2));
    cluster.begin(fault);
    cluster.write(0, takes, refusal);
    return cluster.verdict();
}

TEST(Service, AWriteWaitsNoLongerThanTheFaultAllows) {
    EXPECT_EQ(write_after(kThirdCutOff, 1200ms), "");
    EXPECT_EQ(write_after(kThirdCutOff, 1500ms), "L13");
    EXPECT_EQ(write_after(fault::Leave{0b100}, 500ms), "L13");
    EXPECT_EQ(write_after(kSecondNetworkDead, 50ms), "");
    EXPECT_EQ(write_after(kSecondNetworkDead, 200ms), "L13");
}

// The path that has lost frames is not trusted yet, so nothing takes over at once.
TEST(Service, ANetworkIsNoBackupWhileItsLossIsRemembered) {
    for (const Duration later : {2s, 4s}) {
        Cluster cluster;
        cluster.check<Service>(Cluster::options(2));
        cluster.begin(fault::Loss{{0b111, 0b111, 0}, 300}, 2s);
        cluster.wait(2s);
        cluster.end();
        cluster.wait(later);
        cluster.begin(kSecondNetworkDead);
        cluster.write(0, 200ms);
        EXPECT_EQ(cluster.verdict(), later == 2s ? "" : "L13");
    }
}

// The node that is cut off still reaches the arbiter, and keeps its old ring for 9.5 s.
TEST(Service, ADeviceWaitsForTheRingOfAMinority) {
    Options options = Cluster::options();
    options.nodes = 4;
    options.ring.token = 4300ms;
    options.ring.consensus = 5160ms;
    const Schedule cut{{0s, 60s, fault::Cut{{0b1000, 0b0111}, true}}};
    const Schedule crash{{0s, 60s, fault::Crash{0b1000}}};
    EXPECT_LT(promise_for(options, cut).begin.pause.value(), 2s);
    options.quorum.device_votes = 1;
    EXPECT_GT(promise_for(options, cut).begin.pause.value(), 9460ms);
    EXPECT_LT(promise_for(options, crash).begin.pause.value(), 5s);
}

TEST(Service, UnderLossOneSeedFailsOnlyFarBeyondTheLimit) {
    const fault::Loss loss{{0b100, 0b011}, 100};
    EXPECT_EQ(write_after(loss, 550ms), "");
    EXPECT_EQ(write_after(loss, 750ms), "L13");
}

// The third node returns behind 2 Mbit/s, and `later` the first one writes.
std::string write_beside_slow_line(Obstacle third, Duration later, Duration takes,
                                   Refusal refusal = Refusal::kNone) {
    Cluster cluster;
    cluster.check<SlowLineService>();
    cluster.begin(fault::SlowLine{0b100, 250, 50ms});
    cluster.status(2, third);
    cluster.wait(later);
    cluster.write(0, takes, refusal);
    return cluster.verdict();
}

TEST(SlowLine, TheNodeCatchesUpInTimeAndTheOthersWrite) {
    EXPECT_EQ(write_beside_slow_line(Obstacle::kBehind, 14s, 900ms), "");
    EXPECT_EQ(write_beside_slow_line(Obstacle::kNone, 16s, 10ms), "");
    EXPECT_EQ(write_beside_slow_line(Obstacle::kBehind, 16s, 10ms), "misses L18");
    EXPECT_EQ(write_beside_slow_line(Obstacle::kBehind, 1s, 1100ms), "misses L18");
    EXPECT_EQ(write_beside_slow_line(Obstacle::kBehind, 1s, 10ms, Refusal::kUncertain), "L18");
}

TEST(Service, OnlyAMinoritysWritesMayFail) {
    EXPECT_EQ(write_after(kThirdCutOff, 1ms, Refusal::kNotWritable), "L13");
    EXPECT_EQ(write_after(fault::Cut{{0b001, 0b110}, true}, 1s, Refusal::kUncertain), "");
}

TEST(Service, AMaskedFaultDoesNotMultiplyTheTimeOfWrites) {
    for (const Duration takes : {5ms, 25ms}) {
        Cluster cluster;
        cluster.check<Service>(Cluster::options(2));
        cluster.begin(kSecondNetworkDead);
        for (int write = 0; write < 200; ++write) {
            cluster.write(0, takes);
        }
        EXPECT_EQ(cluster.verdict(), takes == 5ms ? "" : "misses L14");
    }
}

TEST(Service, AShortStallExcludesNobody) {
    for (const Duration lasts : {790ms, 1500ms}) {
        Cluster cluster;
        cluster.check<Service>(Cluster::options());
        cluster.begin(kThirdCutOff, lasts);
        cluster.wait(700ms);
        cluster.tell(Configured{cluster.at(0), true, {}, 0b011});
        EXPECT_EQ(cluster.verdict(), lasts == 790ms ? "L15" : "");
    }
}

TEST(Service, AStallKeepsTheRingUnlessAnIdleTokenCanExpire) {
    for (const Duration lasts : {600ms, 790ms}) {
        Options options = Cluster::options();
        options.ring.hold = 180ms;
        Cluster cluster;
        cluster.check<Service>(options);
        cluster.begin(kThirdCutOff, lasts);
        cluster.wait(lasts);
        cluster.tell(Configured{cluster.at(0), true, {}, 0b111});
        EXPECT_EQ(cluster.verdict(), lasts == 600ms ? "L15" : "");
    }
}

TEST(Service, ANodeThatIsCutOffIsReadOnlyAfterTheDetectionTime) {
    for (const Duration lease : {990ms, 1100ms}) {
        Cluster cluster;
        cluster.check<Service>(Cluster::options());
        cluster.tell(FilesWritable{cluster.at(2), cluster.at(2).at + lease});
        cluster.begin(kThirdCutOff);
        cluster.wait(2s);
        cluster.write(2, {}, Refusal::kNotWritable);
        EXPECT_EQ(cluster.verdict(), lease == 990ms ? "" : "L16");
    }
}

std::string refused(Obstacle obstacle, Duration after, Refusal refusal) {
    Cluster cluster;
    cluster.check_files<FileReplies>();
    cluster.status(0, obstacle);
    cluster.wait(1ms);
    cluster.write(0, after, refusal);
    return cluster.verdict();
}

TEST(FileReplies, AnErrorHasTheCauseThatItNames) {
    EXPECT_EQ(refused(Obstacle::kNoQuorum, {}, Refusal::kNotWritable), "");
    EXPECT_EQ(refused(Obstacle::kDiskFull, {}, Refusal::kDiskFull), "");
    EXPECT_EQ(refused(Obstacle::kNone, 10s, Refusal::kUncertain), "");
    EXPECT_EQ(refused(Obstacle::kNoQuorum, 1s, Refusal::kNotWritable), "S5");
    EXPECT_EQ(refused(Obstacle::kDiskFull, {}, Refusal::kNotWritable), "S26");
    EXPECT_EQ(refused(Obstacle::kNone, 1s, Refusal::kUncertain), "S26");
    EXPECT_EQ(refused(Obstacle::kNone, {}, Refusal::kBusy), "S26");
}

TEST(FileReplies, OnlyAWriteThatFoundTheNodeReadOnlyIsRefusedAtOnce) {
    for (const Obstacle found : {Obstacle::kNoQuorum, Obstacle::kExchange}) {
        Cluster cluster;
        cluster.check_files<FileReplies>();
        cluster.status(0, found);
        cluster.ask(0);
        cluster.status(0, Obstacle::kExchange);
        cluster.answer(0, Refusal::kNotWritable);
        EXPECT_EQ(cluster.verdict(), found == Obstacle::kExchange ? "S26" : "");
    }
}

TEST(FileReplies, ANodeWithoutQuorumTakesNoWrites) {
    for (const Obstacle obstacle : {Obstacle::kNoQuorum, Obstacle::kExchange}) {
        Cluster cluster;
        cluster.check_files<FileReplies>();
        cluster.tell(QuorumView{.where = cluster.at(0), .ring = {}, .node_ring = {}});
        cluster.status(0, obstacle);
        cluster.wait(300ms);
        cluster.tell(FileRead{cluster.at(0), 0, {}});
        EXPECT_EQ(cluster.verdict(), obstacle == Obstacle::kNoQuorum ? "" : "S5");
    }
}

TEST(FileReplies, WritesAreHeldForTheRingTimeoutOnly) {
    for (const Duration after : {8s, 10s}) {
        Cluster cluster;
        cluster.check_files<FileReplies>(8s);
        cluster.tell(QuorumView{.where = cluster.at(0), .ring = {}, .node_ring = {}});
        cfs::Status status;
        status.obstacle = Obstacle::kNoQuorum;
        status.holding = true;
        cluster.tell(FileStatus{cluster.at(0), &status});
        cluster.wait(after);
        cluster.tell(FileRead{cluster.at(0), 0, {}});
        EXPECT_EQ(cluster.verdict(), after == 8s ? "" : "S5");
    }
}

TEST(FileReplies, AWriteShowsOnEveryNodeThatIsNotNamedAsSlow) {
    for (const NodeId slow : {id_of(2), id_of(1)}) {
        Cluster cluster;
        cluster.check_files<FileReplies>();
        cluster.ask(0);
        const FilePlace written = cluster.apply(0);
        cluster.tell(FilesShown{cluster.at(0), written});
        cluster.tell(FilesShown{cluster.at(1), written});
        cluster.status(0, Obstacle::kNone, {slow});
        cluster.answer(0);
        EXPECT_EQ(cluster.verdict(), slow == id_of(2) ? "" : "S25");
    }
}

TEST(LockExpiry, ALockLastsTwoMinutesAndNoLonger) {
    const auto verdict = [](Duration age, bool released) {
        Cluster cluster;
        cluster.check_files<LockExpiry>();
        cluster.ask(0);
        cluster.apply(0);
        cluster.wait(age);
        for (int request = 0; request < 10; ++request) {
            cluster.ask(1, cfs::RequestUnlock{cfs::Inode{7}, 1});
            released ? void(cluster.apply(0, kUnlock)) : cluster.answer(1);
        }
        return cluster.verdict();
    };
    EXPECT_EQ(verdict(100s, false), "");
    EXPECT_EQ(verdict(100s, true), "S12");
    EXPECT_EQ(verdict(160s, true), "");
    EXPECT_EQ(verdict(160s, false), "S12");
}

TEST(LockExpiry, OnlyAJumpOfAClockDuringItsLifeShortensIt) {
    for (const bool during : {false, true}) {
        Cluster cluster;
        cluster.check_files<LockExpiry>();
        cluster.begin(fault::ClockJump{0b001, during ? 0s : 30s});
        cluster.ask(0);
        cluster.apply(0);
        cluster.begin(fault::ClockJump{0b001, during ? 30s : 0s});
        cluster.wait(100s);
        cluster.ask(1, cfs::RequestUnlock{cfs::Inode{7}, 1});
        cluster.apply(0, kUnlock);
        EXPECT_EQ(cluster.verdict(), during ? "" : "S12");
    }
}

TEST(LockExpiry, OnlyTheTransferThatBringsALockRestartsItsTime) {
    for (const bool had_the_lock : {false, true}) {
        Cluster cluster;
        cluster.check_files<LockExpiry>();
        cluster.ask(1);
        const FilePlace locked = cluster.apply(1);
        cluster.wait(100s);
        cluster.ask(1);
        cluster.tell(
            FileAdopted{cluster.at(0), had_the_lock ? locked : FilePlace{}, cluster.apply(1)});
        cluster.wait(60s);
        for (int request = 0; request < 10; ++request) {
            cluster.ask(1, cfs::RequestUnlock{cfs::Inode{7}, 1});
            cluster.answer(1);
        }
        EXPECT_EQ(cluster.verdict(), had_the_lock ? "S12" : "");
    }
}

TEST(LastingOverride, AReloadOfTheSameVotesKeepsIt) {
    for (const std::uint32_t expected : {1U, 3U}) {
        Cluster cluster;
        cluster.check<LastingOverride>(3U);
        cluster.tell(QuorumView{cluster.at(0), true, false, {}, {}, 0b001, 1, 1});
        cluster.tell(ConfigLoaded{cluster.at(0), {1, 0b111, {}}, true});
        cluster.wait(1ms);
        cluster.tell(QuorumView{cluster.at(0), expected == 1, false, {}, {}, 0b001, expected});
        EXPECT_EQ(cluster.verdict(), expected == 1 ? "" : "Q9");
    }
}

TEST(LastingOverride, OnlyTheVotesOfTheRingAndOfItsDeviceMayRaiseIt) {
    for (const std::uint32_t expected : {2U, 4U}) {
        Cluster cluster;
        cluster.check<LastingOverride>(3U);
        cluster.tell(QuorumView{cluster.at(0), true, false, {}, {}, 0b001, 1, 1});
        cluster.tell(ConfigLoaded{cluster.at(0), {1, 0b111, {}, 1}, true});
        cluster.tell(QuorumInput{cluster.at(1), QuorumInput::Kind::kDeviceVote, 1});
        cluster.tell(QuorumView{cluster.at(0), expected == 2, false, {}, {}, 0b001, expected});
        EXPECT_EQ(cluster.verdict(), expected == 2 ? "" : "Q9");
    }
}

// Network 1 is dead from node 1 to node 2, and both report that as `reported`.
void break_path(Cluster& cluster, totem::link::Fault reported) {
    cluster.check<PathUse>(Cluster::options(2));
    cluster.begin(fault::Cut{{0b001, 0b010, 1}});
    totem::link::PathStatus status;
    status.link = totem::LinkId{1};
    status.peer = id_of(1);
    status.out.fault = reported;
    cluster.tell(PathReported{cluster.at(0), {}, status});
    status.peer = id_of(0);
    std::swap(status.in, status.out);
    cluster.tell(PathReported{cluster.at(1), {}, status});
}

void send(Cluster& cluster, std::uint32_t network, int frames) {
    for (; frames > 0; --frames) {
        cluster.tell(DatagramSent{cluster.at(0), network, totem::kNoNode, totem::FrameType::kData});
    }
}

TEST(PathUse, AFaultIsNamedCorrectly) {
    for (const auto reported : {totem::link::Fault::kDead, totem::link::Fault::kSlow}) {
        Cluster cluster;
        break_path(cluster, reported);
        cluster.end();
        EXPECT_EQ(cluster.verdict(), reported == totem::link::Fault::kDead ? "" : "misses N15");
    }
}

// Without early rounds, the search for an MTU takes up to 70 intervals of 50 ms.
TEST(PathUse, AnMtuIsNamedOnceItsSearchMustHaveEnded) {
    for (const Duration lasts : {2000ms, 3500ms}) {
        Cluster cluster;
        cluster.check<PathUse>(Cluster::options(2));
        cluster.begin(fault::Mtu{{0b001, 0b010, 1}, 1000}, lasts);
        cluster.end();
        EXPECT_EQ(cluster.verdict(), lasts == 2s ? "" : "misses N15");
    }
}

TEST(PathUse, MessagesAvoidAFaultyPath) {
    Cluster cluster;
    break_path(cluster, totem::link::Fault::kDead);
    send(cluster, 0, 1000);
    EXPECT_EQ(cluster.verdict(), "");
    send(cluster, 1, 20);
    EXPECT_EQ(cluster.verdict(), "misses N16");
}

TEST(PathUse, AnEarlierFaultExcusesOnlyItsOwnPath) {
    Cluster cluster;
    cluster.check<PathUse>(Cluster::options(2));
    totem::link::PathStatus status;
    status.link = totem::LinkId{1};
    status.peer = id_of(1);
    status.out.fault = totem::link::Fault::kDead;
    cluster.tell(PathReported{cluster.at(2), {}, status});
    cluster.begin(fault::Cut{{0b001, 0b010, 1}});
    cluster.tell(PathReported{cluster.at(0), {}, status});
    send(cluster, 1, 20);
    EXPECT_EQ(cluster.verdict(), "misses N16");
}

TEST(PathUse, HealthyNetworksShareTheMessages) {
    Cluster cluster;
    cluster.check<PathUse>(Cluster::options(2));
    send(cluster, 0, 300);
    send(cluster, 1, 300);
    EXPECT_EQ(cluster.verdict(), "");
    send(cluster, 0, 600);
    EXPECT_EQ(cluster.verdict(), "misses N10");
}

}  // namespace
}  // namespace sim::promises
