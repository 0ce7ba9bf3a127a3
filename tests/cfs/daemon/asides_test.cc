// What was put aside, from the command line: listed, restored, dropped.
#include "cfs/daemon/asides.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

#include "cfs/store/sqlite_store.h"
#include "tests/cfs/replica.h"

namespace {

namespace fs = std::filesystem;
using cfs::CommandLine;
using cfs::SqliteStore;

class Asides : public ::testing::Test {
  protected:
    Asides() {
        std::string name = ::testing::TempDir() + "asides-XXXXXX";
        directory_ = ::mkdtemp(name.data());
        line_.database = directory_ + "/cfs.db";
        line_.list_asides = true;
    }
    ~Asides() override { fs::remove_all(directory_); }

    // A database in which a file and a directory were put aside, and the removal of another.
    void put_aside() {
        cfs::testing::Replica alone;
        alone.put("removed", "x");
        const auto common = alone.state.position().index;
        alone.mkdirs("nodes/n1");
        alone.put("nodes/n1/file", std::string(40000, 'm'));
        auto store = SqliteStore::open({line_.database_path(), line_.backup_directory()});
        ASSERT_TRUE(store);
        cfs::Batch batch = alone.state.take_batch();
        batch.aside = make_aside(alone.state.tree(), alone.state.history(), gone(alone), common);
        batch.aside->entries.push_back({"/removed", nullptr});
        batch.aside->reason = "cut off";
        ASSERT_TRUE((*store)->commit(batch));
    }
    // All that it has is not in the adopted state.
    static std::vector<cfs::TreeChange> gone(const cfs::testing::Replica& replica) {
        std::vector<cfs::TreeChange> changes;
        for (const char* path : {"nodes", "nodes/n1", "nodes/n1/file"}) {
            const auto entry = replica.entry(path);
            changes.push_back({entry->inode, entry, nullptr});
        }
        return changes;
    }
    int run() {
        out_.str({});
        err_.str({});
        return cfs::run_asides(line_, out_, err_);
    }

    std::string directory_;
    CommandLine line_;
    std::ostringstream out_, err_;
};

TEST_F(Asides, AreListedRestoredAndDropped) {
    put_aside();
    ASSERT_EQ(run(), 0) << err_.str();
    EXPECT_NE(out_.str().find("4 files  cut off"), std::string::npos) << out_.str();
    line_.restore_aside = 1;
    line_.restore_directory = directory_ + "/restored";
    ASSERT_EQ(run(), 0) << err_.str();
    EXPECT_NE(out_.str().find("removed: /removed"), std::string::npos) << out_.str();
    const fs::path file = line_.restore_directory + "/nodes/n1/file";
    EXPECT_EQ(fs::file_size(file), 40000U);
    EXPECT_EQ(fs::status(file).permissions(), fs::perms::owner_read | fs::perms::owner_write);
    EXPECT_EQ(run(), 1) << "over what is there";
    EXPECT_NE(err_.str().find("already exists"), std::string::npos) << err_.str();
    line_.restore_aside = 0;
    line_.drop_aside = 2;
    EXPECT_EQ(run(), 1);
    EXPECT_NE(err_.str().find("nothing was put aside under number 2"), std::string::npos);
    line_.drop_aside = 1;
    EXPECT_EQ(run(), 0);
    line_.drop_aside = 0;
    EXPECT_EQ(run(), 0);
    EXPECT_EQ(out_.str(), "nothing was put aside\n");
}

TEST_F(Asides, NeedADatabaseThatNobodyServes) {
    EXPECT_EQ(run(), 1);
    EXPECT_NE(err_.str().find("there is no such database"), std::string::npos);
    EXPECT_FALSE(fs::exists(line_.database_path()));
    put_aside();
    const auto serves = SqliteStore::open({line_.database_path(), line_.backup_directory()});
    EXPECT_EQ(run(), 1);
    EXPECT_NE(err_.str().find("stop it first"), std::string::npos) << err_.str();
}

}  // namespace
