// The host's corosync.conf comes into a new tree whole and once, whatever crashes when and whoever
// does it at the same time.
#include "cfs/daemon/first_config.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/cfs/replica.h"
#include "tests/support/frames.h"

namespace {

using cfs::Errno;
using cfs::FirstConfig;
using cfs::Life;
using cfs::NodeId;
using cfs::Wish;

const std::string kText(20000, 'x');

class FirstConfigTest : public ::testing::Test {
  protected:
    // A daemon of this node, as after its start.
    FirstConfig daemon(std::uint32_t node = 1, const std::string& text = kText) {
        return {text, NodeId{node}, Life{++lives_}};
    }
    std::optional<Wish> next(const FirstConfig& daemon) const {
        return daemon.next(fs.state.tree(), fs.state.position().index == 0);
    }
    // Goes on until there is nothing to do, or so many operations are done; how many were.
    int go_on(const FirstConfig& daemon, int most = 100) {
        int done = 0;
        while (done < most) {
            const auto wish = next(daemon);
            if (!wish) {
                break;
            }
            apply(*wish);
            ++done;
        }
        return done;
    }
    Errno apply(const Wish& wish) {
        const Errno error = fs.apply(wish.change).outcome.error;
        EXPECT_TRUE(!fs.has("corosync.conf") || !fs.text("corosync.conf").empty());
        return error;
    }
    void imported(const std::string& text = kText) const {
        EXPECT_EQ(fs.text("corosync.conf"), text);
        EXPECT_EQ(fs.list(""), std::vector<std::string>{"corosync.conf"});
    }

    cfs::testing::Replica fs;
    std::uint64_t lives_ = 0;
};

TEST_F(FirstConfigTest, IsImportedIntoANewTree) {
    const auto one = daemon();
    EXPECT_EQ(go_on(one), 3);
    imported();
    EXPECT_EQ(go_on(one), 0);
    EXPECT_EQ(go_on(daemon()), 0);
}

TEST_F(FirstConfigTest, ACrashAtAnyPointIsMadeUpFor) {
    for (int first = 0; first <= 3; ++first) {
        for (int second = 0; second <= 6; ++second) {
            fs = {};
            go_on(daemon(), first);
            go_on(daemon(2), second);
            go_on(daemon());
            imported();
        }
    }
}

TEST_F(FirstConfigTest, AnUnfinishedOneIsMadeUpForAmongOtherFiles) {
    go_on(daemon(), 2);
    fs.put("other", "x");
    go_on(daemon());
    EXPECT_EQ(fs.text("corosync.conf"), kText);
    EXPECT_EQ(fs.list(""), (std::vector<std::string>{"corosync.conf", "other"}));
}

TEST_F(FirstConfigTest, NothingToImportIsNothingToDo) {
    EXPECT_EQ(go_on(daemon(1, "")), 0);
    EXPECT_EQ(go_on(daemon(1, std::string(cfs::kOperationDataMax + 1, 'x'))), 0);
}

TEST_F(FirstConfigTest, OneThatWasRemovedStaysAway) {
    const auto one = daemon();
    go_on(one);
    fs.unlink("corosync.conf");
    EXPECT_EQ(go_on(one), 0);
    EXPECT_EQ(go_on(daemon()), 0);
}

TEST_F(FirstConfigTest, ATreeThatWasUsedGetsNone) {
    fs.put("f", "x");
    EXPECT_EQ(go_on(daemon()), 0);
}

// Two that both think it is theirs to do, or an administrator who is quicker: what they found in
// the tree is old when their operation has its turn.
TEST_F(FirstConfigTest, SeveralAtOnceMakeOneWholeFile) {
    for (std::uint64_t seed = 0; seed < 2000; ++seed) {
        fs = {};
        frames::Random random(seed);
        const std::vector<std::pair<FirstConfig, std::string>> all{
            {daemon(1, "one"), "one"}, {daemon(2, "the other"), "the other"}};
        std::vector<std::optional<Wish>> asked(all.size());
        const bool administrator = random.below(2) == 0;
        std::string expected;
        for (int step = 0; step < 40; ++step) {
            const std::size_t who = random.below(all.size());
            if (administrator && step == static_cast<int>(seed % 8)) {
                fs.put("corosync.conf.new", "edited");
                fs.rename("corosync.conf.new", "corosync.conf");
                expected = "edited";
            } else if (!asked[who]) {
                asked[who] = next(all[who].first);
            } else {
                apply(*asked[who]);
                asked[who].reset();
            }
            if (!fs.has("corosync.conf")) {
                ASSERT_EQ(expected, "") << seed;
                continue;
            }
            expected = expected.empty() ? fs.text("corosync.conf") : expected;
            ASSERT_EQ(fs.text("corosync.conf"), expected) << "once, and whole: " << seed;
            ASSERT_TRUE(expected == "one" || expected == "the other" || expected == "edited");
        }
        go_on(all[0].first);
        if (!administrator) {
            imported(expected);
        } else {
            ASSERT_EQ(fs.text("corosync.conf"), "edited");
        }
    }
}

TEST(FirstConfigSteps, GoOnAfterATimeoutButNotAfterARefusal) {
    EXPECT_TRUE(cfs::FirstConfig::goes_on_after({}));
    EXPECT_TRUE(cfs::FirstConfig::goes_on_after({.refusal = cfs::Refusal::kUncertain}));
    EXPECT_FALSE(cfs::FirstConfig::goes_on_after({.refusal = cfs::Refusal::kNotWritable}));
    EXPECT_FALSE(cfs::FirstConfig::goes_on_after({.outcome = {cfs::Errno::kNoSpace}}));
}

}  // namespace
