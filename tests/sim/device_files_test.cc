// Two nodes with a quorum device, in whole runs: either may die and the other writes, and a node
// that has missed writes does not write alone.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "sim/world/world.h"

namespace sim {
namespace {

using namespace std::chrono_literals;

class Acknowledgements : public Checker {
  public:
    explicit Acknowledgements(Findings& findings) : Checker("acknowledgements", findings) {}

    using Checker::on;
    void on(const FileAnswered& event) override {
        if (event.refusal == cfs::Refusal::kNone) {
            times_.push_back(event.where.at.time_since_epoch());
        }
    }
    [[nodiscard]] auto between(Duration from, Duration until) const {
        return std::ranges::count_if(times_, [&](Duration at) { return at > from && at < until; });
    }

  private:
    std::vector<Duration> times_;
};

class TwoNodesWithADevice : public ::testing::TestWithParam<std::uint32_t> {
  protected:
    static Options options() {
        Options options = draw_options(1, 2, 60s, "override-files", Layer::kStack);
        options.votes = {};
        options.two_node = false;
        options.wait_for_all = false;
        options.quorum.device_votes = 1;
        return options;
    }
    static Fault power_cut(std::uint32_t node, Duration from, Duration until) {
        return {from, until - from, fault::Crash{mask_of(node), DiskFate::kPowerCut}};
    }
};

// The first node dies, and the other writes. That one dies too, and the first returns alone.
TEST_P(TwoNodesWithADevice, TheSurvivorWritesAndTheStaleNodeWaits) {
    const std::uint32_t first = GetParam();
    World world(options(), {power_cut(first, 5s, 16s), power_cut(1 - first, 15s, 25s)});
    const auto& acknowledged = world.recorder().add_checker<Acknowledgements>();
    const Outcome outcome = world.run();
    ASSERT_FALSE(outcome.violation) << outcome.violation->evidence;
    EXPECT_GT(acknowledged.between(10s, 15s), 0);
    EXPECT_EQ(acknowledged.between(15s, 25s), 0);
    EXPECT_GT(acknowledged.between(25s, 30s), 0);
    EXPECT_EQ(outcome.files.choices, 0U);
}

INSTANTIATE_TEST_SUITE_P(EitherDies, TwoNodesWithADevice, ::testing::Values(0U, 1U));

}  // namespace
}  // namespace sim
