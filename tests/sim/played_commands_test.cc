// A simulated command decides by pvecm's own code, and counts as played only if it has an effect.
#include <chrono>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "sim/scenario/run_summary.h"
#include "sim/scenario/scenario.h"
#include "sim/trace/config_record.h"
#include "tests/sim/scratch_file.h"

namespace sim::played_commands_test {
namespace {

using namespace std::chrono_literals;

class Removals : public Checker {
  public:
    explicit Removals(Findings& findings) : Checker("removals", findings) {}

    using Checker::on;
    void on(const QuorumInput& event) override {
        finished += event.kind == QuorumInput::Kind::kDeviceRemoved ? 1 : 0;
        if (event.kind == QuorumInput::Kind::kDeviceVote) {
            const NodeMask node = mask_of(event.where.node);
            voting = event.value != 0 ? voting | node : voting & ~node;
        }
    }
    void on(const ConfigStep& event) override {
        voting_at_write |= event.kind == ConfigStep::Kind::kWritten ? voting : 0;
    }

    int finished = 0;
    NodeMask voting = 0;  // their devices
    NodeMask voting_at_write = 0;
};

class PlayedCommands : public ::testing::Test {
  public:
    void play(const std::string& cluster, const Schedule& schedule) {
        const std::string path = scratch_file("played_commands_test.toml");
        std::ofstream(path) << "seconds = 40\ntimers = 'shipped'\nfast_exclusion_ms = 3000\n"
                            << cluster;
        Options options = load_scenario(path)->options;
        options.sends_config = true;
        options.loss_per_mille = 0;
        World world(options, schedule);
        played = {};
        world.recorder().add_checker<FaultCounter>(played);
        const auto& seen = world.recorder().add_checker<Removals>();
        EXPECT_EQ(world.run().violation.value_or(Violation{}).evidence, "");
        removals = seen.finished;
        voting_at_write = seen.voting_at_write;
    }
    void remove_device_beside(Schedule troubles) {
        troubles.push_back({15s, 20s, fault::SetDevice{0b01, fault::SetDevice::Device::kAbsent}});
        play("nodes = 2\nlink_layer = [1, 2]\nprofile = 'config-files'\n[quorum]\ndevice_votes = 1",
             troubles);
    }

    Played played;
    int removals = 0;
    NodeMask voting_at_write = 0;
};

TEST_F(PlayedCommands, ASurvivorRemovesTheDeviceWithOrWithoutItsVote) {
    const Fault off{5s, 32s, fault::Crash{0b10, DiskFate::kPowerCut}};
    for (const Schedule& troubles : {Schedule{off}, {off, {5s, 32s, fault::ArbiterCrash{}}}}) {
        remove_device_beside(troubles);
        EXPECT_EQ(played.faults["set-device"].count, 1U);
        EXPECT_EQ(removals, 1);
    }
}

TEST_F(PlayedCommands, TheDeviceStaysWhileTheOtherNodeIsOnlyCutOff) {
    remove_device_beside({{5s, 32s, fault::Cut{{0b01, 0b10}, true}}});
    EXPECT_EQ(played.faults["set-device"].count, 0U);
    EXPECT_EQ(played.faults["set-device"].refused, 1U);
}

TEST_F(PlayedCommands, OnlyADeviceWithSeveralVotesIsStoppedBeforeItsRemoval) {
    remove_device_beside({});
    EXPECT_EQ(voting_at_write, 0b11U);
    play("nodes = 3\nlink_layer = [1, 2, 3]\nprofile = 'config-files'\n[quorum]\ndevice_votes = 2",
         {{15s, 20s, fault::SetDevice{0b001, fault::SetDevice::Device::kAbsent}}});
    EXPECT_EQ(played.faults["set-device"].count, 1U);
    EXPECT_EQ(voting_at_write, 0U);
}

TEST_F(PlayedCommands, ALinkMovesOnlyWhileAllNodesAreOnline) {
    const std::string cluster = "nodes = 3\nnetworks = 2\nprofile = 'calm'\n[quorum]\n";
    const Fault move{15s, 7s, fault::MoveLink{0b001, 0}};
    play(cluster, {move});
    EXPECT_EQ(played.faults["move-link"].count, 1U);
    EXPECT_EQ(played.faults["cut"].count, 1U);
    play(cluster, {{5s, 25s, fault::Crash{0b100}}, move});
    EXPECT_EQ(played.faults["move-link"].refused, 1U);
    EXPECT_FALSE(played.faults.contains("remove-network"));
}

}  // namespace
}  // namespace sim::played_commands_test
