// When cfsd copies the tree's corosync.conf to its host.
#include "cfs/core/config/install_timer.h"

#include <chrono>
#include <span>
#include <string_view>

#include <gtest/gtest.h>

#include "cfs/core/tree/state.h"

namespace cfs {
namespace {

using namespace std::chrono_literals;

class ConfigInTree : public ::testing::Test {
  protected:
    ConfigInTree() {
        timer_.set_in_sync(true);
        timer_.set_durable(100);
        timer_.look({}, state_.tree(), kSelf, false);
        file_ = apply(Create{kRootInode, "corosync.conf", true}).inode;
    }

    void append(Instant now, std::string_view text, bool renamed = false) {
        apply(Append{file_, std::as_bytes(std::span(text))});
        timer_.look(now, state_.tree(), kSelf, renamed);
    }
    InstallTimer& timer() { return timer_; }

  private:
    static constexpr NodeId kSelf{1};

    Outcome apply(const Change& change) {
        return state_.apply(1, {{kSelf, Life{1}, ++operations_}, 0, change}).outcome;
    }

    State state_;
    InstallTimer timer_;
    Inode file_{};
    std::uint64_t operations_ = 0;
};

TEST_F(ConfigInTree, AChangeIsCopiedOnlyWhenItIsDurable) {
    timer().set_durable(2);
    append(Instant{1000ms}, "totem {}", true);
    EXPECT_FALSE(timer().copy_at());
    EXPECT_FALSE(timer().take_copy(Instant{5000ms}));
    timer().set_durable(3);
    EXPECT_EQ(timer().take_copy(Instant{5000ms}), "totem {}");
}

TEST_F(ConfigInTree, AFileThatTheTreeHasLostIsNotReloadedBeforeItsSuccessorCanArrive) {
    append(Instant{1000ms}, "totem {}", true);
    ASSERT_TRUE(timer().take_copy(Instant{1000ms}));
    timer().on_replaced(Instant{1000ms}, 2);
    append(Instant{1500ms}, "quorum {}");
    EXPECT_FALSE(timer().take_reload(Instant{2500ms}));
    EXPECT_TRUE(timer().take_reload(Instant{7500ms})) << "the successor may be refused";
}

TEST_F(ConfigInTree, TheReloadNamesTheRingThatWroteTheFile) {
    for (const bool saw_the_write : {true, false}) {
        timer().set_ring(8);
        timer().set_in_sync(saw_the_write);
        append(Instant{1s}, "totem {}", true);
        timer().set_ring(12);
        timer().set_in_sync(true);
        ASSERT_TRUE(timer().take_copy(Instant{1s}));
        timer().on_replaced(Instant{1s}, 2);
        EXPECT_EQ(timer().written_in(), saw_the_write ? 8U : 0U);
    }
}

// The host's file was that of the tree, or an edit by hand on top of it.
TEST_F(ConfigInTree, AFileIsCopiedAgainIfItOutlastsAMergeForWhichTheHostWentBack) {
    timer().set_members(Instant{1s}, {NodeId{1}});
    timer().on_running(3);
    append(Instant{1s}, "totem {}", true);
    ASSERT_TRUE(timer().take_copy(Instant{1s}));
    timer().on_running(0);
    timer().on_running(1);
    EXPECT_FALSE(timer().copy_at()) << "it would keep the rings apart";

    timer().set_in_sync(false);
    timer().set_members(Instant{5s}, {NodeId{1}, NodeId{3}});
    EXPECT_FALSE(timer().copy_at());
    timer().set_in_sync(true);
    EXPECT_EQ(timer().take_copy(Instant{6s}), "totem {}");
    timer().on_replaced(Instant{6s}, 2);
    EXPECT_EQ(timer().reload_at(), Instant{12s}) << "the new member copies it too";

    timer().on_running(2);
    timer().on_running(1);
    EXPECT_FALSE(timer().copy_at()) << "only once for these members";
}

TEST_F(ConfigInTree, ANewMemberAloneCausesNoSecondCopy) {
    timer().on_running(1);
    append(Instant{1s}, "totem {}", true);
    ASSERT_TRUE(timer().take_copy(Instant{1s}));
    timer().set_members(Instant{5s}, {NodeId{1}, NodeId{3}});
    for (const std::uint64_t version : {2U, 0U, 2U}) {
        timer().on_running(version);
        EXPECT_FALSE(timer().copy_at());
    }
}

TEST_F(ConfigInTree, ANodeThatRemovesItselfHasTimeToStopBeforeTheReload) {
    append(Instant{1s}, "totem {}", true);
    timer().on_replaced(Instant{1s}, 2, true);
    EXPECT_EQ(timer().reload_at(), Instant{7s});
}

TEST_F(ConfigInTree, AFileThatIsWrittenInPlaceIsCopiedAfterASecondWithoutChange) {
    append(Instant{1000ms}, "totem {");
    EXPECT_EQ(timer().take_copy(Instant{1900ms}), std::nullopt);
    append(Instant{1900ms}, "}");
    EXPECT_EQ(timer().take_copy(Instant{2800ms}), std::nullopt);
    EXPECT_EQ(timer().take_copy(Instant{2900ms}), "totem {}");
}

TEST_F(ConfigInTree, AFileThatArrivesByARenameIsCopiedAtOnce) {
    append(Instant{1s}, "totem {}", true);
    EXPECT_EQ(timer().take_copy(Instant{1s}), "totem {}");
}

TEST_F(ConfigInTree, NothingIsCopiedUntilTheNodeHasCaughtUp) {
    timer().set_in_sync(false);
    append(Instant{1s}, "totem {}", true);
    EXPECT_EQ(timer().take_copy(Instant{9s}), std::nullopt);
    timer().set_in_sync(true);
    EXPECT_EQ(timer().take_copy(Instant{9s}), "totem {}");
}

}  // namespace
}  // namespace cfs
