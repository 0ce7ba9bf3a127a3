// Nodes are added and removed beside an ffsplit device, which pvecm pauses and resumes. Whole runs,
// with power cuts between the steps.
#include <chrono>
#include <fstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/scenario/scenario.h"
#include "sim/trace/config_record.h"
#include "sim/world/world.h"
#include "tests/sim/scratch_file.h"

namespace sim::device_upkeep_test {
namespace {

using namespace std::chrono_literals;
using Files = std::vector<std::string>;

constexpr NodeMask kA = 0b001;
constexpr NodeMask kB = 0b010;
constexpr NodeMask kC = 0b100;

struct Story {
    Files files;               // as written, such as "AB+D" or "ABC paused"
    std::vector<Duration> at;  // of each
    int losses = 0;            // of node B's quorum, before the faults end
    NodeMask booted_late = 0;  // after the faults
    NodeMask dismissed = 0;    // their devices
};

class Witness : public Checker {
  public:
    explicit Witness(Findings& findings) : Checker("upkeep", findings) {}

    using Checker::on;
    void on(const ConfigStep& event) override {
        if (event.kind == ConfigStep::Kind::kWritten) {
            story.files.push_back(text_of(event.file));
            story.at.push_back(event.where.at.time_since_epoch());
        }
        const bool dismissed = event.kind == ConfigStep::Kind::kDeviceDismissed;
        story.dismissed |= dismissed ? mask_of(event.where.node) : 0;
    }
    void on(const Started& event) override {
        story.booted_late |= healed_ ? mask_of(event.where.node) : 0;
    }
    void on(const QuorumInput& event) override {
        healed_ = healed_ || event.kind == QuorumInput::Kind::kFaultsEnd;
    }
    void on(const QuorumView& event) override {
        if (mask_of(event.where.node) == kB && !event.synchronising && !healed_) {
            story.losses += std::exchange(quorate_, event.quorate) && !event.quorate ? 1 : 0;
        }
    }

    Story story;

  private:
    static std::string text_of(const ClusterConfig& file) {
        std::string text;
        for (const auto& [node, name] : {std::pair{kA, "A"}, {kB, "B"}, {kC, "C"}}) {
            text += (file.listed & node) != 0 ? name : "";
        }
        return text + (file.device_votes != 0 ? "+D" : "") + (file.device_paused ? " paused" : "");
    }

    bool healed_ = false;
    bool quorate_ = false;
};

// A and B are a pair with a device, and C is a spare machine.
Story play(const Schedule& schedule, std::uint64_t seed = 1,
           const std::string& key = "device_upkeep = true") {
    const std::string path = scratch_file("device_upkeep_test.toml");
    std::ofstream(path) << "nodes = 3\nseconds = 120\nprofile = 'config-files'\ntimers = 'short'\n"
                           "link_layer = [1, 2, 3]\n[quorum]\nunlisted = [3]\ndevice_votes = 1\n"
                        << key;
    Options options = load_scenario(path, seed)->options;
    options.sends_config = true;
    options.loss_per_mille = 0;
    World world(options, schedule);
    const auto& witness = world.recorder().add_checker<Witness>();
    EXPECT_EQ(world.run().violation.value_or(Violation{}).evidence, "") << "seed " << seed;
    return witness.story;
}

Fault power_cut(NodeMask nodes, Duration at, Duration lasts) {
    return {at, lasts, fault::Crash{nodes, DiskFate::kPowerCut}};
}

Schedule grow() { return {{5s, 25s, fault::AddNode{kC}}}; }

Schedule grow_and_shrink() { return {grow().front(), {30s, 25s, fault::RemoveNode{kA}}}; }

Schedule replace() {
    return {
        power_cut(kA, 5s, 20s), {15s, 15s, fault::RemoveNode{kA}}, {30s, 20s, fault::AddNode{kC}}};
}

// In half of the seeds, the removed node boots when the faults end.
void expect_in_each_seed(const Schedule& schedule, const Files& files, NodeMask dismissed) {
    int boots = 0;
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        const Story story = play(schedule, seed);
        EXPECT_EQ(story.files, files) << "seed " << seed;
        EXPECT_EQ(story.losses, 0) << "seed " << seed;
        EXPECT_EQ(story.dismissed & ~kA, 0U) << "seed " << seed;
        boots +=
            (story.dismissed & dismissed) == dismissed && (story.booted_late & kA) != 0 ? 1 : 0;
    }
    EXPECT_GT(boots, 0);
}

TEST(DeviceUpkeep, ADeadNodeIsReplacedBesideAVotingDevice) {
    expect_in_each_seed(replace(), {"B+D", "BC+D"}, kA);
}

TEST(DeviceUpkeep, AThirdNodePausesItAndARemovalResumesIt) {
    expect_in_each_seed(grow_and_shrink(), {"ABC+D", "ABC paused", "BC paused", "BC+D"}, kA);
}

TEST(DeviceUpkeep, NoNodeJoinsBesideTheDeadNodeOfAPair) {
    EXPECT_EQ(play({power_cut(kA, 5s, 30s), {15s, 15s, fault::AddNode{kC}}}).files, Files{});
}

TEST(DeviceUpkeep, APausedDeviceStaysPausedAtASetupAndCanBeRemoved) {
    using Device = fault::SetDevice::Device;
    const Story story = play({grow().front(),
                              {25s, 10s, fault::SetDevice{kB, Device::kPresent}},
                              {35s, 15s, fault::SetDevice{kB, Device::kAbsent}}});
    EXPECT_EQ(story.files, (Files{"ABC+D", "ABC paused", "ABC"}));
}

TEST(DeviceUpkeep, ASeedFileWithoutTheKeyLeavesTheDeviceAlone) {
    EXPECT_EQ(play(grow(), 1, "").files, Files{"ABC+D"});
}

// Before each file has reached a disk, while the nodes load it, and just before the next one.
TEST(DeviceUpkeep, ThePowerMayFailAfterEachFile) {
    const std::vector<Duration> writes = play(grow_and_shrink()).at;
    ASSERT_EQ(writes.size(), 4U);
    for (const Duration written : writes) {
        for (const auto& [nodes, delay] :
             {std::pair{kB, 1ms}, {kA | kB | kC, 300ms}, {kC, 600ms}, {kA | kB | kC, 1000ms}}) {
            Schedule schedule = grow_and_shrink();
            schedule.push_back(power_cut(nodes, written + delay, 1s));
            SCOPED_TRACE(explain(schedule.back()) + " at " + std::to_string(written / 1ms) + " ms");
            const Story story = play(schedule);
            EXPECT_EQ(story.dismissed & ~kA, 0U);
            ASSERT_FALSE(story.files.empty());
            EXPECT_EQ(story.files.back(), "BC+D");
        }
    }
}

}  // namespace
}  // namespace sim::device_upkeep_test
