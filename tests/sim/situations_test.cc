// The seeds of campaigns.txt reach situations that random faults alone would miss.
#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <regex>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "sim/scenario/campaign.h"
#include "sim/world/world.h"

namespace sim::situations {
namespace {

// Watches three nodes.
class Situations : public Checker {
  public:
    Situations(Findings& findings, const FileLedger& ledger)
        : Checker("situations", findings), ledger_(&ledger) {}

    using Checker::on;
    void on(const FileApplied& event) override {
        const cfs::Record& record = *event.record;
        if (record.outcome.error != cfs::Errno::kOk) {
            return;
        }
        reached.insert(record.subject);
        if (record.kind == kUnlock && record.id.node == id_of(1) && first_lags_) {
            reached.insert("a lock expires beside a hanging timekeeper");
        }
    }
    void on(const FileStatus& event) override {
        const cfs::Status& status = *event.status;
        if (event.where.node == 1) {
            first_lags_ = std::ranges::count(status.lagging, id_of(0)) != 0;
        }
        const auto& forgotten = ledger_->replica(event.where.node).forgotten;
        if (status.obstacle != cfs::Obstacle::kDamaged || status.members.size() != 2 ||
            forgotten.empty()) {
            return;
        }
        const cfs::Position lost = ledger_->step(forgotten.back()).place.position;
        for (const NodeId member : status.members) {
            const cfs::Position has =
                ledger_->step(ledger_->replica(totem::raw(member) - 1).applied).place.position;
            if (has.epoch == lost.epoch && has.index < lost.index) {
                reached.insert("a damaged replica meets one that is behind in its epoch");
            }
        }
    }

    std::set<std::string> reached;  // also the subject of each successful operation

  private:
    const FileLedger* ledger_;
    bool first_lags_ = false;
};

// The campaign of three nodes whose options begin so, with as many seeds as it has.
Request campaign(const std::string& profile, const std::string& options) {
    std::ifstream file(QUORATE_SOURCE_DIR "/tests/sim/campaigns.txt");
    const std::string rows{std::istreambuf_iterator<char>(file), {}};
    const std::string pattern = "\n" + profile + " 3 ([0-9]+) " + options;
    std::smatch row;
    EXPECT_TRUE(std::regex_search(rows, row, std::regex(pattern))) << pattern;
    Request request;
    request.profile = profile;
    request.nodes = 3;
    request.seeds = row.empty() ? 0 : std::stoull(row[1]);
    return request;
}

void expect_reached(const Request& request, std::set<std::string> wanted) {
    for (std::uint64_t seed = 1; seed <= request.seeds && !wanted.empty(); ++seed) {
        const Scenario scenario = draw_scenario(request, seed);
        World world(scenario.options, scenario.schedule);
        const auto& seen = world.recorder().add_checker<Situations>(world.recorder().files());
        const Outcome outcome = world.run();
        ASSERT_FALSE(outcome.violation) << replay_command(request, seed);
        std::erase_if(wanted, [&](const std::string& each) { return seen.reached.contains(each); });
    }
    EXPECT_EQ(wanted, std::set<std::string>{});
}

TEST(Campaigns, ReplaceTheStatusFilesOfHa) {
    expect_reached(campaign("override-files", "--floor"),
                   {"/nodes/host2/lrm_status.tmp.7 -> /nodes/host2/lrm_status",
                    "/ha/manager_status.tmp.7 -> /ha/manager_status"});
}

TEST(Campaigns, HangTheCfsdThatTimesTheLocks) {
    Request request = campaign("partial-files", "--seconds 300 --timers short");
    request.seconds = 300;
    request.timers = Timers::kShort;
    expect_reached(request, {"a lock expires beside a hanging timekeeper"});
}

TEST(Campaigns, LetADamagedReplicaRejoinWithinOneEpoch) {
    expect_reached(campaign("files", "--enforce"),
                   {"a damaged replica meets one that is behind in its epoch"});
}

}  // namespace
}  // namespace sim::situations
