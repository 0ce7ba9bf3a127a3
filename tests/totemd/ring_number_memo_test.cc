// The memo of the used ring number: what one life leaves to the next, but not to the next boot.
// When that is believed is the core's to say (tests/totem/core/rules_test.cc).
#include "totemd/state/ring_number_memo.h"

#include <filesystem>
#include <fstream>
#include <linux/magic.h>
#include <string>
#include <sys/vfs.h>
#include <unistd.h>

#include <gtest/gtest.h>

namespace {

using totem::daemon::RingNumberMemo;

constexpr std::uint64_t kBound = 1024;

class RingNumberMemoTest : public ::testing::Test {
  protected:
    RingNumberMemoTest() : path_("/dev/shm/ring-number-test-" + std::to_string(::getpid())) {
        std::filesystem::remove(path_);
    }
    ~RingNumberMemoTest() override { std::filesystem::remove(path_); }

    // One life: a bound is made durable, then numbers are used.
    void live(std::uint64_t used) {
        RingNumberMemo memo(path_);
        memo.bound_asked(kBound);
        memo.bound_durable(kBound);
        memo.use(used);
    }

    std::string path_;
};

TEST_F(RingNumberMemoTest, knows_nothing_at_first) {
    EXPECT_EQ(RingNumberMemo(path_).numbers().used, 0U);
}

TEST_F(RingNumberMemoTest, a_later_life_learns_the_highest_number) {
    live(40);
    live(8);
    EXPECT_EQ(RingNumberMemo(path_).numbers().used, 40U);
}

TEST_F(RingNumberMemoTest, a_death_while_the_bound_was_written_leaves_both) {
    live(40);
    RingNumberMemo(path_).bound_asked(2 * kBound);
    const auto numbers = RingNumberMemo(path_).numbers();
    EXPECT_EQ(numbers.durable, kBound);
    EXPECT_EQ(numbers.asked, 2 * kBound);
}

TEST_F(RingNumberMemoTest, is_forgotten_with_the_boot) {
    live(40);
    {
        std::fstream file(path_, std::ios::in | std::ios::out | std::ios::binary);
        file << "another boot";
    }
    EXPECT_EQ(RingNumberMemo(path_).numbers().used, 0U);
}

TEST_F(RingNumberMemoTest, a_file_of_another_size_is_made_anew) {
    std::ofstream(path_) << "short";
    EXPECT_EQ(RingNumberMemo(path_).numbers().used, 0U);
    live(40);
    EXPECT_EQ(RingNumberMemo(path_).numbers().used, 40U);
}

TEST_F(RingNumberMemoTest, works_without_a_place) {
    const std::string nowhere = "/dev/shm/no/such/place";
    RingNumberMemo(nowhere).use(40);
    EXPECT_EQ(RingNumberMemo(nowhere).numbers().used, 0U);
}

// A write to it must not wait for a disk.
TEST_F(RingNumberMemoTest, remembers_nothing_on_a_disk) {
    struct statfs here {};
    if (::statfs(".", &here) != 0 || here.f_type == TMPFS_MAGIC) {
        GTEST_SKIP() << "the current directory is in memory";
    }
    const std::string on_disk = "ring-number-test";
    RingNumberMemo memo(on_disk);
    memo.bound_asked(kBound);
    memo.use(40);
    EXPECT_EQ(memo.numbers().used, 0U);
    EXPECT_FALSE(std::filesystem::exists(on_disk));
}

}  // namespace
