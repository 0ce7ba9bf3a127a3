// Files that the released commit 0641bc7 wrote are still read, and mean the same.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "totem/net/seal_key.h"
#include "totemd/state/number_store.h"

namespace {

namespace fs = std::filesystem;

// A temporary directory with one file of tests/data/released, decoded from its hex dump.
class ReleasedFile {
  public:
    explicit ReleasedFile(const std::string& name) : name_(name) {
        EXPECT_NE(::mkdtemp(directory_.data()), nullptr);
        std::ifstream dump(QUORATE_SOURCE_DIR "/tests/data/released/" + name + ".hex");
        std::ofstream file(path(), std::ios::binary);
        for (std::string line; std::getline(dump, line);) {
            for (std::size_t at = 0; !line.starts_with('#') && at < line.size(); at += 2) {
                file.put(static_cast<char>(std::stoi(line.substr(at, 2), nullptr, 16)));
            }
        }
        fs::permissions(path(), fs::perms::owner_read);
    }
    ~ReleasedFile() { fs::remove_all(directory_); }
    ReleasedFile(const ReleasedFile&) = delete;
    ReleasedFile& operator=(const ReleasedFile&) = delete;
    ReleasedFile(ReleasedFile&&) = delete;
    ReleasedFile& operator=(ReleasedFile&&) = delete;

    [[nodiscard]] const std::string& directory() const { return directory_; }
    [[nodiscard]] std::string path() const { return directory_ + '/' + name_; }

  private:
    std::string directory_ = (fs::temp_directory_path() / "released-XXXXXX").string();
    std::string name_;
};

TEST(ReleasedFiles, RingIdFileHoldsTheSameNumber) {
    const ReleasedFile file("ringid_1");
    const auto number =
        totem::daemon::read_number(totem::daemon::ring_id_file(file.directory(), totem::NodeId{1}));
    ASSERT_TRUE(number) << number.error();
    EXPECT_EQ(*number, 1798231524447U);
}

// The expected id is the one that 0641bc7 derives. Nodes with different ids drop each other's
// frames.
TEST(ReleasedFiles, AuthkeyGivesTheSameClusterKey) {
    const ReleasedFile file("authkey");
    const auto key = totem::net::load_key_file(file.path());
    ASSERT_TRUE(key) << key.error().text;
    EXPECT_EQ(key.value().bytes().size(), 256U);
    const totem::net::ClusterKey cluster(key.value().bytes(), "released");
    EXPECT_EQ(cluster.id(), totem::net::KeyId{1855271806U});
}

}  // namespace
