// Directories that are renamed with their content, and the flag that chmod sets.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "cfs/core/replica/replica_changes.h"
#include "cfs/core/tree/access.h"
#include "tests/cfs/replica.h"

namespace cfs::move_test {
namespace {

using testing::Replica;

TEST(Move, TakesTheContentAlongAndKeepsTheTime) {
    Replica fs;
    fs.mkdirs("a/b");
    fs.mkdir("empty");
    fs.put("a/b/f", "text");
    fs.time = 2000;
    EXPECT_EQ(fs.move("a", "a/b/c"), Errno::kInvalid);
    EXPECT_EQ(fs.move("a/b", "a"), Errno::kNotEmpty);
    EXPECT_EQ(fs.move("a", "empty", true), Errno::kExists);
    EXPECT_EQ(fs.move("a", "a"), Errno::kOk);
    EXPECT_EQ(fs.move("a", "empty"), Errno::kOk);
    EXPECT_EQ(fs.text("empty/b/f"), "text");
    EXPECT_FALSE(fs.has("a"));
    EXPECT_EQ(fs.entry("empty")->mtime, 1000U);
    EXPECT_EQ(fs.state.history().records().back().kind, 5);
    EXPECT_EQ(testing::state_of(testing::image_of(fs.state)).digest(), fs.state.digest());
}

TEST(Move, KeepsAGuestInOnePlace) {
    Replica fs;
    for (const char* path : {"nodes/n1/lxc", "copy/lxc", "twice/lxc", "twice/qemu-server"}) {
        fs.mkdirs(path);
    }
    for (const char* path : {"nodes/n1/lxc/100.conf", "copy/lxc/100.conf", "twice/lxc/7.conf",
                             "twice/qemu-server/7.conf"}) {
        ASSERT_EQ(fs.create(path), Errno::kOk);
    }
    EXPECT_EQ(fs.move("twice", "nodes/n3"), Errno::kExists);
    EXPECT_EQ(fs.move("copy", "nodes/n2"), Errno::kExists);
    EXPECT_EQ(fs.move("nodes/n1", "nodes/renamed"), Errno::kOk);
    EXPECT_EQ(fs.state.tree().guests().at(0).node, "renamed");
    EXPECT_EQ(fs.move("copy/lxc", "nodes/renamed/qemu-server"), Errno::kExists);
    EXPECT_EQ(fs.move("nodes/renamed", "nodes/renamed.old"), Errno::kOk) << "no name of a node";
    EXPECT_EQ(fs.move("copy", "nodes/n2"), Errno::kOk);
    EXPECT_EQ(fs.mkdir("nodes/n2/qemu-server"), Errno::kOk);
    EXPECT_EQ(fs.create("nodes/n2/qemu-server/100.conf"), Errno::kExists);
}

TEST(Move, NeitherEndsNorMakesALock) {
    Replica fs;
    fs.mkdirs("priv/lock/held");
    fs.mkdirs("other/lock/forged");
    EXPECT_EQ(fs.move("priv", "old"), Errno::kAccess);
    EXPECT_EQ(fs.move("priv/lock", "old"), Errno::kAccess);
    EXPECT_EQ(fs.rmdir("priv/lock/held"), Errno::kOk);
    EXPECT_EQ(fs.move("other/lock", "priv/lock"), Errno::kAccess);
    EXPECT_EQ(fs.move("priv", "old"), Errno::kOk);
    EXPECT_EQ(fs.move("other", "priv"), Errno::kAccess);
}

TEST(Move, ReadersAreToldOfEveryPathThatChanged) {
    Replica fs;
    fs.mkdirs("a/b");
    fs.create("a/b/f");
    const EntryRef before = fs.entry("a");
    fs.move("a", "c");
    std::vector<Changed> all{changed(before, fs.entry("c"))};
    add_carried(fs.state.tree(), all);
    ASSERT_EQ(all.size(), 3U);
    EXPECT_TRUE(all.back().carried);
    EXPECT_EQ(all.back().inode, fs.inode("c/b/f"));
}

// Path, and whether something is there, of what `alone` saves when it adopts `kept`.
std::map<std::string, bool> saved_by(Replica& alone, const Replica& kept, std::uint64_t common) {
    static_cast<void>(alone.state.take_batch());
    const std::vector<TreeChange> changes =
        alone.state.adopt(testing::image_of(kept.state)).value().take_batch().changes;
    std::map<std::string, bool> saved;
    for (const AsideEntry& entry :
         make_aside(alone.state.tree(), alone.state.history(), changes, common).entries) {
        saved[entry.path] = entry.entry != nullptr;
    }
    return saved;
}

TEST(Move, ADiscardedOneIsSavedWithTheContent) {
    Replica kept;
    kept.mkdir("old");
    kept.put("old/f", "x");
    Replica alone;
    alone.state = testing::state_of(testing::image_of(kept.state));
    alone.life = Life{99};
    alone.move("old", "new");
    const std::map<std::string, bool> expected{
        {"/new", true}, {"/new/f", true}, {"/old", false}, {"/old/f", false}};
    EXPECT_EQ(saved_by(alone, kept, kept.state.position().index), expected);
}

TEST(Move, AnAdoptedOneIsNotSavedAsARemoval) {
    Replica kept;
    kept.mkdir("old");
    kept.put("old/f", "x");
    Replica alone;
    alone.state = testing::state_of(testing::image_of(kept.state));
    alone.life = Life{99};
    alone.write("old/f", "y");
    const std::uint64_t common = kept.state.position().index;
    kept.move("old", "new");
    EXPECT_EQ(saved_by(alone, kept, common), (std::map<std::string, bool>{{"/old/f", true}}));
}

TEST(OwnerOnly, ClosesAnEntryAndWhatIsBelowIt) {
    Replica fs;
    fs.mkdirs("priv/lock/held");
    fs.mkdir("d");
    fs.put("d/f", "x");
    const auto readable = [&](const char* path) {
        return readable_by_group(fs.state.tree(), *fs.entry(path));
    };
    EXPECT_TRUE(readable("d/f"));
    EXPECT_FALSE(readable("priv/lock"));
    Entry flagged = *fs.entry("d");
    flagged.owner_only = true;
    EXPECT_NE(sealed(flagged)->digest, fs.entry("d")->digest);
    fs.time = 2000;
    EXPECT_EQ(fs.set_owner_only("d", true), Errno::kOk);
    EXPECT_EQ(fs.entry("d")->mtime, 1000U);
    EXPECT_FALSE(readable("d/f"));
    EXPECT_EQ(fs.set_owner_only("d", false), Errno::kOk);
    EXPECT_TRUE(readable("d/f"));
    EXPECT_EQ(fs.set_owner_only("", true), Errno::kAccess);
    EXPECT_EQ(fs.set_owner_only("priv/lock/held", true), Errno::kAccess);
    EXPECT_EQ(fs.set_owner_only("missing", true), Errno::kStale);
}

}  // namespace
}  // namespace cfs::move_test
