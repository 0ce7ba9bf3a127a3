// What the files of a state directory tell about the daemon that ran before.
#include "totem/host/history.h"

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

namespace {

using totem::config::History;
using totem::host::read_history;
using totem::host::record_history;

constexpr std::uint64_t kFromTheClock = 1'790'000'000'000;

class StateDirectory : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(::mkdtemp(root.data()), nullptr);
        directory = root + "/var/lib/corosync";
        std::filesystem::create_directories(directory);
    }
    void TearDown() override { std::filesystem::remove_all(root); }

    void ring_id(const std::string& name, std::uint64_t number, unsigned mode) const {
        const std::string path = directory + "/ringid_" + name;
        std::ofstream file(path, std::ios::binary);
        for (unsigned byte = 0; byte < sizeof number; ++byte) {
            file.put(static_cast<char>(number >> (8U * byte)));
        }
        std::filesystem::permissions(path, static_cast<std::filesystem::perms>(mode));
    }

    std::string root = ::testing::TempDir() + "history-XXXXXX";
    std::string directory;
};

TEST_F(StateDirectory, NothingAndCorosyncTwoLeaveItToTheFile) {
    EXPECT_EQ(read_history(directory + "/missing"), History::kNone);
    ring_id("10.0.0.1", 48, 0700);
    ring_id("fd00::1", 48, 0700);
    EXPECT_EQ(read_history(directory), History::kNone);
}

TEST_F(StateDirectory, RecognisesCorosyncThree) {
    ring_id("1", 48, 0700);  // 3.0
    EXPECT_EQ(read_history(directory), History::kCorosync3);
    ring_id("1", kFromTheClock, 0600);  // 3.1 in a ring with a totemd
    EXPECT_EQ(read_history(directory), History::kCorosync3);
}

TEST_F(StateDirectory, TotemdsOwnRingIdIsNoSignOfCorosync) {
    ring_id("1", kFromTheClock, 0700);
    ring_id("5", 48, 0600);
    EXPECT_EQ(read_history(directory), History::kNone);
}

TEST_F(StateDirectory, TheRecordedChoiceOutlivesTheRingId) {
    ring_id("1", 48, 0600);
    EXPECT_TRUE(record_history(directory, History::kCorosync2));
    EXPECT_EQ(read_history(directory), History::kCorosync2);
    ring_id("1", kFromTheClock, 0700);
    EXPECT_TRUE(record_history(directory, History::kCorosync3));
    EXPECT_TRUE(record_history(directory, History::kNone));
    EXPECT_EQ(read_history(directory), History::kCorosync3);
    EXPECT_TRUE(record_history(root + "/missing", History::kCorosync2)
                    .error_or("")
                    .starts_with("Cannot write"));
}

TEST_F(StateDirectory, IsTheOneThatTheFileNames) {
    const std::string text =
        "totem {\nversion: 2\ntransport: udpu\n}\nnodelist {\nnode {\nring0_addr: 10.0.0.1\n}\n}\n";
    const auto sealed = [&](const std::string& more) {
        const auto loaded = totem::host::parse_on_host(text + more, "f", root);
        EXPECT_TRUE(loaded.config);
        return loaded.config && loaded.config->totem.secauth;
    };
    EXPECT_TRUE(sealed(""));
    ring_id("1", 48, 0600);
    EXPECT_FALSE(sealed(""));
    EXPECT_TRUE(sealed("system {\nstate_dir: /elsewhere\n}\n"));
}

}  // namespace
