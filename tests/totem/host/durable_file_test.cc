// Replacing a file: what is left after a success, and after a failure.
#include "totem/host/durable_file.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <unistd.h>

#include <gtest/gtest.h>

namespace durable_file_test {

namespace fs = std::filesystem;
using totem::host::replace_durably;

class DurableFile : public ::testing::Test {
  public:
    void SetUp() override { fs::create_directory(directory); }
    void TearDown() override { fs::remove_all(directory); }

    static std::string text_of(const std::string& file) {
        std::ifstream in(file);
        return {std::istreambuf_iterator<char>(in), {}};
    }

    std::string directory = ::testing::TempDir() + "durable_file_" + std::to_string(::getpid());
    std::string path = directory + "/file";
};

TEST_F(DurableFile, ReplacesContentAndModeAndDoesNotFollowALeftoverLink) {
    ASSERT_TRUE(replace_durably(path, "old", {}));
    fs::create_symlink(directory + "/other", path + ".new");
    ASSERT_TRUE(replace_durably(path, "new", {.mode = 0600}));
    EXPECT_EQ(text_of(path), "new");
    EXPECT_EQ(fs::status(path).permissions(), fs::perms{0600});
    EXPECT_EQ(std::distance(fs::directory_iterator(directory), {}), 1);
}

TEST_F(DurableFile, AFailedWriteKeepsTheOldContent) {
    ASSERT_TRUE(replace_durably(path, "old", {}));
    fs::create_directory(path + ".new");
    EXPECT_EQ(replace_durably(path, "new", {}).error_or(0), EISDIR);
    EXPECT_EQ(text_of(path), "old");
}

TEST_F(DurableFile, AFailedRenameLeavesNoTemporaryFile) {
    fs::create_directory(path);
    EXPECT_EQ(replace_durably(path, "new", {}).error_or(0), EISDIR);
    EXPECT_FALSE(fs::exists(path + ".new"));
}

}  // namespace durable_file_test
